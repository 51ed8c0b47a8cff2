/**
 * Holds client operations between their arrival and their reply, and is the only code that decides
 * their order.
 *
 * Writes wait for the log and reads wait for a ReadIndex round, yet a connection that pipelines
 * both must see them take effect in order. So both share one queue of segments. A segment is either
 * the reads of one event loop iteration, or a batch of writes. The newest batch is still forming:
 * it accepts writes until wantsToEndBatch. A follower's batches are logged by the leader
 * (sent-batches.ts), but every node replies to its own clients.
 *
 * - A batch is applied when its entry is committed, and each command is answered as it is applied
 *   (requirements 27, 29).
 * - Reads run when their round is confirmed, or at the latest just before the next batch is
 *   applied. That batch was proposed after the reads arrived and committed in the same term, which
 *   proves leadership just as well as a round does.
 * - A read that follows its connection's write in the forming batch joins that batch, and runs
 *   between the batch's commands. Otherwise, `SET k 1`, `GET k`, `SET k 2` would return 2.
 * - The reads of a connection that has used up its time budget wait until it has rested. Other
 *   connections' operations pass them, which is safe because a confirmed read may run at any later
 *   time. Only a batch that may hold the same connection's writes has to wait.
 */
import { assert } from '../../errors.js';
import type { Origin, SessionReadSpec } from '../../group/group.js';
import { limits } from '../../limits.js';
import type { LogIndex, Term } from '../../raft/types.js';
import { Args } from '../../resp/args.js';
import type { BatchWriter, PayloadMemory } from '../../statemachine/api/entries.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import { nodeLimits } from '../limits.js';
import { DeferredOps, noBatch, type Postpone, type Prefetch } from './deferred-ops.js';

/** Runs one waiting operation and writes its reply. */
export type Execute = (ops: DeferredOps, at: number, args: Args) => void;

/**
 * A batch's `marks` has one number per operation, which says what kind it is. These are unrelated
 * to the `BatchMark`s in a log entry. This value stands for a write from a client of this node.
 *
 * A mark of 0 or more is the position of a read or reply in the batch's `ops`. A mark below this
 * one stands for a run of commands from another node, so that a forwarded batch needs only one.
 * For example, -4 stands for three such commands.
 */
export const commandMark = -1;
const commandsOfOthers = (mark: number) => commandMark - mark;
/** Maximum number of emptied read buffers that are kept for reuse. */
const sparesMax = 4;

export interface ReadSegment {
  readonly kind: 'reads';
  /** The waiting reads and ready-made replies. */
  readonly ops: DeferredOps;
  /** Identifies the ReadIndex round for these reads. It is 0 until their iteration ends. */
  token: number;
  /**
   * The tick at which the token was assigned. On a follower, the timeout for these reads starts
   * then.
   */
  askedTick: number;
  confirmed: boolean;
  /** False if none of the segment's operations needs proof of who the leader is. */
  needsRound: boolean;
}

interface BatchSegment {
  readonly kind: 'batch';
  /**
   * Numbers this node's batches consecutively. `Origin.lastWrite` holds such a number rather than a
   * log index, because a read must refer to its connection's last write before that write has an
   * index.
   */
  readonly number: number;
  /**
   * The sender of each operation, in parallel with `marks`. It is null for another node's commands.
   */
  readonly origins: (Origin | null)[];
  readonly marks: number[];
  readonly ops: DeferredOps;
  /** The batches that followers forwarded into this one, and their total size. */
  readonly received: ReceivedCommands[];
  receivedBytes: number;
  /** The number of commands, including those from other nodes. It is set when the batch ends. */
  commands: number;
  /** True if the leader will log this batch on behalf of this node. */
  isForwarded: boolean;
  /**
   * True once a forwarded batch has been handed to SentBatches. From then on it may take effect,
   * even though its `index` is still 0.
   */
  isSent: boolean;
  /**
   * Where the batch starts within its entry, since the leader merges batches from several nodes.
   */
  first: number;
  /**
   * Set if the batch's replies won't come from applying it, because it wasn't logged or its outcome
   * is unknown. These errors are held until earlier batches have settled, so that they don't
   * overtake earlier replies on the same connection.
   */
  failure: BatchFailure | null;
  /** True if applying the batch could keep the leader silent long enough to cause an election. */
  mayTakeLong: boolean;
  /**
   * The index and term of the batch's log entry, or 0 while they are unknown. takeBatch() compares
   * both with the committed entry, because a new leader may put a different entry at the same
   * index.
   */
  index: LogIndex;
  term: Term;
}

/** A batch as other parts see it. Only the queue changes it. */
export interface Batch {
  readonly origins: readonly (Origin | null)[];
  readonly marks: readonly number[];
  readonly commands: number;
  readonly first: number;
}

/** The entry that holds a batch. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** Commands that another node has sent to this leader for its clients, which that node answers. */
export interface ReceivedCommands {
  readonly sender: number;
  readonly message: number;
  readonly count: number;
  readonly mayTakeLong: boolean;
  logged(index: LogIndex): void;
  /** Called if the commands are not logged. */
  refused(): void;
}

/** Encoded replies to the writes of a batch and to the reads between them. */
export interface BatchFailure {
  readonly write: Uint8Array;
  readonly read: Uint8Array;
  /** True if the reason is the loss of the leader. */
  readonly isLeaderLost: boolean;
}

/**
 * Encoded replies for a write that was not logged, for a write with an unknown outcome, and for a
 * read.
 */
export interface LostReplies {
  readonly unlogged: Uint8Array;
  readonly unknown: Uint8Array;
  readonly read: Uint8Array;
}

export class OperationQueue {
  private segments: (ReadSegment | BatchSegment)[] = [];
  private forming: BatchSegment;
  /**
   * The segment that new reads join. It is closed when it gets a token, because a round only covers
   * reads that arrived before it began. It is also closed when a batch ends, so that later reads
   * queue behind that batch.
   */
  private formingReads: ReadSegment | null = null;
  /** The read segments that don't have a token yet. */
  private unconfirmed: ReadSegment[] = [];
  /**
   * The number of the newest batch that has been applied or has failed. Batches settle in order,
   * and a read may only run once its connection's last write has settled.
   */
  private settled = 0;
  /** A lower bound on the commit index. Committed batches no longer count as being in flight. */
  private committedIndex: LogIndex = 0;
  /** The number and total size of queued reads and replies, which `isFull` limits. */
  waiting = 0;
  waitingBytes = 0;
  private readonly args = new Args();
  private readonly executeLoaded: (ops: DeferredOps, at: number) => void;
  private readonly spares: DeferredOps[] = [];
  /** True while the rest of a long run of confirmed reads is scheduled for a later iteration. */
  private continues = false;

  constructor(
    private readonly writer: BatchWriter,
    execute: Execute,
    private readonly prefetch?: Prefetch,
    /** Runs a callback after other work has been served. */
    private readonly later: (run: () => void) => void = (run) => run(),
  ) {
    this.forming = newBatch(1);
    this.executeLoaded = (ops, at) => {
      this.takeWaiting(ops, at);
      const failure = ops.failures?.get(ops.originAt(at));
      if (failure === undefined || ops.specAt(at) === null) return execute(ops, at, this.args);
      const origin = ops.originAt(at);
      origin.pending--;
      origin.reply.raw(failure);
      origin.answered();
    };
    writer.begin();
  }

  get formingCommands(): number {
    return this.writer.commandCount;
  }

  /** Number of commands in batches that have ended and are not applied yet. */
  get commandsInFlight(): number {
    let commands = 0;
    for (const segment of this.segments) if (segment.kind === 'batch') commands += segment.commands;
    return commands;
  }

  /** Size of the commands of other nodes that are not applied yet. */
  get receivedBytes(): number {
    let bytes = this.forming.receivedBytes;
    for (const segment of this.segments)
      if (segment.kind === 'batch') bytes += segment.receivedBytes;
    return bytes;
  }

  /** Releases the memory that large batches have needed. */
  shrink(): void {
    this.writer.shrink();
  }

  /** True if writes wait for the end of their batch. */
  get hasForming(): boolean {
    return !this.writer.isEmpty;
  }

  /** True if this node has writes that it must log itself and has not logged yet. */
  get hasUnlogged(): boolean {
    return !this.writer.isEmpty && !this.forming.isForwarded;
  }

  /** True if writes of this iteration must be sent to the leader. */
  get hasUnsent(): boolean {
    return this.forming.isForwarded;
  }

  get batchIsFull(): boolean {
    const { batchBytesMax } = limits;
    const { batchCommandsMax } = nodeLimits;
    const { isTaken, byteLength } = this.writer;
    return isTaken || byteLength >= batchBytesMax || this.formingCommands >= batchCommandsMax;
  }

  /**
   * Whether the forming batch should be logged, or sent to the leader, now.
   *
   * This is group commit: an entry with many commands costs about as much as one with a few. So
   * while batches are in flight, the next one keeps growing until it is as large as each of them.
   * If the maximum number are in flight, it grows until one of them commits.
   */
  get wantsToEndBatch(): boolean {
    if (this.writer.isEmpty) return false;
    let uncommitted = 0;
    let unapplied = 0;
    for (const segment of this.segments) {
      if (segment.kind !== 'batch') continue;
      unapplied++;
      // The index of a batch that was sent to the leader is 0 until it is applied.
      if (segment.index > 0 && segment.index <= this.committedIndex) continue;
      uncommitted++;
      if (segment.commands > this.formingCommands) return false;
    }
    return (
      uncommitted < nodeLimits.batchesInFlightMax && unapplied < nodeLimits.batchesUnappliedMax
    );
  }

  /** True if every accepted operation has been answered. */
  get isEmpty(): boolean {
    return this.segments.length === 0 && this.forming.marks.length === 0;
  }

  /** True if no more reads or replies may wait. */
  get isFull(): boolean {
    const { pendingReadsMax, pendingReadBytesMax } = nodeLimits;
    return this.waiting >= pendingReadsMax || this.waitingBytes >= pendingReadBytesMax;
  }

  /** Adds a write that this node will log. */
  pushWrite(origin: Origin, spec: KeyspaceSpec, args: Args, mayTakeLong = false): void {
    this.append(origin, spec, args, 'local');
    this.forming.mayTakeLong ||= mayTakeLong;
  }

  /** Adds a write that will be sent to the leader, which decides for itself if it may take long. */
  pushForwardedWrite(origin: Origin, spec: KeyspaceSpec, args: Args): void {
    this.append(origin, spec, args, 'forwarded');
  }

  private append(
    origin: Origin,
    spec: KeyspaceSpec,
    args: Args,
    path: 'local' | 'forwarded',
  ): void {
    const isForwarded = path === 'forwarded';
    const isSameKind = this.forming.isForwarded === isForwarded;
    assert(isSameKind || this.writer.isEmpty, 'a batch is both logged here and forwarded');
    this.forming.isForwarded = isForwarded;
    this.writer.append(spec.opcode, args, origin.database);
    this.forming.origins.push(origin);
    this.forming.marks.push(commandMark);
    origin.lastWrite = this.forming.number;
    origin.pending++;
  }

  /**
   * Adds commands of another node's clients, which a BatchWriter encoded, to the forming batch.
   * `memory` is the buffer pool, if any. With it, a large `bytes` may become the entry without a
   * copy.
   */
  pushReceived(
    commands: ReceivedCommands,
    bytes: Uint8Array,
    memory: PayloadMemory | null = null,
  ): void {
    const { count, mayTakeLong } = commands;
    assert(!this.forming.isForwarded, 'commands of another node would be forwarded again');
    this.writer.appendEncoded(bytes, commands, memory);
    this.forming.received.push(commands);
    this.forming.receivedBytes += bytes.length;
    this.forming.mayTakeLong ||= mayTakeLong;
    if (count === 0) return;
    this.forming.origins.push(null);
    this.forming.marks.push(commandMark - count);
  }

  /**
   * Adds a read. `local` means that the applied state may answer it without a ReadIndex round. This
   * is decided now, because the leader may have changed by the end of the iteration.
   */
  pushRead(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args, local = false): void {
    if (this.followsForming(origin)) {
      this.interleave(origin, this.forming.ops.push(origin, spec, args, noBatch));
    } else {
      const reads = this.readsOfThisIteration();
      reads.ops.push(origin, spec, args, origin.lastWrite);
      reads.needsRound ||= !local;
    }
    this.addWaiting(origin, bytesOf(args));
  }

  /**
   * Adds a reply that waits for earlier operations. With `after-round`, it also waits until
   * everything that was acknowledged before is applied here.
   */
  pushReply(
    origin: Origin,
    reply: Uint8Array,
    when: 'in-order' | 'after-round' = 'in-order',
  ): void {
    if (this.followsForming(origin)) {
      this.interleave(origin, this.forming.ops.pushReply(origin, reply, noBatch));
    } else {
      const reads = this.readsOfThisIteration();
      reads.ops.pushReply(origin, reply, origin.lastWrite);
      reads.needsRound ||= when === 'after-round';
    }
    this.addWaiting(origin, reply.length);
  }

  private addWaiting(origin: Origin, bytes: number): void {
    this.waiting++;
    this.waitingBytes += bytes;
    origin.pending++;
  }

  /** Loads a waiting operation that is about to run or fail. */
  private takeWaiting(ops: DeferredOps, at: number): void {
    assert(this.waiting > 0, 'a waiting operation is answered twice');
    ops.load(at, this.args);
    this.waiting--;
    this.waitingBytes -= bytesOf(this.args);
  }

  get hasReadsToConfirm(): boolean {
    return this.unconfirmed.length > 0;
  }

  /**
   * Assigns a token to all reads collected since the last call, which its round will confirm.
   * Returns false if they need no round.
   */
  assignToken(token: number, tick = 0): boolean {
    const gathered = this.unconfirmed;
    for (const reads of gathered) {
      reads.token = token;
      reads.askedTick = tick;
    }
    this.unconfirmed = [];
    this.formingReads = null;
    return gathered.some((reads) => reads.needsRound);
  }

  /**
   * Returns the encoded entry of the forming batch. Call batchLogged() afterwards. `seed` makes
   * random commands give the same result on all nodes. `memory` is a pool that may provide the
   * entry's buffer, which the writer otherwise allocates itself.
   */
  finishBatch(stampMs: number, seed: number, memory: PayloadMemory | null = null): Uint8Array {
    return this.writer.finish(stampMs, seed, memory);
  }

  /**
   * Records the log position of the batch. Null means that the log refused it, and each of its
   * writes is answered with `refusal` in order.
   */
  batchLogged(position: LogPosition | null, refusal: Uint8Array): void {
    assert(!this.forming.isForwarded, 'a batch for the leader was logged here');
    // The number of a refused batch is reused, or operations would wait for a batch that is never
    // applied.
    const batch = this.endForming(position !== null);
    if (position === null) return this.putBack(batch, refusal);
    batch.index = position.index;
    batch.term = position.term;
    this.segments.push(batch);
    for (const commands of batch.received) commands.logged(position.index);
  }

  private endForming(usesNumber: boolean): BatchSegment {
    const batch = this.forming;
    batch.commands = this.formingCommands;
    this.writer.begin();
    this.forming = newBatch(usesNumber ? batch.number + 1 : batch.number);
    this.formingReads = null;
    return batch;
  }

  /** Ends the forming batch, whose entry finishBatch() returned, because the leader will log it. */
  batchSent(): Batch {
    assert(this.forming.isForwarded, 'a batch for this log was sent to the leader');
    const batch = this.endForming(true);
    batch.isSent = true;
    this.segments.push(batch);
    return batch;
  }

  /**
   * Records the entry in which the leader logged a sent batch. `first` commands precede it there.
   */
  batchFound(sent: Batch, { index, term }: LogPosition, first: number): void {
    const batch = withoutEntry(sent);
    batch.index = index;
    batch.term = term;
    batch.first = first;
  }

  /** Records that this node has become the leader, and has logged a batch that was to be sent. */
  batchLoggedHere(sent: Batch, { index, term }: LogPosition): void {
    const batch = withoutEntry(sent);
    batch.index = index;
    batch.term = term;
    batch.isForwarded = false;
    // Assume the worst, because a follower doesn't check whether its commands may be slow.
    batch.mayTakeLong = true;
  }

  /** Replaces a write of a sent batch, which will not be logged, by its reply. */
  refuseWrite(sent: Batch, at: number, reply: Uint8Array): void {
    const batch = withoutEntry(sent);
    assert(batch.marks[at] === commandMark, 'only a write can be refused');
    batch.marks[at] = batch.ops.pushReply(batch.origins[at]!, reply, noBatch);
    batch.commands--;
    this.waiting++;
    this.waitingBytes += reply.length;
  }

  /**
   * Ends the wait for a batch that was sent to the leader. Its operations are answered with
   * `failure` as soon as the batches before it are settled.
   */
  batchFailed(sent: Batch, failure: BatchFailure): void {
    withoutEntry(sent).failure = failure;
    this.settleFailed();
    this.runConfirmed();
  }

  /**
   * Call this for a batch that may take effect without being applied here in its turn, for example
   * through a snapshot. An earlier read on the same connection could then see a write that was sent
   * after it, so such reads fail with `reply`.
   */
  outcomeUnknown(batch: Batch, reply: Uint8Array): void {
    const writers = batch.origins.filter((_, at) => batch.marks[at] === commandMark);
    for (const segment of this.segments) {
      if (segment === batch) return;
      segment.ops.failures ??= new Map();
      for (const origin of writers) segment.ops.failures.set(origin!, reply);
    }
  }

  /**
   * Fails the batches up to this index, which will never be applied here because a snapshot has
   * skipped them. Returns the number of their commands.
   */
  batchesSkipped(index: LogIndex, failure: BatchFailure): number {
    let commands = 0;
    for (const segment of this.segments) {
      if (segment.kind !== 'batch' || segment.index === 0 || segment.index > index) continue;
      this.outcomeUnknown(segment, failure.read);
      segment.failure = failure;
      commands += segment.commands;
    }
    this.settleFailed();
    this.runConfirmed();
    return commands;
  }

  /**
   * While the oldest batch is a failed one, replaces it with a segment of its error replies. That
   * keeps each connection's replies in order.
   */
  private settleFailed(): void {
    for (;;) {
      const at = this.segments.findIndex((segment) => segment.kind === 'batch');
      const batch = this.segments[at] as BatchSegment | undefined;
      if (batch === undefined || batch.failure === null) return;
      this.segments[at] = this.repliesOf(batch, batch.failure);
      this.settle(batch);
    }
  }

  private settle({ number }: BatchSegment): void {
    assert(number === this.settled + 1, 'batches are not settled in their order');
    this.settled = number;
  }

  private repliesOf({ origins, marks, ops }: BatchSegment, failure: BatchFailure): ReadSegment {
    const replies = newReads(new DeferredOps());
    replies.confirmed = true;
    for (let at = 0; at < marks.length; at++) {
      const mark = marks[at]!;
      if (mark < commandMark) continue;
      const origin = origins[at]!;
      let reply = failure.write;
      if (mark === commandMark) {
        if (failure.isLeaderLost) origin.leaderLost?.();
      } else {
        this.takeWaiting(ops, mark);
        reply = ops.specAt(mark) === null ? this.args.view(0) : failure.read;
      }
      replies.ops.pushReply(origin, reply, noBatch);
      this.waiting++;
      this.waitingBytes += reply.length;
    }
    return replies;
  }

  /**
   * Queues the operations of a refused batch again, as reads and replies after the previous batch.
   */
  private putBack(batch: BatchSegment, refusal: Uint8Array): void {
    for (const commands of batch.received) commands.refused();
    for (let at = 0; at < batch.origins.length; at++) {
      const origin = batch.origins[at]!;
      const mark = batch.marks[at]!;
      if (mark < commandMark) continue;
      origin.pending--;
      origin.lastWrite = Math.min(origin.lastWrite, batch.number - 1);
      if (mark === commandMark) {
        this.pushReply(origin, refusal);
        continue;
      }
      this.takeWaiting(batch.ops, mark);
      const spec = batch.ops.specAt(mark);
      if (spec === null) this.pushReply(origin, this.args.view(0));
      else this.pushRead(origin, spec, this.args);
    }
  }

  committedThrough(index: LogIndex): void {
    this.committedIndex = index;
  }

  /** Runs the reads of this token, which need no round. */
  confirm(token: number): void {
    for (const segment of this.segments) {
      if (segment.kind === 'reads' && segment.token === token) segment.confirmed = true;
    }
    this.runConfirmed();
  }

  /**
   * Runs the reads of this token and all earlier ones. The token's round began after all of them
   * had arrived, so it confirms them all.
   */
  confirmThrough(token: number): void {
    for (const segment of this.segments) {
      if (segment.kind !== 'reads' || segment.confirmed) continue;
      if (segment.token === 0 || segment.token > token) break;
      segment.confirmed = true;
    }
    this.runConfirmed();
  }

  /** The tick at which the oldest unconfirmed reads got their token, or null if there are none. */
  get oldestAskedTick(): number | null {
    for (const segment of this.segments) {
      if (segment.kind !== 'reads' || segment.confirmed) continue;
      return segment.token === 0 ? null : segment.askedTick;
    }
    return null;
  }

  /**
   * Fails the unconfirmed reads that got their token before `tick`, without executing them. It only
   * takes reads from the head of the queue, so that all replies stay in order.
   */
  failReads(tick: number, fail: (origin: Origin) => void): void {
    for (;;) {
      this.runConfirmed();
      const [oldest] = this.segments;
      if (oldest?.kind !== 'reads' || oldest.confirmed) return;
      if (oldest.token === 0 || oldest.askedTick >= tick) return;
      this.segments.shift();
      oldest.ops.run(Number.MAX_SAFE_INTEGER, (ops, at) => {
        // A deferred reply is not a read and is sent unchanged.
        if (ops.specAt(at) === null) return this.executeLoaded(ops, at);
        this.takeWaiting(ops, at);
        fail(ops.originAt(at));
      });
    }
  }

  /** True while commands that this node logs as the leader wait to be logged or applied. */
  get hasOwnWrites(): boolean {
    const isOwn = (segment: ReadSegment | BatchSegment) =>
      segment.kind === 'batch' && !segment.isForwarded;
    return this.hasUnlogged || this.segments.some(isOwn);
  }

  /**
   * Runs some of the reads that precede the batch of this entry. Returns false if there are more,
   * which must run in another iteration before the batch is taken.
   */
  runBefore(index: LogIndex, term: Term): boolean {
    const at = this.segments.findIndex((segment) => segment.kind === 'batch');
    if (at <= 0) return true;
    const batch = this.segments[at] as BatchSegment;
    if (batch.index !== index || batch.term !== term) return true;
    let left: number = nodeLimits.readsPerIterationMax;
    for (const { ops } of this.segments.slice(0, at)) {
      left -= this.runSome(ops, left);
      if (ops.size > 0 && ops.hasLeft((origin) => !mayPass(batch, origin))) return false;
    }
    return true;
  }

  /** Runs up to about `countMax` operations and returns their number. */
  private runSome(ops: DeferredOps, countMax: number): number {
    const before = ops.size;
    ops.run(this.settled, this.executeLoaded, this.prefetch, countMax, this.postpone);
    return before - ops.size;
  }

  private readonly postpone: Postpone = (origin) => {
    origin.time!.whenRested(this.runRested);
    return true;
  };

  private readonly runRested = () => this.runConfirmed();

  /** Returns true if the next batch belongs to this entry and may take long to apply. */
  mayTakeLong(index: LogIndex, term: Term): boolean {
    const batch = this.segments.find((segment) => segment.kind === 'batch') as
      | BatchSegment
      | undefined;
    return batch?.mayTakeLong === true && batch.index === index && batch.term === term;
  }

  /**
   * Removes and returns the batch of this entry if it is the next one. Runs the reads before it.
   * Returns null if the next batch belongs to another entry.
   */
  takeBatch(index: LogIndex, term: Term): Batch | null {
    const at = this.segments.findIndex((segment) => segment.kind === 'batch');
    if (at < 0) return null;
    const batch = this.segments[at] as BatchSegment;
    if (batch.index !== index || batch.term !== term) return null;
    const before = this.segments.splice(0, at + 1);
    if (at > 0) this.runAhead(before.slice(0, at) as ReadSegment[], batch);
    return batch;
  }

  /** Runs the reads that were ahead of a batch, and requeues those that are postponed. */
  private runAhead(segments: readonly ReadSegment[], batch: BatchSegment): void {
    const postpone: Postpone = (origin) => mayPass(batch, origin) && this.postpone(origin);
    const passed = segments.filter((reads) => {
      const { ops } = reads;
      reads.confirmed = true;
      if (!ops.run(this.settled, this.executeLoaded, this.prefetch, undefined, postpone)) {
        assert(!ops.hasLeft((_, after) => after > this.settled), 'a read waits for a later batch');
        return true;
      }
      this.reuse(ops);
      return false;
    });
    if (passed.length > 0) this.segments = [...passed, ...this.segments];
  }

  /**
   * Goes through a batch in order. `command` applies the next command of the entry for `origin`,
   * which is null for a client of another node.
   */
  walk(taken: Batch, command: (origin: Origin | null) => void): void {
    const batch = taken as BatchSegment;
    for (let at = 0; at < batch.origins.length; at++) {
      const origin = batch.origins[at]!;
      const mark = batch.marks[at]!;
      if (mark < commandMark) {
        for (let left = commandsOfOthers(mark); left > 0; left--) command(null);
        continue;
      }
      if (mark !== commandMark) {
        this.executeLoaded(batch.ops, mark);
        continue;
      }
      assert(origin.pending > 0, 'a write is answered twice');
      origin.pending--;
      command(origin);
      origin.answered();
    }
    this.settle(batch);
    this.settleFailed();
    this.runConfirmed();
  }

  /**
   * Called when this node stops being the leader. Writes that were never proposed certainly had no
   * effect, whereas logged ones may still be committed by the next leader. Each gets the matching
   * error, and `onUnknown` is called for the logged ones.
   *
   * Reads wait for the next leader to confirm them, and later operations on the same connection
   * wait behind them; `onWait` is called for each. The exception is a read that precedes a logged
   * write on its connection. It could end up seeing that write, so it fails.
   */
  failWrites(
    replies: LostReplies,
    onWait: (origin: Origin) => void,
    onUnknown: (term: Term) => void = () => {},
  ): void {
    const segments = [...this.segments, this.forming];
    this.segments = [];
    this.formingReads = null;
    this.unconfirmed = [];
    this.settled = this.forming.number;
    this.forming = newBatch(this.settled + 1);
    this.writer.begin();
    const waiting = new Set<Origin>();
    const answer = (origin: Origin, reply: Uint8Array, needsRound = false) => {
      origin.pending--;
      if (!needsRound && !waiting.has(origin)) {
        origin.reply.raw(reply);
        origin.answered();
        return;
      }
      waiting.add(origin);
      this.pushReply(origin, reply, needsRound ? 'after-round' : 'in-order');
      onWait(origin);
    };
    const uncertain = lastLogged(segments);
    let position = 0;
    const requeue = (ops: DeferredOps, at: number, needsRound: boolean) => {
      const origin = ops.originAt(at);
      const spec = ops.specAt(at);
      this.takeWaiting(ops, at);
      if (spec === null) return answer(origin, this.args.view(0), needsRound);
      const maySeeWrite = position < (uncertain.get(origin) ?? 0) || ops.failures?.has(origin);
      if (maySeeWrite === true) return answer(origin, replies.read);
      origin.pending--;
      waiting.add(origin);
      this.pushRead(origin, spec, this.args, !needsRound);
      onWait(origin);
    };
    for (const segment of segments) {
      position++;
      if (segment.kind === 'reads') {
        const { needsRound } = segment;
        segment.ops.run(Number.MAX_SAFE_INTEGER, (ops, at) => requeue(ops, at, needsRound));
        continue;
      }
      const { marks, ops, origins, index, term, received } = segment;
      if (index === 0) for (const commands of received) commands.refused();
      for (let at = 0; at < origins.length; at++, position++) {
        const mark = marks[at]!;
        if (mark < commandMark) continue;
        if (mark !== commandMark) {
          requeue(ops, mark, ops.specAt(mark) !== null);
          continue;
        }
        const origin = origins[at]!;
        origin.leaderLost?.();
        if (isLogged(segment)) onUnknown(term);
        answer(origin, isLogged(segment) ? replies.unknown : replies.unlogged);
      }
    }
  }

  private followsForming(origin: Origin): boolean {
    return origin.pending > 0 && origin.lastWrite === this.forming.number;
  }

  private interleave(origin: Origin, mark: number): void {
    this.forming.origins.push(origin);
    this.forming.marks.push(mark);
  }

  private readsOfThisIteration(): ReadSegment {
    if (this.formingReads === null) {
      this.formingReads = newReads(this.spares.pop() ?? new DeferredOps());
      this.segments.push(this.formingReads);
      this.unconfirmed.push(this.formingReads);
    }
    return this.formingReads;
  }

  /**
   * Runs confirmed reads in order, and stops at the first unconfirmed segment. A later segment may
   * already be confirmed, but it could overtake a read on the same connection.
   */
  private runConfirmed(): void {
    let finished = false;
    let left: number = nodeLimits.readsPerIterationMax;
    for (const segment of this.segments) {
      if (segment.kind !== 'reads') continue;
      if (!segment.confirmed || left <= 0) break;
      left -= this.runSome(segment.ops, left);
      if (segment.ops.size === 0) finished = true;
    }
    if (left <= 0) this.resumeLater();
    if (!finished) return;
    this.segments = this.segments.filter((segment) => {
      const kept = segment.kind !== 'reads' || !segment.confirmed || segment.ops.size > 0;
      if (!kept) this.reuse(segment.ops);
      return kept;
    });
  }

  private resumeLater(): void {
    if (this.continues) return;
    this.continues = true;
    this.later(() => {
      this.continues = false;
      this.runConfirmed();
    });
  }

  private reuse(ops: DeferredOps): void {
    if (this.spares.length < sparesMax) this.spares.push(ops.emptied());
  }
}

/** Returns the segment behind a batch from batchSent(), and asserts that it has no entry yet. */
function withoutEntry(sent: Batch): BatchSegment {
  const batch = sent as BatchSegment;
  assert(batch.isSent && batch.index === 0, 'the batch was not sent, or is in the log already');
  return batch;
}

/**
 * Returns true if the batch may be applied before this origin's postponed reads, because the origin
 * has no write in this batch or a later one.
 */
function mayPass(batch: BatchSegment, origin: Origin): boolean {
  return origin.lastWrite < batch.number;
}

/** Returns true if the commands of the batch may take effect. */
function isLogged({ index, isSent }: BatchSegment): boolean {
  return index > 0 || isSent;
}

/**
 * Returns the position of the last logged write of each origin, counted in the order of
 * failWrites().
 */
function lastLogged(segments: readonly (ReadSegment | BatchSegment)[]): Map<Origin, number> {
  const last = new Map<Origin, number>();
  let position = 0;
  for (const segment of segments) {
    position++;
    if (segment.kind === 'reads') continue;
    const { marks, origins } = segment;
    for (let at = 0; at < origins.length; at++, position++) {
      if (marks[at] === commandMark && isLogged(segment)) last.set(origins[at]!, position);
    }
  }
  return last;
}

/**
 * Size of the arguments without protocol data, so that it is the same when they are added and
 * removed.
 */
function bytesOf(args: Args): number {
  let bytes = 0;
  for (let index = 0; index < args.count; index++) bytes += args.length(index);
  return bytes;
}

function newReads(ops: DeferredOps): ReadSegment {
  return { kind: 'reads', ops, token: 0, askedTick: 0, confirmed: false, needsRound: false };
}

function newBatch(number: number): BatchSegment {
  return {
    kind: 'batch',
    number,
    origins: [],
    marks: [],
    ops: new DeferredOps(),
    received: [],
    receivedBytes: 0,
    commands: 0,
    isForwarded: false,
    isSent: false,
    first: 0,
    failure: null,
    mayTakeLong: false,
    index: 0,
    term: 0,
  };
}
