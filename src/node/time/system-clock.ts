/**
 * The real implementation of Clock. A timer only queues its callback, which runs at the end of the
 * event loop iteration, after the sockets have been read. Node.js may run timers first after a
 * pause, and a follower would then start an election even though its leader's heartbeats had
 * already arrived.
 */
import { uptime } from 'node:os';
import type { Clock, IterationStage } from '../../ports.js';
import { ElapsedTime } from './elapsed-time.js';
import { IterationQueue } from './iteration-queue.js';
import { CpuLoad } from './processor-load.js';

export class SystemClock implements Clock {
  private readonly queue = new IterationQueue();
  private readonly runIteration = () => this.queue.run();

  private readonly load = new CpuLoad({
    monotonicMs: () => this.monotonicMs(),
    activeMs: () => performance.eventLoopUtilization().active,
  });

  private readonly elapsed = new ElapsedTime({
    wallMs: () => this.wallMs(),
    monotonicMs: () => this.monotonicMs(),
    // On macOS the monotonic clock counts sleep, and the uptime drifts with the wall clock.
    uptimeMs: () => (process.platform === 'darwin' ? this.monotonicMs() : uptime() * 1000),
  });

  wallMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return performance.now();
  }

  elapsedMs(): number {
    return this.elapsed.nowMs();
  }

  every(periodMs: number, run: () => void): () => void {
    let asked = false;
    const atEnd = () => {
      if (!asked) return;
      asked = false;
      run();
    };
    const timer = setInterval(() => {
      // Several periods that elapsed during a pause count as one.
      if (asked) return;
      asked = true;
      this.endOfIteration(atEnd);
    }, periodMs);
    return () => {
      asked = false;
      clearInterval(timer);
    };
  }

  after(delayMs: number, run: () => void): () => void {
    const dueMs = this.monotonicMs() + delayMs;
    let isCancelled = false;
    const timer = setTimeout(() => {
      this.load.timerFired(dueMs);
      this.endOfIteration(() => {
        if (!isCancelled) run();
      });
    }, delayMs);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }

  cpuMs(): number {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }

  get isBusy(): boolean {
    return this.load.isHigh;
  }

  endOfIteration(run: () => void, stage: IterationStage = 'work'): void {
    if (this.queue.push(run, stage)) setImmediate(this.runIteration);
  }

  /**
   * Running the work immediately skips a trip through the event loop, which is about a tenth of a
   * lone read or write's time.
   */
  promptly(input: () => void): void {
    this.queue.promptly(input);
  }

  nextIteration(run: () => void): void {
    setImmediate(run);
  }
}
