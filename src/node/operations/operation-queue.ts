/**
 * Holds client operations between their arrival and their reply, and is the only code that decides
 * their order.
 *
 * Writes wait for the log and reads wait for a ReadIndex round, yet a connection that pipelines
 * both must see them take effect in order. So both share one queue of segments. A segment is either
 * the reads of one event loop iteration, or a batch of writes (batch.ts). The newest batch is still
 * forming: it accepts writes until group-commit.ts ends it, and then joins the queue.
 *
 * - A batch is applied when its entry is committed, and each command is answered as it is applied
 *   (requirements 27, 29).
 * - Reads run when their round is confirmed, or at the latest just before the next batch is
 *   applied. That batch was proposed after the reads arrived and committed in the same term, which
 *   proves leadership just as well as a round does.
 * - A read that follows its connection's write in the forming batch joins that batch, and runs
 *   between the batch's commands. Otherwise, `SET k 1`, `GET k`, `SET k 2` would return 2.
 * - Confirmed reads may take several iterations to run, and slow clients' reads may be postponed
 *   (read-slicer.ts).
 *
 * The methods are grouped by caller, in the order in which an operation meets them.
 */
import { assert } from '../../errors.js';
import type { SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { LogIndex, Term } from '../../raft/types.js';
import type { Args } from '../../resp/args.js';
import type { BatchWriter } from '../../statemachine/api/entries.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import { type Batch, type BatchFailure, inEntry, type LogPosition } from './batch.js';
import { noBatch, type Prefetch } from './deferred-ops.js';
import {
  type LostReplies,
  putBack,
  repliesOf,
  type StepDownEvents,
  settleAfterStepDown,
} from './failed-batches.js';
import { FormingBatch } from './forming-batch.js';
import { ReadSlicer, type ReadSlicerOptions } from './read-slicer.js';
import {
  bytesOf,
  type Execute,
  noToken,
  type ReadSegment,
  type Segment,
  WaitingOperations,
} from './waiting-operations.js';

const isBatch = (segment: Segment): segment is Batch => segment.kind === 'batch';

export class OperationQueue {
  readonly forming: FormingBatch;
  readonly waiting: WaitingOperations;
  private segments: Segment[] = [];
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
  private readonly slicer: ReadSlicer;

  constructor(
    writer: BatchWriter,
    execute: Execute,
    prefetch?: Prefetch,
    later: ReadSlicerOptions['later'] = (run) => run(),
  ) {
    this.forming = new FormingBatch(writer);
    this.waiting = new WaitingOperations(execute);
    this.slicer = new ReadSlicer({
      waiting: this.waiting,
      prefetch,
      later,
      settled: () => this.settled,
      resume: () => this.runConfirmed(),
    });
  }

  /** The segments, oldest first, without the forming batch. */
  get queued(): readonly Segment[] {
    return this.segments;
  }

  /** Size of the commands of other nodes that are not applied yet. */
  get receivedBytes(): number {
    let bytes = this.forming.batch.receivedBytes;
    for (const segment of this.segments)
      if (segment.kind === 'batch') bytes += segment.receivedBytes;
    return bytes;
  }

  /** True if every accepted operation has been answered. */
  get isEmpty(): boolean {
    return this.segments.length === 0 && this.forming.batch.origins.length === 0;
  }

  /** True while commands that this node logs as the leader wait to be logged or applied. */
  get hasOwnWrites(): boolean {
    return (
      this.forming.hasUnlogged || this.segments.some((each) => isBatch(each) && !each.isForwarded)
    );
  }

  // Operations arrive, from WaitingReads and ReplicatedGroup. Proposer adds writes to `forming`.

  /**
   * Adds a read. `local` means that the applied state may answer it without a ReadIndex round. This
   * is decided now, because the leader may have changed by the end of the iteration.
   */
  pushRead(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args, local = false): void {
    if (this.forming.hasWriteOf(origin)) {
      const { batch } = this.forming;
      batch.add(origin, batch.ops.push(origin, spec, args, noBatch));
    } else {
      const reads = this.readsOfThisIteration();
      reads.ops.push(origin, spec, args, origin.lastWrite);
      reads.needsRound ||= !local;
    }
    this.waiting.add(bytesOf(args));
    origin.pending++;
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
    if (this.forming.hasWriteOf(origin)) {
      const { batch } = this.forming;
      batch.add(origin, batch.ops.pushReply(origin, reply, noBatch));
    } else {
      const reads = this.readsOfThisIteration();
      reads.ops.pushReply(origin, reply, origin.lastWrite);
      reads.needsRound ||= when === 'after-round';
    }
    this.waiting.add(reply.length);
    origin.pending++;
  }

  private readsOfThisIteration(): ReadSegment {
    if (this.formingReads === null) {
      this.formingReads = this.waiting.newSegment();
      this.segments.push(this.formingReads);
      this.unconfirmed.push(this.formingReads);
    }
    return this.formingReads;
  }

  // Proposer ends the forming batch in one of two ways, or gives up after a step-down.

  /**
   * Records the log position of the batch. Null means that the log refused it, and each of its
   * writes is answered with `refusal` in order.
   */
  batchLogged(position: LogPosition | null, refusal: Uint8Array): void {
    const { number, isForwarded } = this.forming.batch;
    assert(!isForwarded, 'a batch for the leader was logged here');
    // The number of a refused batch is reused, or operations would wait for a batch that is never
    // applied.
    if (position === null) return putBack(this.endForming(number), refusal, this);
    const batch = this.endForming(number + 1);
    batch.markLogged(position);
    this.segments.push(batch);
    for (const commands of batch.received) commands.logged(position.index);
  }

  /** Ends the forming batch, whose entry has been finished, because the leader will log it. */
  batchSent(): Batch {
    const batch = this.endForming(this.forming.batch.number + 1);
    batch.markSent();
    this.segments.push(batch);
    return batch;
  }

  private endForming(nextNumber: number): Batch {
    this.formingReads = null;
    return this.forming.end(nextNumber);
  }

  /** Empties the queue when this node stops being the leader. Some reads are queued again. */
  failWrites(replies: LostReplies, events: StepDownEvents): void {
    this.settled = this.forming.batch.number;
    const segments = [...this.segments, this.endForming(this.settled + 1)];
    this.segments = [];
    this.unconfirmed = [];
    settleAfterStepDown(segments, replies, this, events);
  }

  // WaitingReads gives each iteration's reads a token, and later runs them or times them out.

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
   * Runs the reads of this token and all earlier ones. The token's round began after all of them
   * had arrived, so it confirms them all.
   */
  confirmThrough(token: number): void {
    for (const segment of this.segments) {
      if (segment.kind !== 'reads' || segment.confirmed) continue;
      if (segment.token === noToken || segment.token > token) break;
      segment.confirmed = true;
    }
    this.runConfirmed();
  }

  /**
   * Runs only the reads of this token, for which assignToken() returned false. No round has taken
   * place, so this proves nothing about earlier tokens.
   */
  releaseLocalReads(token: number): void {
    for (const segment of this.segments) {
      if (segment.kind === 'reads' && segment.token === token) segment.confirmed = true;
    }
    this.runConfirmed();
  }

  /** The tick at which the oldest unconfirmed reads got their token, or null if there are none. */
  get oldestAskedTick(): number | null {
    for (const segment of this.segments) {
      if (segment.kind !== 'reads' || segment.confirmed) continue;
      return segment.token === noToken ? null : segment.askedTick;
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
      if (oldest.token === noToken || oldest.askedTick >= tick) return;
      this.segments.shift();
      oldest.ops.run(Number.MAX_SAFE_INTEGER, (ops, at) => {
        // A deferred reply is not a read and is sent unchanged.
        if (ops.specAt(at) === null) return this.waiting.run(ops, at);
        this.waiting.take(ops, at);
        fail(ops.originAt(at));
      });
    }
  }

  /** Runs a slice of the confirmed reads, and removes the segments that have finished. */
  private runConfirmed(): void {
    const hasFinishedSegment = this.slicer.runConfirmedSlice(this.segments);
    if (!hasFinishedSegment) return;
    this.segments = this.segments.filter((segment) => {
      const kept = segment.kind !== 'reads' || !segment.confirmed || segment.ops.size > 0;
      if (!kept) this.waiting.reuse(segment.ops);
      return kept;
    });
  }

  // Applier calls these for a committed entry. It ends with takeBatch() and walk() for each batch.

  /**
   * Runs some of the reads that precede the batch of this entry. Returns false if there are more,
   * which must run in another iteration before the batch is taken.
   */
  runBefore(index: LogIndex, term: Term): boolean {
    const at = this.segments.findIndex(isBatch);
    if (at <= 0) return true;
    const batch = this.segments[at] as Batch;
    if (!batch.isIn(index, term)) return true;
    return this.slicer.runSliceBefore(batch, this.segments.slice(0, at));
  }

  /** Returns true if the next batch belongs to this entry and may take long to apply. */
  mayTakeLong(index: LogIndex, term: Term): boolean {
    const batch = this.segments.find(isBatch);
    return batch?.mayTakeLong === true && batch.isIn(index, term);
  }

  /**
   * Removes and returns the batch of this entry if it is the next one. Runs the reads before it.
   * Returns null if the next batch belongs to another entry.
   */
  takeBatch(index: LogIndex, term: Term): Batch | null {
    const at = this.segments.findIndex(isBatch);
    if (at < 0) return null;
    const batch = this.segments[at] as Batch;
    if (!batch.isIn(index, term)) return null;
    const before = this.segments.splice(0, at + 1);
    if (at === 0) return batch;
    const postponed = this.slicer.runAllBefore(batch, before.slice(0, at) as ReadSegment[]);
    if (postponed.length > 0) this.segments = [...postponed, ...this.segments];
    return batch;
  }

  /** Answers a batch that takeBatch() has returned. See Batch.walk() for `command`. */
  walk(batch: Batch, command: (origin: Origin | null) => void): void {
    batch.walk(command, this.waiting.run);
    this.settle(batch);
    this.settleFailed();
    this.runConfirmed();
  }

  private settle({ number }: Batch): void {
    assert(number === this.settled + 1, 'batches are not settled in their order');
    this.settled = number;
  }

  // SentBatches reports forwarded writes that won't be applied here in their turn.

  /** Replaces a write of a sent batch, which will not be logged, by its reply. */
  refuseWrite(sent: Batch, at: number, reply: Uint8Array): void {
    sent.replaceWrite(at, sent.ops.pushReply(sent.origins[at]!, reply, noBatch));
    this.waiting.add(reply.length);
  }

  /**
   * Ends the wait for a batch that was sent to the leader. Its operations are answered with
   * `failure` as soon as the batches before it are settled.
   */
  batchFailed(sent: Batch, failure: BatchFailure): void {
    sent.requireSent();
    sent.markFailed(failure);
    this.settleFailed();
    this.runConfirmed();
  }

  /**
   * Call this for a batch that may take effect without being applied here in its turn, for example
   * through a snapshot. An earlier read on the same connection could then see a write that was sent
   * after it, so such reads fail with `reply`.
   */
  outcomeUnknown(batch: Batch, reply: Uint8Array): void {
    const writes = [...batch.ownOperations()].filter(({ place }) => place === inEntry);
    for (const segment of this.segments) {
      if (segment === batch) return;
      segment.ops.failures ??= new Map();
      for (const { origin } of writes) segment.ops.failures.set(origin, reply);
    }
  }

  /**
   * Fails the batches up to this index, which will never be applied here because a snapshot has
   * skipped them. Returns the number of their commands.
   */
  batchesSkipped(index: LogIndex, failure: BatchFailure): number {
    let commands = 0;
    for (const segment of this.segments) {
      if (segment.kind !== 'batch' || !segment.isThrough(index)) continue;
      this.outcomeUnknown(segment, failure.read);
      segment.markFailed(failure);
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
      const at = this.segments.findIndex(isBatch);
      const batch = this.segments[at] as Batch | undefined;
      if (batch === undefined || batch.failure === null) return;
      this.segments[at] = repliesOf(batch, batch.failure, this.waiting);
      this.settle(batch);
    }
  }
}
