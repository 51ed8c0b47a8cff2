/**
 * Measures this node's disk latency, and detects writes that hang. Latency is counted in ticks,
 * which are skipped while the process is busy or paused, so a high load doesn't look like a slow
 * disk. Each period (`nodeLimits.healthPeriodMs`) that has writes yields one sample.
 */
import { tickMs } from '../time/ticker.js';

/** The disk is judged by this many of the most recent samples. */
const samplesMax = 8;
/** A sample is discarded after this many periods. */
const samplePeriodsMax = 120;
const worstPeriods = 3;
/** A working disk writes at least this fast. */
const bytesPerMsMin = 40_000;

interface Sample {
  readonly period: number;
  readonly meanMs: number;
  readonly worstMs: number;
}

export class DiskWatch {
  /** How long writes have been in flight without any of them completing. */
  waitedMs = 0;
  /** The time for measuring latency, which advances by exactly `tickMs` per tick. */
  private nowMs = 0;
  private inFlight = 0;
  private inFlightBytes = 0;
  /** The value of `waitedMs` when the disk last completed other work. */
  private busyMs = 0;
  private period = 0;
  private current = { count: 0, totalMs: 0, worstMs: 0 };
  private samples: readonly Sample[] = [];

  /**
   * A write that is slow because the disk is completing other work, such as snapshot chunks,
   * doesn't count as hung. `busyMsMax` limits how much of a wait is excused by that work and the
   * writes' size together, because unsynced writes may keep succeeding on a hung disk.
   */
  constructor(private readonly busyMsMax: number) {}

  /** The part of `waitedMs` that neither the size of the writes nor other work explains. */
  get hungMs(): number {
    const explainedMs = this.busyMs + Math.floor(this.inFlightBytes / bytesPerMsMin);
    return Math.max(0, this.waitedMs - Math.min(explainedMs, this.busyMsMax));
  }

  /** Call it when an unwatched write completes, such as a snapshot chunk. */
  progressed(): void {
    this.busyMs = this.waitedMs;
  }

  /**
   * `passedMs` is the real time since the last tick. The caller caps it, so that a pause of the
   * whole process doesn't look like a hung write.
   */
  tick(passedMs: number): void {
    this.nowMs += tickMs;
    if (this.inFlight > 0) this.waitedMs += passedMs;
  }

  /** Records the start of a write, and returns the value to pass to end(). */
  begin(bytes = 0): number {
    this.inFlightBytes += bytes;
    this.inFlight++;
    return this.nowMs;
  }

  /**
   * Records a completed write. `isSample` is true for synced log writes. Every node makes those, so
   * only they count toward the latency that is compared between nodes.
   */
  end(begun: number, isSample: boolean, bytes = 0): void {
    this.inFlightBytes -= bytes;
    this.inFlight--;
    const { waitedMs } = this;
    this.waitedMs = 0;
    this.busyMs = 0;
    if (!isSample) return;
    const { current } = this;
    current.count++;
    current.totalMs += this.nowMs - begun;
    current.worstMs = Math.max(current.worstMs, waitedMs);
  }

  /** Watches a write for a hang, without counting it toward the latency samples. */
  during<T>(write: Promise<T>): Promise<T> {
    const begun = this.begin();
    return write.finally(() => this.end(begun, false));
  }

  endPeriod(): void {
    const period = ++this.period;
    const { count, totalMs, worstMs } = this.current;
    const kept = this.samples.filter((sample) => period - sample.period < samplePeriodsMax);
    if (count > 0) kept.push({ period, meanMs: Math.round(totalMs / count), worstMs });
    this.samples = kept.slice(-samplesMax);
    this.current = { count: 0, totalMs: 0, worstMs: 0 };
  }

  /** The median duration of recent writes. */
  get usualMs(): number {
    return this.sortedMs[this.samples.length >> 1] ?? 0;
  }

  /** The sustained latency: the second lowest sample, or 0 until there is a full set of samples. */
  get lastingMs(): number {
    return this.samples.length < samplesMax ? 0 : this.sortedMs[1]!;
  }

  /** The longest wait in the last few periods, including one that is still in progress. */
  get worstMs(): number {
    const recent = this.samples.filter(({ period }) => this.period - period < worstPeriods);
    return Math.max(this.waitedMs, this.current.worstMs, ...recent.map(({ worstMs }) => worstMs));
  }

  private get sortedMs(): readonly number[] {
    return this.samples.map(({ meanMs }) => meanMs).sort((a, b) => a - b);
  }
}
