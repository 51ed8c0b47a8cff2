/**
 * The leader's part in a backup of all shards: it pauses slot handovers, holds writes, and then
 * confirms that no write got past the hold. None of this is logged, so it all ends when the
 * connection closes, the term changes or a timeout fires.
 */
import type { WriteGate, WriteHold } from '../../group/hooks.js';
import type { Client } from '../../server/clients/client.js';
import type { Server } from '../../server/server.js';
import { shardLimits } from '../shards/limits.js';
import type { Mover } from '../shards/moves/mover.js';
import { ShardError, type ShardLog } from '../shards/shard-log.js';
import { shardBackupLimits } from './limits.js';

interface HoldParts extends Pick<Server, 'group' | 'report' | 'clock'> {
  readonly log: ShardLog;
  readonly mover: Pick<Mover, 'isPaused' | 'isHandingOver'>;
  /** The longest time for which writes are held. */
  readonly holdMs: number;
}

interface Pause {
  readonly client: Client;
  readonly term: number;
  writes: WriteHold | null;
  cancelTimer: () => void;
}

const allWrites: WriteGate = { holds: () => true, mayHold: true, isBrief: true };
const lostLeader = 'TRYAGAIN the leader has changed';

export class LeaderHold {
  private current: Pause | null = null;

  constructor(private readonly parts: HoldParts) {
    parts.group.onChange(() => {
      if (this.current !== null && !this.leadsIn(this.current.term)) this.end();
    });
  }

  /** Stops new slot handovers, and resolves once any that is in progress has finished. */
  async pause(client: Client): Promise<void> {
    const { group, report, clock, log, mover } = this.parts;
    if (!group.isLeader) throw new ShardError(lostLeader);
    if (this.current !== null) throw new ShardError('TRYAGAIN another backup is being begun');
    const cancelTimer = clock.after(shardBackupLimits.pauseMsMax, () => this.end());
    this.current = { client, term: report.raftNumbers().term, writes: null, cancelTimer };
    mover.isPaused = true;
    const untilMs = clock.monotonicMs() + shardBackupLimits.handOverWaitMs;
    try {
      await log.catchUp();
      while (mover.isHandingOver && clock.monotonicMs() < untilMs) {
        await log.nextChange(shardLimits.shardRetryMs);
      }
      if (mover.isHandingOver) throw new ShardError('TRYAGAIN a hand-over of slots does not end');
    } catch (error) {
      this.forget(client);
      throw error;
    }
  }

  /** Makes new client writes wait, instead of being logged, until release() or the timeout. */
  hold(client: Client): void {
    const { group, clock, holdMs } = this.parts;
    const pause = this.current;
    if (pause?.client !== client || pause.writes !== null) {
      throw new ShardError('TRYAGAIN hand-overs are not paused, or the leader has changed');
    }
    pause.cancelTimer();
    pause.cancelTimer = clock.after(holdMs, () => this.end());
    pause.writes = group.hooks.holdWrites(allWrites);
  }

  /** Resumes writes. Rejects unless they were held continuously since hold(). */
  async release(client: Client): Promise<void> {
    const pause = this.current;
    this.forget(client);
    if (pause?.client !== client || pause.writes === null) {
      throw new ShardError(
        'TRYAGAIN writes were not held to the end: the leader has changed, or ' +
          `${this.parts.holdMs} ms have passed`,
      );
    }
    // Another leader may have been elected without the knowledge of this one.
    await this.parts.log.catchUp();
    if (!this.leadsIn(pause.term)) throw new ShardError(lostLeader);
  }

  forget(client: Client): void {
    if (this.current?.client === client) this.end();
  }

  private leadsIn(term: number): boolean {
    const { group, report } = this.parts;
    return group.isLeader && report.raftNumbers().term === term;
  }

  private end(): void {
    const { cancelTimer, writes } = this.current!;
    this.current = null;
    this.parts.mover.isPaused = false;
    cancelTimer();
    writes?.release();
  }
}
