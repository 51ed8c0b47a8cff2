/**
 * The clock of one node. It runs slightly fast or slow, and its wall clock may be wrong and may
 * jump. An event of the node counts as an event loop iteration. What it schedules for the end of
 * the iteration runs shortly after, so that several messages may share an iteration, as with real
 * sockets. As in SystemClock, the work of timers runs at the end of an iteration: after a pause, a
 * node first handles the requests and messages that arrived meanwhile, and then its next tick.
 */
import { IterationQueue } from '../../../src/node/time/iteration-queue.js';
import type { Clock, IterationStage } from '../../../src/ports.js';

/**
 * What the clock needs of its node: to run work that is dropped when the process ends and waits
 * during a pause.
 */
export interface IterationHost {
  readonly now: number;
  /** Milliseconds of the node per millisecond of the simulation. */
  readonly rate: number;
  wallOffsetMs: number;
  /** The time in ms for which the monotonic clock was suspended. */
  suspendedMs: number;
  /** The part of it that no other clock of the machine has counted either. */
  lostMs: number;
  /** The time in ms for which work has kept the process busy. */
  readonly workedMs: number;
  after(delayMs: number, run: () => void): void;
  /** Called after work that may have settled a promise. */
  settled(): void;
  /** Returns the time in ms until the end of the iteration. */
  iterationMs(): number;
}

/** Unix ms at the start of a simulation. */
export const epochMs = 1_700_000_000_000;

export class SimClock implements Clock {
  private readonly queue = new IterationQueue();

  constructor(
    private readonly host: IterationHost,
    /** The process. What is left of its code after its end schedules nothing in the next one. */
    private readonly life: { readonly alive: boolean },
  ) {}

  wallMs(): number {
    return Math.floor(epochMs + this.host.now * this.host.rate + this.host.wallOffsetMs);
  }

  monotonicMs(): number {
    return this.host.now * this.host.rate - this.host.suspendedMs;
  }

  elapsedMs(): number {
    return this.host.now * this.host.rate - this.host.lostMs;
  }

  every(periodMs: number, run: () => void): () => void {
    let ended = false;
    const period = periodMs / this.host.rate;
    let due = this.host.now + period;
    const fire = () => {
      if (ended) return;
      this.endOfIteration(() => {
        if (!ended) run();
        this.host.settled();
      });
      // Several periods that end during a pause count as one.
      due = Math.max(due + period, this.host.now + period / 2);
      this.schedule(due - this.host.now, fire);
    };
    this.schedule(period, fire);
    return () => {
      ended = true;
    };
  }

  after(delayMs: number, run: () => void): () => void {
    let ended = false;
    this.schedule(delayMs / this.host.rate, () => {
      if (ended) return;
      this.endOfIteration(() => {
        if (!ended) run();
        this.host.settled();
      });
    });
    return () => {
      ended = true;
    };
  }

  cpuMs(): number {
    return this.host.workedMs;
  }

  /** Every other second, so that each simulation contains both. */
  get isBusy(): boolean {
    return Math.floor(this.host.now / 1000) % 2 === 1;
  }

  endOfIteration(run: () => void, stage: IterationStage = 'work'): void {
    if (!this.queue.push(run, stage)) return;
    this.schedule(this.host.iterationMs(), () => {
      this.queue.run();
      this.host.settled();
    });
  }

  promptly(input: () => void): void {
    this.queue.promptly(input);
    this.host.settled();
  }

  nextIteration(run: () => void): void {
    this.schedule(this.host.iterationMs(), () => {
      run();
      this.host.settled();
    });
  }

  private schedule(delayMs: number, run: () => void): void {
    if (this.life.alive) this.host.after(delayMs, run);
  }
}
