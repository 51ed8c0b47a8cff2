/**
 * Orders the work that is deferred to the end of an event loop iteration, in stages
 * (IterationStage). Work for the disk and other nodes comes first, so that they can proceed while
 * this node applies entries and writes to its clients.
 */
import type { IterationStage } from '../../ports.js';

/** One stage's FIFO queue. It reuses its storage, which an array frees when shift() empties it. */
class Stage {
  private readonly runs: ((() => void) | undefined)[] = [];
  private first = 0;
  private end = 0;

  push(run: () => void): void {
    this.runs[this.end++] = run;
  }

  shift(): (() => void) | undefined {
    if (this.end === 0) return undefined;
    const run = this.runs[this.first];
    this.runs[this.first++] = undefined;
    if (this.first === this.end) this.first = this.end = 0;
    return run;
  }
}

export class IterationQueue {
  private readonly work = new Stage();
  private readonly peers = new Stage();
  private readonly apply = new Stage();
  private readonly clients = new Stage();

  /** True from an iteration's first push() or promptly() until all its work has run. */
  private begun = false;

  /**
   * Queues work. Returns true if it is the iteration's first, and the caller must schedule run().
   */
  push(run: () => void, stage: IterationStage): boolean {
    if (stage === 'work') this.work.push(run);
    else if (stage === 'peers') this.peers.push(run);
    else if (stage === 'apply') this.apply.push(run);
    else this.clients.push(run);
    const isFirst = !this.begun;
    this.begun = true;
    return isFirst;
  }

  /** Runs all work, including work that is added meanwhile, even for an earlier stage. */
  run(): void {
    for (let next = this.take(); next !== undefined; next = this.take()) next();
    this.begun = false;
  }

  promptly(input: () => void): void {
    if (this.begun) return input();
    this.begun = true;
    try {
      input();
    } finally {
      this.run();
    }
  }

  private take(): (() => void) | undefined {
    return this.work.shift() ?? this.peers.shift() ?? this.apply.shift() ?? this.clients.shift();
  }
}
