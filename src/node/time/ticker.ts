/**
 * The ticks of a node. There is one every 10 ms while anything needs it. Otherwise the process
 * sleeps until the next tick that has work to do, because waking up is what costs an idle node CPU
 * time. Before any other event is handled, the missed ticks are made up for. So election timers
 * and everything else that counts ticks work as if there were no sleep.
 */
import type { Clock } from '../../ports.js';

/** Length of a tick. */
export const tickMs = 10;

export interface TickerOptions {
  readonly clock: Clock;
  readonly tick: () => void;
  /**
   * Returns the number of ticks until the next one that has more to do than count, if nothing else
   * happens.
   */
  readonly nextWork: () => number;
  /**
   * Called with the number of ticks in which the process was paused or busy. They are not made up
   * for.
   */
  readonly paused: (ticks: number) => void;
}

/** Maximum sleep, because ticks also check for changes that cause no event. */
export const sleepTicksMax = 25;

export class Ticker {
  private isOn = false;
  /** Monotonic time up to which ticks were made. */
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
   * Makes up for missed ticks. Call it before an event that depends on ticks or gives them work.
   */
  wake(): void {
    if (this.planned === 1 || this.willCheck || this.isTicking || !this.isOn) return;
    this.willCheck = true;
    // The planned tick may have work to do. It follows when all input that has arrived was read.
    const due = Math.min(this.passed, this.planned - 1);
    this.makeTicks(due);
    this.planned -= due;
    this.options.clock.endOfIteration(() => this.check(), 'clients');
  }

  /** Plans an earlier tick if the events of this iteration need one. */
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
    this.makeTicks(Math.max(1, Math.min(passed, planned)));
    // Ticks in which the process was paused are skipped.
    if (passed > planned + 1) {
      this.doneMs = this.options.clock.monotonicMs();
      this.options.paused(passed - planned);
    }
    if (this.isOn) this.plan(this.nextWork());
  }

  private makeTicks(ticks: number): void {
    this.isTicking = true;
    for (let made = 0; made < ticks && this.isOn; made++) {
      this.doneMs += tickMs;
      this.options.tick();
    }
    this.isTicking = false;
  }

  private get passed(): number {
    const { clock } = this.options;
    return Math.floor((clock.monotonicMs() - this.doneMs) / tickMs);
  }

  private nextWork(): number {
    return Math.min(sleepTicksMax, Math.max(1, this.options.nextWork()));
  }
}
