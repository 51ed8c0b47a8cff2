/**
 * Holds reads until it is safe to answer them, on both leaders and followers.
 *
 * A read that the applied state can answer runs before the event loop iteration ends. Any other
 * read waits in the OperationQueue, usually for a ReadIndex round. Each iteration gives the Raft
 * core one token for all of its reads. The token comes back with an index, and the reads run once
 * that index has been applied here.
 *
 * A token confirms every read that arrived before it was requested, whichever node is the leader by
 * then. So if a message or the leader is lost, we just request another token, and clients only
 * notice a short failover as a pause.
 */

import type { SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { ReadReady } from '../../raft/effects.js';
import type { LogIndex } from '../../raft/types.js';
import type { Args } from '../../resp/args.js';
import { nullSink } from '../../resp/reply-sink.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { Consensus } from '../consensus/consensus.js';
import { failRead } from './lost-operations.js';
import type { OperationQueue } from './operation-queue.js';
import { ReadBatch } from './read-batch.js';
import type { ReadExecutor } from './read-executor.js';

export interface WaitingReadsOptions {
  readonly queue: OperationQueue;
  readonly executor: Pick<ReadExecutor, 'answer' | 'read' | 'prefetch'>;
  readonly state: { readonly machine: Pick<StateMachine, 'appliedIndex'> };
  /** Returns false while a received snapshot is loaded in place of the keys. */
  readonly hasKeys: () => boolean;
  readonly consensus: Pick<Consensus, 'isLeader' | 'leader' | 'requestRead'>;
  /** Calls endIteration() at the end of this iteration. */
  readonly scheduleIterationEnd: () => void;
  /** The wall clock time at which this process started, which determines its first token. */
  readonly startedMs: number;
  /** After this many ticks without a response, a follower requests another token. */
  readonly silenceTicks: number;
  /** After this many ticks, a follower fails a read that is still unconfirmed. */
  readonly timeoutTicks: number;
}

/** An upper bound on how many tokens a process uses per ms, which spaces out their first tokens. */
const tokensPerMs = 1000;
const nothing = new Uint8Array(0);

export class WaitingReads {
  readonly readBatch: ReadBatch;
  /**
   * Starts above any token that an earlier process on this node used. A late response to such a
   * token could otherwise confirm new reads with an old index, and they would return stale data.
   */
  private nextToken: number;
  /** Tokens that the leader has confirmed, but whose index hasn't been applied here yet. */
  private confirmed: ReadReady[] = [];
  /**
   * Tokens for local reads, which only wait until this node has applied what their clients have
   * seen. They are kept apart from `confirmed` because they prove nothing about earlier tokens.
   */
  private local: ReadReady[] = [];
  /** The highest index that the clients of this iteration's queued reads have seen elsewhere. */
  private neededIndex = 0;
  /** The newest token given to the core, and the tick at which that happened. */
  private asked = 0;
  private askedTick = 0;
  /** True if the newest token will not be confirmed and the waiting reads need another one. */
  private mustAskAgain = false;
  private ticks = 0;
  /**
   * True while timed-out reads are being failed. That is how pushCatchUp() tells failure from
   * success, since its pseudo-client has no reply to look at.
   */
  private givesUp = false;

  constructor(private readonly options: WaitingReadsOptions) {
    const { executor, startedMs } = options;
    this.readBatch = new ReadBatch(executor.answer, executor.prefetch);
    this.nextToken = 1 + Math.floor(startedMs * tokensPerMs);
  }

  /** Answers from the applied state, at once or together with the reads that follow it. */
  answerNow(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): void {
    // Reads under CLIENT TRACKING can't wait, because a tracker must see them in order of arrival.
    const mayWait = spec.kind === 'read' && origin.tracker === null && isCheap(spec);
    const isLast = origin.isLastInPipeline === true;
    const isAlone = isLast && origin.pending === 0;
    if (mayWait && !isAlone && this.readBatch.push(origin, spec, args))
      return isLast ? this.readBatch.run() : this.options.scheduleIterationEnd();
    this.readBatch.run();
    this.options.executor.read(origin, spec, args);
    origin.answered();
  }

  /**
   * Queues a read. With `isLocal`, it needs no ReadIndex round, and only waits until everything
   * that the client has seen is applied.
   */
  push(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args, isLocal: boolean): void {
    this.readBatch.run();
    this.mustSee(origin);
    this.options.queue.pushRead(origin, spec, args, isLocal);
    this.options.scheduleIterationEnd();
  }

  /**
   * Queues an empty operation that waits as a linearizable read would. `isSure` is true if every
   * write that was acknowledged before the call has been applied here.
   */
  pushCatchUp(answered: (isSure: boolean) => void): void {
    const origin: Origin = {
      reply: nullSink,
      pending: 0,
      lastWrite: 0,
      seenIndex: 0,
      protocol: 2,
      tracker: null,
      stale: false,
      database: 0,
      answered: () => answered(!this.givesUp),
    };
    this.options.queue.pushReply(origin, nothing, 'after-round');
    this.options.scheduleIterationEnd();
  }

  /**
   * Makes the local reads of this iteration wait until everything that the client has seen is
   * applied.
   */
  mustSee(origin: Origin): void {
    this.neededIndex = Math.max(this.neededIndex, origin.seenIndex);
  }

  /** Requests one round for all new reads, and for those whose earlier round was lost. */
  endIteration(): void {
    const { queue, consensus } = this.options;
    const asksAgain = this.mustAskAgain && consensus.leader !== null;
    if (!queue.hasReadsToConfirm && !asksAgain) return;
    const token = this.nextToken++;
    const needsRound = queue.assignToken(token, this.ticks) || asksAgain;
    const index = this.neededIndex;
    this.neededIndex = 0;
    if (!needsRound) {
      if (index <= this.appliedIndex) queue.releaseLocalReads(token);
      else this.local.push({ token, index });
      return;
    }
    this.mustAskAgain = false;
    this.asked = token;
    this.askedTick = this.ticks;
    consensus.requestRead(token);
  }

  /**
   * Handles the core's answer to a token. A negative index means that the token was not confirmed.
   */
  ready(read: ReadReady): void {
    if (read.index >= 0) {
      const isReadable = read.index <= this.appliedIndex && this.options.hasKeys();
      if (isReadable) this.options.queue.confirmThrough(read.token);
      else this.confirmed.push(read);
      return;
    }
    // A newer token that covers all waiting reads is in flight.
    if (read.token < this.asked) return;
    // The next tick or the next leader triggers a retry.
    this.mustAskAgain = true;
  }

  appliedThrough(index: LogIndex): void {
    const { queue } = this.options;
    if (this.confirmed.length > 0) {
      const { reached, left } = split(this.confirmed, index);
      this.confirmed = left;
      for (const { token } of reached) queue.confirmThrough(token);
    }
    if (this.local.length > 0) {
      const { reached, left } = split(this.local, index);
      this.local = left;
      for (const { token } of reached) queue.releaseLocalReads(token);
    }
  }

  /**
   * Requests another token after a change of leader or term, because earlier ones may never be
   * answered.
   */
  leaderChanged(): void {
    if (this.options.queue.oldestAskedTick === null) return;
    this.mustAskAgain = true;
    this.options.scheduleIterationEnd();
  }

  /** Called when all reads were answered or queued again. */
  clear(): void {
    this.confirmed = [];
    this.local = [];
    this.mustAskAgain = false;
  }

  /**
   * Retries tokens that weren't confirmed. Only a follower also watches for silence and timeouts,
   * because on a leader, the core repeats lost rounds.
   */
  tick(): void {
    this.ticks++;
    const { queue, consensus, scheduleIterationEnd, silenceTicks, timeoutTicks } = this.options;
    const oldest = queue.oldestAskedTick;
    if (oldest === null) return;
    if (consensus.isLeader) {
      if (this.mustAskAgain) scheduleIterationEnd();
      return;
    }
    if (this.ticks - oldest > timeoutTicks) {
      this.givesUp = true;
      queue.failReads(this.ticks - timeoutTicks, failRead);
      this.givesUp = false;
    }
    if (this.ticks - Math.max(oldest, this.askedTick) > silenceTicks) this.mustAskAgain = true;
    if (this.mustAskAgain) scheduleIterationEnd();
  }

  private get appliedIndex(): LogIndex {
    return this.options.state.machine.appliedIndex;
  }
}

/** A group of reads runs without a pause, so those that may be slow stay out of it. */
function isCheap({ complexity, flags }: KeyspaceSpec): boolean {
  return complexity === 'O(1)' || flags.includes('fast');
}

/** Separates the reads whose index is applied from those that still wait. */
function split(reads: readonly ReadReady[], applied: LogIndex) {
  return {
    reached: reads.filter(({ index }) => index <= applied),
    left: reads.filter(({ index }) => index > applied),
  };
}
