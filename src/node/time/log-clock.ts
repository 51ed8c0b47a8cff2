/**
 * The clock that leaders use to timestamp log entries. It advances from the last fresh timestamp
 * that this node has seen, so neither a leader change nor a jump in the wall clock affects TTLs. It
 * slews toward the wall clock by at most 1% of the elapsed time. ClockStarter gives it its initial
 * value.
 */
import type { Clock } from '../../ports.js';

const slewMax = 0.01;
/**
 * The slowest that a leader's log clock can run, as measured by another node: 1% for slewing, and
 * 1% for the difference between the machines' clock rates.
 */
const slowest = 1 - 2 * slewMax;

export class LogClock {
  /** This clock showed `value` when Clock.elapsedMs() was `atMs`. */
  private value = 0;
  private atMs = 0;
  private live = false;
  /** The log time was at least `value` when Clock.elapsedMs() was `atMs`. */
  private lowerBound: { readonly value: number; readonly atMs: number } | null = null;
  /** True if the newest timestamp was delayed by its commit and does not show the current time. */
  private isLate = false;

  /**
   * `wall` returns the log time according to the wall clocks, in Unix ms, or null if it is unknown.
   * This clock doesn't slew toward a difference above `slewMaxMs`. For such a difference, the
   * leader logs a new offset between the log time and the wall clock instead (WallCorrection).
   */
  constructor(
    private readonly clock: Pick<Clock, 'elapsedMs'>,
    private readonly wall: (elapsedMs: number) => number | null,
    private readonly slewMaxMs = Number.POSITIVE_INFINITY,
  ) {}

  /**
   * False until this process has learned the log time. It doesn't stamp any entries before then.
   */
  get isRunning(): boolean {
    return this.live;
  }

  /** Starts the clock on a node that has become the leader. */
  start(logMs: number): void {
    this.set(logMs, this.clock.elapsedMs());
  }

  /**
   * Handles a timestamp of any age: from this node's disk, from an entry that it missed, or from an
   * earlier leader. It is a lower bound, not the current time.
   *
   * `cameMs`, here and below, is the value of Clock.elapsedMs() when the entry arrived at this
   * node. The log's time had reached its timestamp then.
   */
  replayed(stampMs: number, cameMs = this.clock.elapsedMs()): void {
    if (!this.live) this.value = Math.max(this.value, stampMs);
    else if (stampMs + (this.clock.elapsedMs() - cameMs) > this.now())
      this.catchUpTo(stampMs, cameMs);
  }

  /**
   * Handles a timestamp from another leader. It may have been made some time ago, if the entry
   * waited for its commit or this node was paused. The time since then is added.
   */
  observed(stampMs: number, cameMs = this.clock.elapsedMs()): void {
    const nowMs = this.clock.elapsedMs();
    const bound = this.lowerBoundAfter(stampMs, cameMs, nowMs);
    // Don't set the clock back for a delayed timestamp. `bound` assumes that the leader's clock has
    // run as slowly as possible since the last fresh timestamp, so it is probably below the real
    // log time, and this clock is the better estimate.
    if (this.isLate && this.advanceTo(nowMs) >= bound) return;
    this.set(bound, nowMs);
  }

  /**
   * Handles the leader's answer to a clock request that was sent `delayMsMax` ago. Unlike a
   * timestamp, it also gives an upper bound. So only an answer can reveal that the log time has
   * fallen behind, as it does when virtual machines are frozen along with their clocks.
   */
  answered(logMs: number, delayMsMax: number): void {
    // The answer is rounded down to whole milliseconds.
    const latestMs = logMs + 1 + delayMsMax / slowest;
    if (this.lowerBoundAt(this.clock.elapsedMs()) > latestMs) this.lowerBound = null;
    this.observed(logMs);
  }

  /**
   * Moves the clock forward to a timestamp if it is behind, and never sets it back. A leader needs
   * this because its predecessor's clock may have been ahead, and the log's time would otherwise
   * stand still until this clock had caught up.
   */
  catchUpTo(stampMs: number, cameMs = this.clock.elapsedMs()): void {
    const nowMs = this.clock.elapsedMs();
    const bound = this.lowerBoundAfter(stampMs, cameMs, nowMs);
    this.advanceTo(nowMs);
    if (bound > this.value) this.set(bound, nowMs);
  }

  /**
   * Returns the log time in whole Unix ms. Only start() or the leader's time can set it back.
   */
  now(): number {
    return this.advanceTo(this.clock.elapsedMs());
  }

  private advanceTo(now: number): number {
    // Until the clock has started, return an estimate. Expiry never depends on it.
    if (!this.live) return Math.floor(Math.max(this.value, this.wall(now) ?? 0));
    const elapsed = Math.max(0, now - this.atMs);
    const free = this.value + elapsed;
    const offset = (this.wall(now) ?? free) - free;
    const bound = Math.abs(offset) > this.slewMaxMs ? 0 : elapsed * slewMax;
    this.value = free + Math.max(-bound, Math.min(bound, offset));
    this.atMs = now;
    return Math.floor(this.value);
  }

  /** Updates the lower bound of the log time with a timestamp, and returns the bound at `atMs`. */
  private lowerBoundAfter(madeMs: number, cameMs: number, atMs: number): number {
    const stampMs = madeMs + (atMs - cameMs) * slowest;
    const before = this.lowerBoundAt(atMs);
    this.isLate = stampMs < before;
    const value = Math.max(before, stampMs);
    this.lowerBound = { value, atMs };
    return value;
  }

  private lowerBoundAt(atMs: number): number {
    const { lowerBound } = this;
    return lowerBound === null ? 0 : lowerBound.value + (atMs - lowerBound.atMs) * slowest;
  }

  private set(value: number, atMs: number): void {
    this.value = value;
    this.atMs = atMs;
    this.live = true;
  }
}
