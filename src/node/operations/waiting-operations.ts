/** Stores and counts the reads and replies that wait in the queue, and runs each in its turn. */
import { assert } from '../../errors.js';
import type { Origin } from '../../group/origin.js';
import { Args } from '../../resp/args.js';
import { nodeLimits } from '../limits.js';
import type { Batch } from './batch.js';
import { DeferredOps } from './deferred-ops.js';

/** The token of reads whose iteration hasn't ended yet. Real tokens are positive. */
export const noToken = 0;
/** Maximum number of emptied read buffers that are kept for reuse. */
const sparesMax = 4;

/** An element of the OperationQueue. */
export type Segment = ReadSegment | Batch;

/** Runs one waiting operation and writes its reply. */
export type Execute = (ops: DeferredOps, at: number, args: Args) => void;

/** Reads that arrived in one event loop iteration, and replies that must wait for earlier ones. */
export class ReadSegment {
  readonly kind = 'reads';
  /** Identifies the ReadIndex round for these reads. */
  token = noToken;
  /** The tick at which the token was assigned. On a follower, these reads' timeout starts then. */
  askedTick = 0;
  confirmed = false;
  /** False if none of the segment's operations needs proof of who the leader is. */
  needsRound = false;

  constructor(readonly ops: DeferredOps) {}
}

export class WaitingOperations {
  count = 0;
  bytes = 0;
  private readonly args = new Args();
  private readonly spares: DeferredOps[] = [];

  constructor(private readonly execute: Execute) {}

  /** True if no more reads or replies may wait. */
  get isFull(): boolean {
    const { pendingReadsMax, pendingReadBytesMax } = nodeLimits;
    return this.count >= pendingReadsMax || this.bytes >= pendingReadBytesMax;
  }

  newSegment(): ReadSegment {
    return new ReadSegment(this.spares.pop() ?? new DeferredOps());
  }

  /** Keeps the buffer of a finished segment for a new one. */
  reuse(ops: DeferredOps): void {
    if (this.spares.length < sparesMax) this.spares.push(ops.emptied());
  }

  add(bytes: number): void {
    this.count++;
    this.bytes += bytes;
  }

  /** Returns the arguments of an operation that stops waiting. The next call overwrites them. */
  take(ops: DeferredOps, at: number): Args {
    const { args } = this;
    assert(this.count > 0, 'a waiting operation is answered twice');
    ops.load(at, args);
    this.count--;
    this.bytes -= bytesOf(args);
    return args;
  }

  readonly run = (ops: DeferredOps, at: number): void => {
    const args = this.take(ops, at);
    const failure = ops.failures?.get(ops.originAt(at));
    if (failure === undefined || ops.specAt(at) === null) this.execute(ops, at, args);
    else answerNow(ops.originAt(at), failure);
  };
}

export function answerNow(origin: Origin, reply: Uint8Array): void {
  origin.pending--;
  origin.reply.raw(reply);
  origin.answered();
}

/** Leaves out protocol data, so that the size is the same when they are added and removed. */
export function bytesOf(args: Args): number {
  let bytes = 0;
  for (let index = 0; index < args.count; index++) bytes += args.length(index);
  return bytes;
}
