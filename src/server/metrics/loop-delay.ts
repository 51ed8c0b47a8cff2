/**
 * Measures how late the event loop runs its timers. It measures only while there are commands,
 * because a 10 ms timer would be a large part of the load of an idle node.
 */

import type { Clock } from '../../ports.js';

const sampleMs = 10;
/** The length of the sliding window. */
const windowSeconds = 20;
/** The loop is "often late" if `longSecondsMin` seconds in the window had a delay over `longMs`. */
const longMs = 250;
const longSecondsMin = 5;

interface Second {
  readonly number: number;
  readonly delaysMs: number[];
  hasLongDelay: boolean;
}

export class LoopDelay {
  private seconds: Second[] = [];
  private maxMs = 0;
  /** Stops the timer. Null while nothing is measured. */
  private cancel: (() => void) | null = null;
  private sampledAtMs = 0;
  private worstMs = 0;
  /** Sorting is too slow for every INFO, so the result is kept for a second, or until it rises. */
  private percentile: { readonly second: number; readonly ms: number } | null = null;

  constructor(private readonly clock: Pick<Clock, 'every' | 'monotonicMs'>) {}

  /** Starts or stops measuring. */
  watch(on: boolean): void {
    if (on === (this.cancel !== null)) return;
    this.cancel?.();
    this.sampledAtMs = this.clock.monotonicMs();
    this.cancel = on ? this.clock.every(sampleMs, () => this.sample()) : null;
  }

  stop(): void {
    this.watch(false);
  }

  /** Delays in ms: the 99th percentile within the window, and the maximum since the last reset. */
  get late(): { readonly p99: number; readonly max: number } {
    const second = Math.floor(this.clock.monotonicMs() / 1000);
    if (this.percentile?.second !== second) {
      const sorted = Float64Array.from(this.recent.flatMap(({ delaysMs }) => delaysMs)).sort();
      this.percentile = { second, ms: sorted[Math.ceil(0.99 * sorted.length) - 1] ?? 0 };
    }
    return { p99: this.percentile.ms, max: this.maxMs };
  }

  get isOftenLate(): boolean {
    return this.recent.filter(({ hasLongDelay }) => hasLongDelay).length >= longSecondsMin;
  }

  private get recent(): readonly Second[] {
    const first = this.clock.monotonicMs() / 1000 - windowSeconds;
    return this.seconds.filter(({ number }) => number >= first);
  }

  /** Returns the longest delay since the previous call. */
  takeWorstMs(): number {
    const { worstMs } = this;
    this.worstMs = 0;
    return worstMs;
  }

  reset(): void {
    this.seconds = [];
    this.maxMs = 0;
    this.percentile = null;
  }

  private sample(): void {
    const nowMs = this.clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.sampledAtMs - sampleMs);
    this.sampledAtMs = nowMs;
    const number = Math.floor(nowMs / 1000);
    if (this.seconds.at(-1)?.number !== number) {
      this.seconds = [...this.recent, { number, delaysMs: [], hasLongDelay: false }];
    }
    const second = this.seconds.at(-1)!;
    second.delaysMs.push(lateMs);
    second.hasLongDelay ||= lateMs > longMs;
    if (lateMs > (this.percentile?.ms ?? 0)) this.percentile = null;
    if (lateMs > this.maxMs) this.maxMs = lateMs;
    if (lateMs > this.worstMs) this.worstMs = lateMs;
  }
}
