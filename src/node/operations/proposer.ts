/**
 * Takes accepted writes to the log. Each write joins the OperationQueue's forming batch. At the end
 * of the event loop iteration, the batch is proposed as one entry or forwarded to the leader
 * (SentBatches), and then the iteration's reads get their ReadIndex round.
 */
import type { EntryMemory } from '../../codec/entry-memory.js';
import type { Origin } from '../../group/origin.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { RoleChange } from '../../raft/effects.js';
import type { Args } from '../../resp/args.js';
import { specByOpcode } from '../../statemachine/api/commands.js';
import {
  batchRoomBytes,
  type PayloadMemory,
  PayloadReader,
} from '../../statemachine/api/entries.js';
import { type KeyspaceSpec, mayTakeLong } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { ReceivedCommands } from './batch.js';
import { BatchDelay } from './batch-delay.js';
import type { GroupCommit } from './group-commit.js';
import type { Hooks } from './hooks.js';
import { lostReplies, type UncertainCounts } from './lost-operations.js';
import type { OperationQueue } from './operation-queue.js';
import type { ReadTime } from './read-time.js';
import type { SentBatches, UsersVersion } from './sent-batches.js';
import type { WaitingReads } from './waiting-reads.js';

export interface ProposerOptions {
  readonly clock: Clock;
  readonly randomU32: () => number;
  readonly state: Pick<AppliedState, 'machine'>;
  readonly consensus: Pick<Consensus, 'stamp' | 'propose'>;
  readonly hooks: Pick<Hooks, 'triggers'>;
  readonly entryMemory: EntryMemory;
  readonly queue: OperationQueue;
  readonly groupCommit: GroupCommit;
  readonly reads: WaitingReads;
  readonly sent: SentBatches;
  readonly lost: Pick<UncertainCounts, 'note'>;
  readonly readTime: Pick<ReadTime, 'floor'>;
}

/** A large command starts a new batch, because only then can its buffer become the entry. */
const isLarge = (args: Args) => args.owner !== null && args.byteLength >= limits.takenBytesMin;

export class Proposer {
  private readonly queue: OperationQueue;
  private readonly reads: WaitingReads;
  private readonly sent: SentBatches;
  private readonly delay: BatchDelay;
  /**
   * The version of the users against which the forming batch's first write was authorized. It is
   * forwarded with the batch, so that a follower that lags behind can't use revoked permissions.
   */
  private unsentUsers: UsersVersion = { mark: 0, index: 0 };
  /**
   * A forwarded batch may wait for a leader, so it gets its own buffer rather than part of a
   * reusable page that holds entries. For a small batch, `take` returns null, which makes the
   * caller allocate the buffer.
   */
  private readonly sentMemory: PayloadMemory = {
    take: (bytes) =>
      bytes < limits.pooledCommandBytesMin ? null : this.options.entryMemory.takeUnshared(bytes),
  };
  private iterationWillEnd = false;
  private readonly endIterationNow = () => this.endIteration();

  constructor(private readonly options: ProposerOptions) {
    this.queue = options.queue;
    this.reads = options.reads;
    this.sent = options.sent;
    this.delay = new BatchDelay({ clock: options.clock, onEnd: () => this.scheduleIterationEnd() });
  }

  /**
   * Returns false if the write filled its batch, which has therefore been proposed. In that case,
   * `args` may no longer be readable, because the entry may have taken over its buffer.
   * `args.owner` is set if that is allowed.
   */
  write(origin: Origin, spec: KeyspaceSpec, args: Args): boolean {
    const { scripts } = this.options.state.machine;
    if (isLarge(args)) this.proposeFormingBatch();
    this.queue.forming.pushWrite(origin, spec, args, mayTakeLong(spec, args, scripts));
    const isFull = this.queue.forming.isFull;
    if (isFull) this.proposeBatch();
    this.scheduleIterationEnd();
    return !isFull;
  }

  /** Adds writes of another node's clients. */
  writeReceived(commands: ReceivedCommands, bytes: Uint8Array): void {
    this.reads.readBatch.run();
    this.queue.forming.pushReceived(commands, bytes, this.options.entryMemory);
    const { triggers } = this.options.hooks;
    if (this.queue.forming.isFull) this.proposeBatch();
    else if (triggers.length > 0) {
      const take = (opcode: number, args: Args, database: number) => {
        for (const trigger of triggers) trigger.afterWrite(specByOpcode(opcode), args, database);
      };
      // This only serves to decode each command and pass it to the triggers.
      new PayloadReader().countCommands(bytes, () => true, take);
    }
    this.scheduleIterationEnd();
  }

  /**
   * Adds a write for the leader to log on this follower's behalf. This node replies when it applies
   * the entry. A write that raises the level gets a batch to itself, because the leader may refuse
   * it and can only refuse whole batches.
   */
  sendWrite(origin: Origin, spec: KeyspaceSpec, args: Args, raisesLevel: boolean): void {
    if ((raisesLevel || isLarge(args)) && this.queue.forming.hasUnsent) this.sendBatch();
    if (!this.queue.forming.hasUnsent) this.unsentUsers = this.sent.users;
    this.queue.forming.pushForwardedWrite(origin, spec, args);
    if (raisesLevel || this.queue.forming.isFull) this.sendBatch(raisesLevel);
    this.scheduleIterationEnd();
  }

  /**
   * Whether sendWrite() may be called. A former leader must first answer the writes that it logged
   * itself.
   */
  get maySend(): boolean {
    return this.queue.forming.hasUnsent || (!this.queue.hasOwnWrites && !this.sent.isFull);
  }

  /** True while writes that this node sent, or is about to send, are not applied here. */
  get hasSent(): boolean {
    return this.queue.forming.hasUnsent || !this.sent.isEmpty;
  }

  /**
   * Proposes the forming batch now, so that its writes precede the entry that the caller logs next.
   */
  proposeFormingBatch(): void {
    if (!this.queue.forming.hasUnlogged) return;
    this.proposeBatch();
    this.scheduleIterationEnd();
  }

  /** Call it when the queue has new operations, or when its forming batch may be able to end. */
  scheduleIterationEnd(): void {
    if (this.iterationWillEnd) return;
    this.iterationWillEnd = true;
    this.options.clock.endOfIteration(this.endIterationNow);
  }

  private endIteration(): void {
    const { queue, reads, delay } = this;
    const { groupCommit } = this.options;
    this.iterationWillEnd = false;
    reads.readBatch.run();
    if (
      groupCommit.wantsToEndBatch &&
      !delay.holds(queue.forming.commands, groupCommit.commandsInFlight)
    ) {
      if (queue.forming.hasUnsent) this.sendBatch();
      else this.proposeBatch();
    }
    reads.endIteration();
  }

  private sendBatch(raisesLevel = false): void {
    // The timestamp and seed are placeholders. The leader chooses them for the whole entry.
    const payload = this.queue.forming.finish(0, 0, this.sentMemory);
    this.sent.add(this.queue.batchSent(), payload, this.unsentUsers, raisesLevel);
  }

  private proposeBatch(): void {
    const { consensus, randomU32, readTime, entryMemory } = this.options;
    // Queued reads may run just before this batch. If a key has expired since the last entry, the
    // time must be logged ahead of the batch, or they would still see that key.
    if (this.queue.hasReadsToConfirm) readTime.floor();
    const stamp = consensus.stamp();
    // A tick that ran during stamp() may have proposed the batch.
    if (!this.queue.forming.hasUnlogged) return;
    const data = this.queue.forming.finish(stamp, randomU32(), entryMemory);
    const proposal = consensus.propose(data, stamp, batchRoomBytes);
    if (proposal.ok) entryMemory.handToLog(data, proposal.index);
    else entryMemory.giveBack(data);
    this.queue.batchLogged(proposal.ok ? proposal : null, lostReplies.unlogged);
  }

  tick(inGracePeriod: boolean): void {
    this.reads.tick();
    if (this.queue.forming.hasUnsent) this.scheduleIterationEnd();
    this.sent.tick(inGracePeriod);
  }

  roleChanged({ role }: RoleChange): void {
    if (role !== 'leader' && this.queue.hasOwnWrites) this.failWrites();
    this.reads.leaderChanged();
    this.sent.leaderChanged();
  }

  /** Fails writes after a loss of leadership. Other nodes decide the outcome of what was logged. */
  private failWrites(): void {
    this.reads.readBatch.run();
    this.reads.clear();
    this.queue.failWrites(lostReplies, {
      onWait: (origin) => this.reads.mustSee(origin),
      onUnknown: (term) => this.options.lost.note(term, 1),
    });
    this.scheduleIterationEnd();
  }
}
