/**
 * Runs waiting reads in slices, so that they can't block the event loop or other clients. The
 * OperationQueue decides which reads may run, and this file decides how many of them run now.
 *
 * - A slice has a limited number of reads. The rest run in later iterations.
 * - The reads of a connection that has used up its time budget wait until it has rested. Other
 *   connections' operations pass them, which is safe because a confirmed read may run at any later
 *   time. Only a batch that may hold the same connection's writes has to wait.
 */
import { assert } from '../../errors.js';
import type { Origin } from '../../group/origin.js';
import { nodeLimits } from '../limits.js';
import type { Batch } from './batch.js';
import type { DeferredOps, Postpone, Prefetch } from './deferred-ops.js';
import type { ReadSegment, Segment, WaitingOperations } from './waiting-operations.js';

export interface ReadSlicerOptions {
  readonly waiting: Pick<WaitingOperations, 'run' | 'reuse'>;
  readonly prefetch: Prefetch | undefined;
  /** Runs a callback after other work has been served. */
  readonly later: (run: () => void) => void;
  /** Returns the number of the newest batch that has been applied or has failed. */
  readonly settled: () => number;
  /** Called when reads that were left over or postponed may continue. */
  readonly resume: () => void;
}

export class ReadSlicer {
  /** True while the rest of a long run of confirmed reads is scheduled for a later iteration. */
  private willResume = false;

  constructor(private readonly options: ReadSlicerOptions) {}

  /**
   * Runs confirmed reads in order, and stops at the first unconfirmed segment. A later segment may
   * already be confirmed, but it could overtake a read on the same connection. Returns true if any
   * segment has finished.
   */
  runConfirmedSlice(segments: readonly Segment[]): boolean {
    let hasFinished = false;
    let left: number = nodeLimits.readsPerIterationMax;
    for (const segment of segments) {
      if (segment.kind !== 'reads') continue;
      if (!segment.confirmed || left <= 0) break;
      left -= this.runSome(segment.ops, left);
      if (segment.ops.size === 0) hasFinished = true;
    }
    if (left <= 0) this.resumeLater();
    return hasFinished;
  }

  /** Runs some of the reads ahead of a committed batch. Returns false if it must wait for more. */
  runSliceBefore(batch: Batch, segments: readonly Segment[]): boolean {
    let left: number = nodeLimits.readsPerIterationMax;
    for (const { ops } of segments) {
      left -= this.runSome(ops, left);
      if (ops.size > 0 && ops.hasLeft((origin) => !mayPass(batch, origin))) return false;
    }
    return true;
  }

  /** Runs the remaining reads ahead of a batch. Returns the segments with postponed reads. */
  runAllBefore(batch: Batch, segments: readonly ReadSegment[]): ReadSegment[] {
    const { waiting, prefetch, settled } = this.options;
    const postpone: Postpone = (origin) => mayPass(batch, origin) && this.postpone(origin);
    return segments.filter((reads) => {
      const { ops } = reads;
      reads.confirmed = true;
      if (!ops.run(settled(), waiting.run, prefetch, undefined, postpone)) {
        assert(!ops.hasLeft((_, after) => after > settled()), 'a read waits for a later batch');
        return true;
      }
      waiting.reuse(ops);
      return false;
    });
  }

  /** Runs up to about `countMax` operations and returns their number. */
  private runSome(ops: DeferredOps, countMax: number): number {
    const { waiting, prefetch, settled } = this.options;
    const before = ops.size;
    ops.run(settled(), waiting.run, prefetch, countMax, this.postpone);
    return before - ops.size;
  }

  private readonly postpone: Postpone = (origin) => {
    origin.time!.whenRested(this.options.resume);
    return true;
  };

  private resumeLater(): void {
    if (this.willResume) return;
    this.willResume = true;
    this.options.later(() => {
      this.willResume = false;
      this.options.resume();
    });
  }
}

/**
 * Returns true if the batch may be applied before this origin's postponed reads, because the origin
 * has no write in this batch or a later one.
 */
function mayPass(batch: Batch, origin: Origin): boolean {
  return origin.lastWrite < batch.number;
}
