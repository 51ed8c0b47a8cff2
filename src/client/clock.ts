/**
 * The clock that ages locks, cached values and replicas. The monotonic clock stops while a machine
 * is suspended, and a jump in the wall clock may be the only sign of that. So every jump counts as
 * elapsed time: a lock or a value may expire early, but never late.
 */

/** Smaller changes between the two clocks come from rounding. */
const jumpMsMin = 10;

/** How far the wall clock is ahead of the monotonic clock. Null before the first reading. */
let wallAheadMs: number | null = null;
/** The total size of the wall clock's jumps so far, in either direction. */
let jumpedMs = 0;

/** Even the monotonic clock goes back when a test installs or removes fake timers. */
class ForwardOnly {
  private lastMs = Number.NEGATIVE_INFINITY;
  private offsetMs = 0;

  adjust(ms: number): number {
    const adjustedMs = ms + this.offsetMs;
    if (adjustedMs < this.lastMs) this.offsetMs = this.lastMs - ms;
    else this.lastMs = adjustedMs;
    return this.lastMs;
  }
}

const monotonicTime = new ForwardOnly();
const elapsedTime = new ForwardOnly();

/** Returns a time in ms for timeouts. It never goes back, and ignores the wall clock. */
export function monotonicMs(): number {
  return monotonicTime.adjust(performance.now());
}

/**
 * Returns a time in ms that includes suspends and never goes back. Hot paths pass a cached
 * `performance` object.
 */
export function elapsedMs(monotonic: { now(): number } = performance): number {
  return elapsedTime.adjust(readWithJumps(monotonic));
}

function readWithJumps(monotonic: { now(): number }): number {
  const beforeMs = monotonic.now();
  const aheadMs = Date.now() - beforeMs;
  if (wallAheadMs !== null && Math.abs(aheadMs - wallAheadMs) <= jumpMsMin) {
    return beforeMs + jumpedMs;
  }
  // The process may have been preempted between the two readings, which mustn't count as a jump.
  const afterMs = monotonic.now();
  const leastAheadMs = aheadMs - (afterMs - beforeMs);
  wallAheadMs ??= leastAheadMs;
  const nearestMs = Math.min(Math.max(wallAheadMs, leastAheadMs), aheadMs);
  jumpedMs += Math.abs(nearestMs - wallAheadMs);
  wallAheadMs = nearestMs;
  return afterMs + jumpedMs;
}

/**
 * Returns a function that reports the time in ms since this call. It includes a suspend, but unlike
 * `elapsedMs()`, it ignores a wall clock that is set back.
 */
export function startStopwatch(): () => number {
  const [fromMs, fromWallMs] = [monotonicMs(), Date.now()];
  return () => Math.max(monotonicMs() - fromMs, Date.now() - fromWallMs);
}
