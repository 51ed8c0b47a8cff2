/**
 * Timers that may fire a little late, so that many of them fire together. Thousands of polling
 * workers would otherwise wake the node for each timeout, and send the leader many small messages.
 */
import type { Clock } from '../../ports.js';
import { timerMsMax } from '../../server/clients/blocked.js';

/** A timer may be late by this share of its delay, up to `latenessMsMax`. */
const latenessShare = 0.05;
const latenessMsMax = 100;

interface Slot {
  readonly runs: Set<() => void>;
  readonly cancel: () => void;
}

export class SharedTimers {
  /** By the monotonic time at which they fire. */
  private readonly slots = new Map<number, Slot>();

  constructor(private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>) {}

  /** Works like Clock.after(). */
  after(delayMs: number, run: () => void): () => void {
    const { clock, slots } = this;
    const stepMs = Math.floor(Math.min(delayMs * latenessShare, latenessMsMax));
    if (stepMs <= 1 || delayMs + stepMs > timerMsMax) return clock.after(delayMs, run);
    const nowMs = clock.monotonicMs();
    const atMs = Math.ceil((nowMs + delayMs) / stepMs) * stepMs;
    const slot = slots.get(atMs) ?? this.open(atMs, Math.ceil(atMs - nowMs));
    slot.runs.add(run);
    return () => {
      if (!slot.runs.delete(run) || slot.runs.size > 0 || slots.get(atMs) !== slot) return;
      slot.cancel();
      slots.delete(atMs);
    };
  }

  private open(atMs: number, delayMs: number): Slot {
    const runs = new Set<() => void>();
    const cancel = this.clock.after(delayMs, () => {
      this.slots.delete(atMs);
      for (const run of runs) run();
    });
    const slot = { runs, cancel };
    this.slots.set(atMs, slot);
    return slot;
  }
}
