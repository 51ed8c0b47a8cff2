/**
 * Drives a node's ticks without keeping an idle machine busy. There is a tick every 10 ms while
 * anything needs one. Otherwise the process sleeps until the next tick that has work to do, because
 * wakeups account for an idle node's CPU time. Before it handles any other event, it runs the ticks
 * that it slept through, so election timers and other tick counters behave as if it had never
 * slept.
 */
import type { Clock } from '../../ports.js';

/** Runs any ticks that an idle node has skipped while it slept. */
export type RunSkippedTicks = () => void;

export const tickMs = 10;

export interface TickerOptions {
  readonly clock: Clock;
  readonly tick: () => void;
  /**
   * Returns the number of ticks until one has real work to do, rather than just advancing counters,
   * assuming that nothing else happens first.
   */
  readonly nextWork: () => number;
  /**
   * Called with the number of ticks that were missed because the process was paused or busy. Those
   * ticks are never run.
   */
  readonly paused: (ticks: number) => void;
}

/** The longest sleep. There is a limit because ticks also poll for changes that raise no event. */
export const sleepTicksMax = 25;

export class Ticker {
  private isOn = false;
  /** The monotonic time up to which ticks have been run. */
  private doneMs = 0;
  /** Number of ticks between `doneMs` and the timer. */
  private planned = 1;
  private cancel: () => void = () => {};
  private willCheck = false;
  private isTicking = false;

  constructor(private readonly options: TickerOptions) {}

  start(): void {
    this.isOn = true;
    this.doneMs = this.options.clock.monotonicMs();
    this.plan(1);
  }

  stop(): void {
    this.isOn = false;
    this.cancel();
  }

  /**
   * Implements RunSkippedTicks. Call it before handling an event that depends on ticks or gives
   * them work.
   */
  wake(): void {
    if (this.planned === 1 || this.willCheck || this.isTicking || !this.isOn) return;
    this.willCheck = true;
    // Stop short of the planned tick. It may have real work, so it runs after pending input is
    // read.
    const due = Math.min(this.passed, this.planned - 1);
    this.runTicks(due);
    this.planned -= due;
    this.options.clock.endOfIteration(() => this.check(), 'clients');
  }

  /** Reschedules the timer if this iteration's events need an earlier tick. */
  private check(): void {
    this.willCheck = false;
    if (this.planned === 1 || !this.isOn) return;
    const wanted = this.nextWork();
    if (wanted >= this.planned) return;
    this.cancel();
    this.plan(wanted);
  }

  private plan(ticks: number): void {
    const { clock } = this.options;
    this.planned = ticks;
    const leftMs = this.doneMs + ticks * tickMs - clock.monotonicMs();
    this.cancel = clock.after(Math.max(0, leftMs), () => this.timerFired());
  }

  private timerFired(): void {
    if (!this.isOn) return;
    const { passed, planned } = this;
    if (passed > planned + 1) this.resumeAfterPause(passed - planned);
    else this.runTicks(Math.max(1, Math.min(passed, planned)));
    if (this.isOn) this.plan(this.nextWork());
  }

  /**
   * Reports the pause after the first tick. After more of them, a message that has just been read
   * would seem to be older than the pause.
   */
  private resumeAfterPause(missedTicks: number): void {
    const laterTicks = this.planned - 1;
    // With one tick planned, wake() doesn't run any.
    this.planned = 1;
    this.runTicks(1);
    this.options.paused(missedTicks);
    this.runTicks(laterTicks);
    this.doneMs = this.options.clock.monotonicMs();
  }

  private runTicks(ticks: number): void {
    this.isTicking = true;
    for (let made = 0; made < ticks && this.isOn; made++) {
      this.doneMs += tickMs;
      this.options.tick();
    }
    this.isTicking = false;
  }

  /** The number of whole ticks that have elapsed since `doneMs`. */
  private get passed(): number {
    const { clock } = this.options;
    return Math.floor((clock.monotonicMs() - this.doneMs) / tickMs);
  }

  private nextWork(): number {
    return Math.min(sleepTicksMax, Math.max(1, this.options.nextWork()));
  }
}
