/**
 * The time that leaders write into the log. It advances from the last current timestamp that this
 * node has seen, so neither a change of leader nor a jump of the wall clock changes the TTL of
 * keys. It approaches the wall clock by at most 1 % of the elapsed time. ClockStarter gives it
 * its first value.
 */
import type { Clock } from '../../ports.js';

const slewMax = 0.01;
/**
 * Lower bound of the speed of any leader's log clock as seen by another node, if the clock rates
 * differ by at most 1 %.
 */
const slowest = 1 - 2 * slewMax;

/**
 * Timestamps that lag for longer than this are not delayed by a commit. Then the log's time itself
 * lags, because most machines were halted with all their clocks, as can happen to virtual ones.
 */
const lateMsMax = 20_000;

export class LogClock {
  private value = 0;
  private atMs = 0;
  private live = false;
  /** Lower bound of the log's time at a certain elapsed time. */
  private lowerBound: { readonly value: number; readonly atMs: number } | null = null;
  /** Elapsed time since which all timestamps were below that lower bound, or NaN. */
  private behindSinceMs = Number.NaN;
  /** True if the newest timestamp was delayed by its commit and does not show the current time. */
  private isLate = false;

  /**
   * `wall` returns the log's time according to the wall clocks, in Unix ms, or null if it is not
   * known. This clock ignores differences above `slewMaxMs`, which WallCorrection handles.
   */
  constructor(
    private readonly clock: Pick<Clock, 'elapsedMs'>,
    private readonly wall: (elapsedMs: number) => number | null,
    private readonly slewMaxMs: () => number = () => Number.POSITIVE_INFINITY,
  ) {}

  /** False until this process has learned the time of the log. It logs no timestamp before. */
  get isRunning(): boolean {
    return this.live;
  }

  /** Starts the clock of a leader. */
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
    else if (stampMs + (this.clock.elapsedMs() - cameMs) > this.now()) this.led(stampMs, cameMs);
  }

  /**
   * Handles a timestamp from another leader. It may have been made some time ago, if the entry
   * waited for its commit or this node was paused. The time since then is added.
   */
  observed(stampMs: number, cameMs = this.clock.elapsedMs()): void {
    const nowMs = this.clock.elapsedMs();
    const bound = this.lowerBoundAfter(stampMs, cameMs, nowMs);
    // A delayed timestamp does not set the clock back, which would lose the possible difference of
    // clock rates since the last current timestamp.
    if (this.isLate && this.advanceTo(nowMs) >= bound) return;
    this.set(bound, nowMs);
  }

  /**
   * Handles a timestamp that was applied while this node is the leader. The previous leader's clock
   * may have been ahead, and the log's time would not advance until this clock has caught up.
   */
  led(stampMs: number, cameMs = this.clock.elapsedMs()): void {
    const nowMs = this.clock.elapsedMs();
    const bound = this.lowerBoundAfter(stampMs, cameMs, nowMs);
    this.advanceTo(nowMs);
    if (bound > this.value) this.set(bound, nowMs);
  }

  /**
   * Returns the log's time as whole Unix ms. It never goes back between two observed timestamps.
   */
  now(): number {
    return this.advanceTo(this.clock.elapsedMs());
  }

  private advanceTo(now: number): number {
    // Until the clock runs, reads get an estimate on which no expiry depends.
    if (!this.live) return Math.floor(Math.max(this.value, this.wall(now) ?? 0));
    const elapsed = Math.max(0, now - this.atMs);
    const free = this.value + elapsed;
    const offset = (this.wall(now) ?? free) - free;
    const bound = Math.abs(offset) > this.slewMaxMs() ? 0 : elapsed * slewMax;
    this.value = free + Math.max(-bound, Math.min(bound, offset));
    this.atMs = now;
    return Math.floor(this.value);
  }

  /** Returns the lower bound of the log's time after this timestamp was applied. */
  private lowerBoundAfter(madeMs: number, cameMs: number, atMs: number): number {
    const stampMs = madeMs + (atMs - cameMs) * slowest;
    const { lowerBound } = this;
    const before = lowerBound === null ? 0 : lowerBound.value + (atMs - lowerBound.atMs) * slowest;
    if (stampMs >= before) this.behindSinceMs = Number.NaN;
    else if (Number.isNaN(this.behindSinceMs)) this.behindSinceMs = atMs;
    this.isLate = atMs - this.behindSinceMs <= lateMsMax;
    const value = this.isLate ? before : stampMs;
    this.lowerBound = { value, atMs };
    return value;
  }

  private set(value: number, atMs: number): void {
    this.value = value;
    this.atMs = atMs;
    this.live = true;
  }
}
