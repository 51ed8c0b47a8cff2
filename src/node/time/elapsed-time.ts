/**
 * Measures elapsed time, including time when the machine was suspended. On Linux, the monotonic
 * clock stops during a suspend, but the uptime keeps counting. Reading the uptime is slow, so it is
 * only read after the wall clock jumps, which every suspend causes. Only time that has certainly
 * passed is counted, because a leader must not treat a lease that it granted as expired too early.
 */

export interface TimeSources {
  /** Unix time in ms. */
  readonly wallMs: () => number;
  readonly monotonicMs: () => number;
  /** Time since the machine was booted, rounded down to 10 ms or to whole seconds. */
  readonly uptimeMs: () => number;
}

/** A smaller shift between two clocks is just rounding, or the delay between reading them. */
export const clockJumpMs = 10;

export class ElapsedTime {
  /** The time spent suspended, which the monotonic clock hasn't counted. */
  private missedMs = 0;
  /** The uptime's resolution. It is assumed to be a second until a reading shows otherwise. */
  private uptimeStepMs = 1000;
  /** How far the uptime was ahead of the monotonic clock at the start. */
  private readonly aheadAtStart: number;
  /** How far the wall clock was ahead of the monotonic clock after its last jump. */
  private wallAhead: number;

  constructor(private readonly sources: TimeSources) {
    // Read the monotonic clock first, so that a pause between the readings can't count as a
    // suspend.
    const nowMs = sources.monotonicMs();
    this.aheadAtStart = this.readUptime() - nowMs;
    this.wallAhead = sources.wallMs() - nowMs;
  }

  /** Returns the elapsed time in ms. It never goes back. */
  nowMs(): number {
    const { wallMs, monotonicMs } = this.sources;
    const nowMs = monotonicMs();
    const ahead = wallMs() - nowMs;
    if (Math.abs(ahead - this.wallAhead) > clockJumpMs) {
      this.wallAhead = ahead;
      const gainedMs = this.readUptime() - monotonicMs() - this.aheadAtStart;
      this.missedMs = Math.max(this.missedMs, gainedMs - this.uptimeStepMs);
    }
    return nowMs + this.missedMs;
  }

  private readUptime(): number {
    const ms = this.sources.uptimeMs();
    if (ms % 1000 !== 0) this.uptimeStepMs = 10;
    return ms;
  }
}
