/** A clock that advances only when a test moves it. */
import type { Clock } from '../../src/ports.js';

export class FakeClock implements Clock {
  wall = 1_700_000_000_000;
  monotonic = 1000;
  /** Time that the monotonic clock did not count, as during a suspend. */
  suspended = 0;
  isBusy = false;
  cpuMs = () => 0;
  private queue: (() => void)[] = [];

  wallMs(): number {
    return this.wall;
  }

  monotonicMs(): number {
    return this.monotonic;
  }

  elapsedMs(): number {
    return this.monotonic + this.suspended;
  }

  /** Advances all clocks. */
  pass(ms: number): void {
    this.wall += ms;
    this.monotonic += ms;
  }

  every(): () => void {
    return () => {};
  }

  after(_delayMs: number, run: () => void): () => void {
    this.queue.push(run);
    return () => {
      this.queue = this.queue.filter((each) => each !== run);
    };
  }

  endOfIteration(run: () => void): void {
    this.queue.push(run);
  }

  promptly(input: () => void): void {
    input();
  }

  nextIteration(run: () => void): void {
    this.queue.push(run);
  }

  /** Runs all scheduled work until nothing is left. */
  turn(): void {
    while (this.queue.length > 0) {
      const due = this.queue;
      this.queue = [];
      for (const run of due) run();
    }
  }
}
