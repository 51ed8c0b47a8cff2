/**
 * Client operations that this node has accepted and executes itself, until they are answered:
 * writes until their entry is applied, and reads until they may run. At the end of each event loop
 * iteration, one entry is proposed for all writes and one round is requested for all reads. A
 * follower sends the writes to the leader instead (SentBatches).
 *
 * ReplicatedGroup decides which operations are accepted. The Applier reports what the log has
 * committed and asks for the commands of each entry.
 */
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { Origin, SessionReadSpec } from '../../group/group.js';
import type { Clock } from '../../ports.js';
import type { ReadReady, RoleChange } from '../../raft/effects.js';
import type { Entry, LogIndex, NodeId } from '../../raft/types.js';
import type { Args } from '../../resp/args.js';
import { nullSink } from '../../resp/reply-sink.js';
import type { Settings } from '../../settings/settings.js';
import { BatchWriter, batchRoomBytes, PayloadReader } from '../../statemachine/batch-format.js';
import { type KeyspaceSpec, mayTakeLong } from '../../statemachine/command-spec.js';
import { specByOpcode } from '../../statemachine/keyspace-commands.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Holds } from '../members/hold.js';
import { tickMs } from '../time/ticker.js';
import { BatchDelay } from './batch-delay.js';
import type { Executor } from './executor.js';
import type { Freshness } from './freshness.js';
import type { Hooks } from './hooks.js';
import { lostReplies, type UncertainCounts } from './lost-operations.js';
import { OperationQueue, type ReceivedCommands } from './operation-queue.js';
import type { ReadTime } from './read-time.js';
import { type CheckedUsers, SentBatches, type SentBatchesOptions } from './sent-batches.js';
import { WaitingReads } from './waiting-reads.js';

export interface PendingOperationsOptions {
  readonly clock: Clock;
  readonly randomU32: () => number;
  readonly settings: Settings;
  readonly state: Pick<AppliedState, 'machine' | 'loading' | 'onReplaced'>;
  readonly consensus: Consensus;
  readonly executor: Executor;
  readonly hooks: Pick<Hooks, 'followers'>;
  readonly holds: Pick<Holds, 'isActive'>;
  readonly lost: UncertainCounts;
  readonly readTime: Pick<ReadTime, 'floor'>;
  readonly freshness: Pick<Freshness, 'isWithin'>;
  /** For writes that this follower sends to the leader. */
  readonly sending: Omit<SentBatchesOptions, 'queue' | 'patienceTicks'>;
}

/**
 * Number of election timeouts after which operations at a follower fail if no leader answers. A new
 * leader may need two of them, and some time to begin.
 */
const patienceElections = 3;
/** Number of heartbeat intervals after which an unconfirmed read is requested again. */
const silentHeartbeats = 3;

export class PendingOperations {
  private readonly queue: OperationQueue;
  private readonly reads: WaitingReads;
  private readonly sent: SentBatches;
  private readonly delay: BatchDelay;
  /** The users with which the first unsent write was checked. */
  private unsentUsers: CheckedUsers = { mark: 0, index: 0 };
  private iterationWillEnd = false;
  private readonly endIterationNow = () => this.endIteration();

  constructor(private readonly options: PendingOperationsOptions) {
    const { clock, settings, state, consensus, executor } = options;
    const { answer, prefetch } = executor;
    const nextBatch = (run: () => void) => clock.nextIteration(run);
    this.queue = new OperationQueue(new BatchWriter(), answer, prefetch, nextBatch);
    this.delay = new BatchDelay({ clock, onEnd: () => this.scheduleIterationEnd() });
    const electionTicks = settings.number('election-timeout-ms') / tickMs;
    const patienceTicks = patienceElections * electionTicks;
    this.sent = new SentBatches({ ...options.sending, queue: this.queue, patienceTicks });
    state.onReplaced(() => this.sent.stateReplaced());
    this.reads = new WaitingReads({
      queue: this.queue,
      executor,
      state,
      consensus,
      scheduleIterationEnd: () => this.scheduleIterationEnd(),
      startedMs: clock.wallMs(),
      silenceTicks: (silentHeartbeats * settings.number('heartbeat-interval-ms')) / tickMs,
      patienceTicks,
    });
  }

  // Operations of clients

  /** Returns false if the write has filled its entry, whose bytes may be those of `args`. */
  write(origin: Origin, spec: KeyspaceSpec, args: Args): boolean {
    const { scripts } = this.options.state.machine;
    this.queue.pushWrite(origin, spec, args, mayTakeLong(spec, args, scripts));
    const isFull = this.queue.batchIsFull;
    if (isFull) this.proposeBatch();
    this.scheduleIterationEnd();
    return !isFull;
  }

  /**
   * Adds a write that the leader logs for this follower. The reply comes from this node, when it
   * applies the entry. With `raisesLevel` it gets a batch of its own, as the leader may refuse it.
   */
  sendWrite(origin: Origin, spec: KeyspaceSpec, args: Args, raisesLevel: boolean): void {
    if (raisesLevel && this.queue.hasUnsent) this.sendBatch();
    if (!this.queue.hasUnsent) this.unsentUsers = this.sent.users;
    this.queue.pushWrite(origin, spec, args, false, true);
    if (raisesLevel || this.queue.batchIsFull) this.sendBatch(raisesLevel);
    this.scheduleIterationEnd();
  }

  /** True if writes of the current batch will be sent to the leader. */
  get hasUnsent(): boolean {
    return this.queue.hasUnsent;
  }

  /**
   * True if sendWrite() may begin a batch. After a loss of leadership, writes of this node that
   * were logged must be answered first.
   */
  get maySend(): boolean {
    return !this.queue.hasOwnWrites && !this.sent.isFull;
  }

  /** True while writes that this node sent, or is about to send, are not applied here. */
  get hasSent(): boolean {
    return this.queue.hasUnsent || !this.sent.isEmpty;
  }

  /** Receives the leader's refusal of a batch. */
  batchRefused(from: NodeId, reader: ByteReader): void {
    this.sent.refused(from, reader);
  }

  peerDown(peer: NodeId): void {
    this.sent.peerDown(peer);
  }

  /** Adds writes of another node's clients. */
  writeReceived(commands: ReceivedCommands, bytes: Uint8Array): void {
    this.runReadBatch();
    this.queue.pushReceived(commands, bytes);
    const { followers } = this.options.hooks;
    // As in write(), nothing can follow a long command in the same batch.
    if (this.queue.batchIsFull) this.proposeBatch();
    else if (followers.length > 0) {
      const take = (opcode: number, args: Args, database: number) => {
        for (const follower of followers) follower.follow(specByOpcode(opcode), args, database);
      };
      new PayloadReader().countCommands(bytes, () => true, take);
    }
    this.scheduleIterationEnd();
  }

  /** Answers a read from the applied state in this iteration. */
  readNow(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): void {
    this.reads.answerNow(origin, spec, args);
  }

  /** Adds a read that waits; see WaitingReads.push(). */
  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args, isLocal: boolean): void {
    this.reads.push(origin, spec, args, isLocal);
  }

  /** Sends an encoded reply after the earlier operations of the origin. */
  reply(origin: Origin, bytes: Uint8Array): void {
    if (origin.pending === 0) origin.reply.raw(bytes);
    else this.queue.pushReply(origin, bytes);
    this.scheduleIterationEnd();
  }

  /** Same as Group.catchUp(). */
  catchUp(): Promise<boolean> {
    const { consensus, state, holds } = this.options;
    // A leader that is transferring leadership has applied everything that it acknowledged.
    if (consensus.isLeader && holds.isActive) return Promise.resolve(true);
    if (consensus.driver === null || state.loading || this.queue.isFull) {
      return Promise.resolve(false);
    }
    return new Promise((resolve) => this.reads.pushCatchUp(resolve));
  }

  /**
   * Runs the reads that wait only for the end of this iteration. Call it before any operation that
   * is not a read.
   */
  runReadBatch(): void {
    this.reads.readBatch.run();
  }

  /** Same as ReadBatch.runIfInterleaved(). */
  runIfInterleaved(origin: Origin): void {
    this.reads.readBatch.runIfInterleaved(origin);
  }

  /** Same as ReadBatch.isBehind(). */
  isBehind(origin: Origin): boolean {
    return this.reads.readBatch.isBehind(origin);
  }

  /** True if no more reads or replies may wait. */
  get isFull(): boolean {
    return this.queue.isFull;
  }

  /** True if every accepted operation has been answered. */
  get isEmpty(): boolean {
    return this.queue.isEmpty;
  }

  // Proposals

  /** True if writes wait to be proposed. */
  get hasUnproposed(): boolean {
    return this.queue.hasUnlogged;
  }

  /** Proposes the collected writes, so that they precede the next proposal. */
  proposeGathered(): void {
    if (!this.hasUnproposed) return;
    this.proposeBatch();
    this.scheduleIterationEnd();
  }

  private scheduleIterationEnd(): void {
    if (this.iterationWillEnd) return;
    this.iterationWillEnd = true;
    this.options.clock.endOfIteration(this.endIterationNow);
  }

  private endIteration(): void {
    this.iterationWillEnd = false;
    this.runReadBatch();
    if (this.queue.wantsToEndBatch && !this.mustDelayBatch()) this.endBatch();
    this.reads.endIteration();
  }

  private mustDelayBatch(): boolean {
    const { formingCommands, commandsInFlight } = this.queue;
    return this.delay.holds(formingCommands, commandsInFlight);
  }

  private endBatch(): void {
    if (this.queue.hasUnsent) this.sendBatch();
    else this.proposeBatch();
  }

  /** Sends the collected writes to the leader. */
  private sendBatch(raisesLevel = false): void {
    const payload = this.queue.finishBatch(0, 0);
    this.sent.add(this.queue.batchSent(), payload, this.unsentUsers, raisesLevel);
  }

  private proposeBatch(): void {
    const { consensus, randomU32, readTime } = this.options;
    // Waiting reads may run right before this batch, so the time that they need is logged first.
    if (this.queue.hasReadsToConfirm) readTime.floor();
    const stamp = consensus.stamp();
    // A missed tick may have proposed the batch in the meantime.
    if (!this.hasUnproposed) return;
    const data = this.queue.finishBatch(stamp, randomU32());
    const proposal = consensus.propose(data, stamp, batchRoomBytes);
    this.queue.batchLogged(proposal.ok ? proposal : null, lostReplies.unlogged);
  }

  // Reports of the log

  /** Proposes the commands collected in the meantime before the committed entries are applied. */
  committedThrough(index: LogIndex): void {
    this.queue.committedThrough(index);
    if (this.queue.hasForming) this.scheduleIterationEnd();
  }

  readReady(read: ReadReady): void {
    this.reads.ready(read);
  }

  /** Same as EntryApplier.runReadsBefore(). */
  runReadsBefore(entry: Entry): boolean {
    this.sent.search(entry);
    return this.queue.runBefore(entry.index, entry.term);
  }

  /** Returns true if the entry has commands of this node's clients that may take long. */
  mayTakeLong({ index, term }: Entry): boolean {
    return this.queue.mayTakeLong(index, term);
  }

  /**
   * Applies the commands of an entry and answers those of this node's clients. Returns their
   * number.
   */
  apply({ index, term, data }: Entry): number {
    const { state, executor } = this.options;
    const { machine } = state;
    let batch = this.queue.takeBatch(index, term);
    const commands = machine.beginEntry(index, data);
    let at = 0;
    // An entry may have several batches that this node sent to the leader, between commands of
    // others.
    for (; batch !== null; batch = this.queue.takeBatch(index, term)) {
      for (; at < batch.first; at++) machine.applyNext(nullSink);
      this.queue.walk(batch, executor.applyNext);
      at += batch.commands;
    }
    for (; at < commands; at++) machine.applyNext(nullSink);
    machine.endEntry();
    return commands;
  }

  appliedThrough(index: LogIndex): void {
    this.reads.appliedThrough(index);
    if (this.queue.hasForming) this.scheduleIterationEnd();
  }

  tick(): void {
    this.reads.tick();
    if (this.queue.hasUnsent) this.scheduleIterationEnd();
    this.sent.tick(this.lags || (this.options.consensus.core?.peersMayBeBusy ?? false));
  }

  /** True while this node has contact to the leader, and has not applied what that has logged. */
  private get lags(): boolean {
    const { consensus, freshness, settings } = this.options;
    const isFresh = freshness.isWithin(settings.number('election-timeout-ms'));
    return consensus.leader !== null && !isFresh;
  }

  roleChanged({ role }: RoleChange): void {
    if (role !== 'leader' && this.queue.hasOwnWrites) this.failWrites();
    this.reads.leaderChanged();
    this.sent.leaderChanged();
  }

  /** Fails writes after a loss of leadership. Other nodes decide the outcome of what was logged. */
  private failWrites(): void {
    this.runReadBatch();
    this.reads.clear();
    this.queue.failWrites(
      lostReplies,
      (origin) => this.reads.mustSee(origin),
      (term) => this.options.lost.note(term, 1),
    );
    this.scheduleIterationEnd();
  }
}
