/**
 * Measures how late the event loop runs its timers. It measures only while there are commands,
 * because a 10 ms timer would be a large part of the load of an idle node.
 */

import { createHistogram } from 'node:perf_hooks';
import type { Clock } from '../../ports.js';

const sampleMs = 10;

export class LoopDelay {
  private readonly histogram = createHistogram();
  /** Stops the timer. Null while nothing is measured. */
  private cancel: (() => void) | null = null;
  private sampledAtMs = 0;
  private worstMs = 0;

  constructor(private readonly clock: Pick<Clock, 'every' | 'monotonicMs'>) {}

  watch(on: boolean): void {
    if (on === (this.cancel !== null)) return;
    this.cancel?.();
    this.sampledAtMs = this.clock.monotonicMs();
    this.cancel = on ? this.clock.every(sampleMs, () => this.sample()) : null;
  }

  /** Delays in milliseconds since the last reset. */
  get late(): { readonly p99: number; readonly max: number } {
    const { count, max } = this.histogram;
    if (count === 0) return { p99: 0, max: 0 };
    return { p99: this.histogram.percentile(99) / 1e6, max: max / 1e6 };
  }

  /** Returns the longest delay since the previous call. */
  takeWorstMs(): number {
    const { worstMs } = this;
    this.worstMs = 0;
    return worstMs;
  }

  reset(): void {
    this.histogram.reset();
  }

  private sample(): void {
    const nowMs = this.clock.monotonicMs();
    const lateMs = nowMs - this.sampledAtMs - sampleMs;
    this.sampledAtMs = nowMs;
    this.histogram.record(Math.max(1, Math.round(lateMs * 1e6)));
    if (lateMs > this.worstMs) this.worstMs = lateMs;
  }
}
