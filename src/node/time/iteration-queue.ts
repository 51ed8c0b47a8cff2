/**
 * Work at the end of an event loop iteration, in stages (IterationStage). Work for other nodes and
 * the disk comes first, so that they are busy while this node applies entries and writes to its
 * clients.
 */
import type { IterationStage } from '../../ports.js';

export class IterationQueue {
  private readonly work: (() => void)[] = [];
  private readonly peers: (() => void)[] = [];
  private readonly apply: (() => void)[] = [];
  private readonly clients: (() => void)[] = [];

  /** True from the first work or prompt input of an iteration until all has run. */
  private begun = false;

  /**
   * Adds work. Returns true for the first one of an iteration. The caller must then schedule run().
   */
  push(run: () => void, stage: IterationStage): boolean {
    this[stage].push(run);
    const isFirst = !this.begun;
    this.begun = true;
    return isFirst;
  }

  /** Runs all work, including work that is added meanwhile, even for an earlier stage. */
  run(): void {
    for (let next = this.take(); next !== undefined; next = this.take()) next();
    this.begun = false;
  }

  /** Calls `input`. If the iteration begins with it, the work that it adds runs right after it. */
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
