/**
 * Measures elapsed time including suspends. Linux stops the monotonic clock while a machine is
 * suspended, but not the time since boot. Reading that is slow. A suspend also makes the wall clock
 * jump, so the time since boot is read only after such a jump. Only time that has certainly passed
 * is counted, because a leader must not end a lease early that it has granted.
 */

export interface TimeSources {
  /** Unix time in ms. */
  readonly wallMs: () => number;
  readonly monotonicMs: () => number;
  /** Time since the machine was booted, rounded down to 10 ms or to whole seconds. */
  readonly uptimeMs: () => number;
}

/** Smaller changes between two clocks come from rounding, or from the time that reading takes. */
export const clockJumpMs = 10;

export class ElapsedTime {
  private missedMs = 0;
  /** The resolution of the uptime. It counts as coarse until a value has shown otherwise. */
  private uptimeStepMs = 1000;
  private readonly aheadAtStart: number;
  private wallAhead: number;

  constructor(private readonly sources: TimeSources) {
    // In this order, a pause between two readings never counts as a suspend.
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
