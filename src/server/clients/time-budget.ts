/**
 * Limits how long one client's commands keep the node busy. A client that has used up its turn
 * rests while others are served. It also can't queue more slow commands than would run in a few
 * turns, because commands that share a log entry can't be interrupted.
 *
 * The times come from the UsageMeter, so the budget never reads the clock for a command.
 */
import type { Clock } from '../../ports.js';
import { serverLimits } from '../limits.js';

/**
 * A rest normally lasts one event loop iteration. But another client's write needs several
 * iterations to commit, and this client could run a slow command in each of them. So after a turn
 * of at least `longTurnMs`, it rests for `pauseShare` of that time, up to `pauseMsMax`.
 */
const longTurnMs = 20;
const pauseShare = 0.2;
const pauseMsMax = 50;
/**
 * `expectedMs` rises immediately to the time of a slower command. After a faster one, it only drops
 * by this fraction of the difference.
 */
const fasterWeight = 0.5;

export class TimeBudget {
  /** True while the client has used up its turn, and may not run new commands. */
  isResting = false;
  /** True if the client must get some replies before it may send more commands. */
  isBooked = false;
  private spentMs = 0;
  /** The number of unanswered commands that may be slow. */
  private booked = 0;
  /** How long such a command is expected to take, or null until the client has run one. */
  private expectedMs: number | null = null;
  private afterRest: (() => void) | null = null;

  constructor(
    private readonly clock: Pick<Clock, 'after' | 'nextIteration'>,
    private readonly client: { scheduleFlush(): void },
  ) {}

  /** Records a pending command that may be slow. `usualMs` is its time for other clients. */
  book(usualMs: number): void {
    this.booked++;
    this.isBooked =
      this.booked * (this.expectedMs ?? usualMs) >= serverLimits.connectionPendingMsMax;
  }

  /** Records that such a command has run. */
  settle(ms: number): void {
    const expectedMs = this.expectedMs ?? ms;
    this.expectedMs = Math.max(ms, expectedMs + (ms - expectedMs) * fasterWeight);
    if (this.booked > 0) this.booked--;
    this.isBooked = this.booked * this.expectedMs >= serverLimits.connectionPendingMsMax;
  }

  /** Call this when nothing is pending. Commands that failed early never reach settle(). */
  clearBookings(): void {
    this.booked = 0;
    this.isBooked = false;
  }

  /**
   * Adds a command's running time to the current turn, and starts a rest if the turn is used up.
   */
  spend(ms: number): void {
    this.spentMs += ms;
    if (this.isResting || this.spentMs < serverLimits.turnMsMax) return;
    this.isResting = true;
    if (this.spentMs < longTurnMs) this.clock.nextIteration(() => this.wake());
    else this.clock.after(Math.min(this.spentMs * pauseShare, pauseMsMax), () => this.wake());
  }

  whenRested(run: () => void): void {
    this.afterRest = run;
  }

  private wake(): void {
    const { afterRest } = this;
    this.afterRest = null;
    this.isResting = false;
    this.spentMs = 0;
    afterRest?.();
    this.client.scheduleFlush();
  }
}
