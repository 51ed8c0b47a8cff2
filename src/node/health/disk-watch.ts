/**
 * Measures how long this node waits for its disk. Its speed is counted in ticks, which are skipped
 * while the process is busy or paused. So a high load does not look like a slow disk.
 */
import { tickMs } from '../time/ticker.js';

/** Number of periods with writes by which the disk is judged. */
const samplesMax = 8;
/** Number of periods after which a sample no longer describes the present. */
const samplePeriodsMax = 120;
/** Number of periods for which the longest write is remembered. */
const worstPeriods = 3;
/** A working disk writes at least this fast. */
const bytesPerMsMin = 40_000;

interface Sample {
  readonly period: number;
  readonly meanMs: number;
  readonly worstMs: number;
}

export class DiskWatch {
  /** The time for which writes have been in flight without the end of any. */
  waitedMs = 0;
  private nowMs = 0;
  private inFlight = 0;
  private inFlightBytes = 0;
  /** The value of `waitedMs` when the disk last completed other work. */
  private busyMs = 0;
  private period = 0;
  private current = { count: 0, totalMs: 0, worstMs: 0 };
  private samples: readonly Sample[] = [];

  /**
   * `busyMsMax` bounds the time that work can explain, because writes that are not synced may
   * continue on a disk that hangs.
   */
  constructor(private readonly busyMsMax: number) {}

  /** The part of `waitedMs` that neither the size of the writes nor other work explains. */
  get hungMs(): number {
    const explainedMs = this.busyMs + Math.floor(this.inFlightBytes / bytesPerMsMin);
    return Math.max(0, this.waitedMs - Math.min(explainedMs, this.busyMsMax));
  }

  /** Call it when a write has ended that is not watched, such as a chunk of a snapshot. */
  progressed(): void {
    this.busyMs = this.waitedMs;
  }

  /** `passedMs` is the real time of this tick, as far as it counts towards a hang. */
  tick(passedMs: number): void {
    this.nowMs += tickMs;
    if (this.inFlight > 0) this.waitedMs += passedMs;
  }

  /** Returns the value to pass to end(). */
  begin(bytes = 0): number {
    this.inFlightBytes += bytes;
    this.inFlight++;
    return this.nowMs;
  }

  /** `isSample` is true for the writes that all nodes make alike, so that they can be compared. */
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

  /** Watches a write that is no sample, because it may hang too. */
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

  /** The duration that writes have had at least, in all recent periods but one. */
  get lastingMs(): number {
    return this.samples.length < samplesMax ? 0 : this.sortedMs[1]!;
  }

  /** The longest write of the last moments, also if it has not ended. */
  get worstMs(): number {
    const recent = this.samples.filter(({ period }) => this.period - period < worstPeriods);
    return Math.max(this.waitedMs, this.current.worstMs, ...recent.map(({ worstMs }) => worstMs));
  }

  private get sortedMs(): readonly number[] {
    return this.samples.map(({ meanMs }) => meanMs).sort((a, b) => a - b);
  }
}
