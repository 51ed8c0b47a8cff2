/**
 * Runs on a source shard's leader, and works through the planned slot migrations one step at a
 * time. It also settles any step that a failure or a previous leader has left open.
 */
import type { Logger } from '../../../log.js';
import {
  Answer,
  type Giving,
  type Move,
  ownShard,
  rangesText,
  type ShardState,
  shardOf,
} from '../../../statemachine/api/shards.js';
import { LeaderTask, type TaskParts } from '../leader-task.js';
import { shardLimits } from '../limits.js';
import type { PeerConnection, PeerConnections } from '../peers/peer-connections.js';
import type { MoveStatus } from '../shapes/shards.js';
import { ShardError } from '../shard-log.js';
import { type DriverParts, StepDriver } from './step-driver.js';
import { MoveFailure } from './target-check.js';

interface MoverParts extends DriverParts, TaskParts {
  readonly peers: PeerConnections;
  readonly logger: Logger;
}

const nextMove = ({ moves }: ShardState) => moves.find(({ outcome }) => outcome === null);

export class Mover {
  readonly task: LeaderTask;
  /**
   * While this is set, a step keeps copying keys but doesn't hand its slots over to the target. A
   * backup of all shards sets it.
   */
  isPaused = false;
  private driver: StepDriver | null = null;

  constructor(private readonly parts: MoverParts) {
    this.task = new LeaderTask(parts, {
      name: 'moving slots',
      isNeeded: (state) =>
        !ownShard(state).isRemoved && (state.giving !== null || nextMove(state) !== undefined),
      run: () => this.advance(),
    });
  }

  get isHandingOver(): boolean {
    return this.driver?.phase === 'handing-over' || this.parts.log.state?.giving?.isGiven === true;
  }

  /** Returns each migration's status. Only the leader knows how the current step is progressing. */
  statuses(state: ShardState): readonly MoveStatus[] {
    const active = state.giving?.move ?? nextMove(state)?.name;
    return state.moves.map((move) => {
      const { name, slots, left, createdMs, bytes } = move;
      const driver = this.driver?.giving.move === name ? this.driver : null;
      const problem = driver?.progressMs ? '' : this.task.problem;
      const copied = move.movedBytes + (driver?.copiedBytes ?? 0);
      return {
        name,
        from: ownShard(state).name,
        to: shardOf(state, move.to)!.name,
        slots,
        left,
        state: move.isOver ? move.outcome! : 'running',
        ...(driver === null ? {} : { phase: driver.phase }),
        message: move.message || (name === active ? driver?.waitsFor || problem : ''),
        createdMs,
        updatedMs: Math.max(move.updatedMs, driver?.waitsFor ? 0 : (driver?.progressMs ?? 0)),
        bytes,
        copiedBytes: left.length === 0 ? bytes : Math.min(bytes, copied),
      };
    });
  }

  private async advance(): Promise<void> {
    const { log, peers, logger } = this.parts;
    await this.settle(await log.current());
    const state = log.known();
    const move = nextMove(state);
    if (move === undefined || state.giving !== null) return;
    const target = shardOf(state, move.to)!;
    try {
      if (target.isRemoved) throw new MoveFailure('ERR the target was removed');
      await peers.using(target, (connection) => this.step(move, connection));
    } catch (error) {
      if (error instanceof MoveFailure) {
        logger.warn({ to: target.name, reason: error.reason }, 'slot migration failed');
        await log.apply('stop', { name: move.name, outcome: 'failed', message: error.reason });
      }
      // Commands may be waiting on the step, so don't leave it open until the next attempt.
      if (log.asLeader !== null) await this.settle(log.known());
      throw error;
    }
  }

  private async step(move: Move, target: PeerConnection): Promise<void> {
    const { log, logger, group } = this.parts;
    // A shard that is restored from a backup forgets its later steps, so a plain counter would
    // reuse their numbers. Following the log's clock prevents that, without relying on any other
    // shard to remember them.
    const step = Math.max(log.known().steps + 1, Math.floor(group.clockMs));
    const answer = await log.apply('begin', { step, slotsMax: shardLimits.stepSlotsMax });
    const { giving } = log.known();
    if (answer !== Answer.ok || giving?.step !== step || giving.move !== move.name) return;
    this.driver = new StepDriver(this.parts, target, giving, move.mayEvict === true, this);
    try {
      await log.apply('close', { step, isTaken: true, bytes: await this.driver.run() });
    } finally {
      this.driver = null;
    }
    const to = shardOf(log.known(), move.to)!.name;
    logger.info({ to, slots: rangesText(giving.slots) }, 'migrated slots to another shard');
  }

  /**
   * Closes a step that a failure or a previous leader has left open. If this shard has already
   * stopped serving its slots, it asks the target whether it has taken them over.
   */
  private async settle(state: ShardState): Promise<void> {
    const { log } = this.parts;
    const { giving } = state;
    if (giving === null) return;
    const { step } = giving;
    if (!giving.isGiven) await log.apply('abandon', { step });
    else await log.apply('close', { step, isTaken: await this.wasTaken(state, giving), bytes: 0 });
  }

  private async wasTaken(state: ShardState, { to, step }: Giving): Promise<boolean> {
    const answer = await this.parts.peers.using(shardOf(state, to)!, (target) =>
      target.apply('settle', { from: state.id, step }),
    );
    if (answer === Answer.taken || answer === Answer.refused) return answer === Answer.taken;
    throw new ShardError('TRYAGAIN the target knows a later step');
  }
}
