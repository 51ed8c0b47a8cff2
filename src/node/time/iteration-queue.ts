/**
 * Work at the end of an event loop iteration, in stages (IterationStage). Work for other nodes and
 * the disk comes first, so that they are busy while this node applies entries and writes to its
 * clients.
 */
import type { IterationStage } from '../../ports.js';

/** The work of one stage. It keeps its memory, which an array loses when shift() empties it. */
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

  /** True from the first work or prompt input of an iteration until all has run. */
  private begun = false;

  /**
   * Adds work. Returns true for the first one of an iteration. The caller must then schedule run().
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
