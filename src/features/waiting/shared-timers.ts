/**
 * Timers that may fire a little late, so that many of them fire together. Thousands of polling
 * workers would otherwise wake the node for each timeout, and send the leader many small messages.
 */
import type { Clock } from '../../ports.js';
import { timerMsMax } from '../../server/clients/blocked.js';

/** A timer may be late by this share of its delay, up to `latenessMsMax`. */
const latenessShare = 0.05;
const latenessMsMax = 100;

interface SharedTimer {
  readonly runs: Set<() => void>;
  readonly cancel: () => void;
}

export class SharedTimers {
  /** By the monotonic time at which they fire. */
  private readonly timers = new Map<number, SharedTimer>();

  constructor(private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>) {}

  /** Works like Clock.after(). */
  after(delayMs: number, run: () => void): () => void {
    const { clock, timers } = this;
    const stepMs = Math.floor(Math.min(delayMs * latenessShare, latenessMsMax));
    if (stepMs <= 1 || delayMs + stepMs > timerMsMax) return clock.after(delayMs, run);
    const nowMs = clock.monotonicMs();
    const atMs = Math.ceil((nowMs + delayMs) / stepMs) * stepMs;
    const timer = timers.get(atMs) ?? this.open(atMs, Math.ceil(atMs - nowMs));
    timer.runs.add(run);
    return () => {
      if (!timer.runs.delete(run) || timer.runs.size > 0 || timers.get(atMs) !== timer) return;
      timer.cancel();
      timers.delete(atMs);
    };
  }

  private open(atMs: number, delayMs: number): SharedTimer {
    const runs = new Set<() => void>();
    const cancel = this.clock.after(delayMs, () => {
      this.timers.delete(atMs);
      for (const run of runs) run();
    });
    const timer = { runs, cancel };
    this.timers.set(atMs, timer);
    return timer;
  }
}
