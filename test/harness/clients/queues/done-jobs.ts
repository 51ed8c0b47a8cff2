/** The jobs that workers have run, from the file to which they append their names. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Some libraries look only every minute for jobs whose worker has lost its connection. */
const patienceMs = 180_000;
export const pollMs = 100;

export class DoneJobs {
  private readonly file: string;
  private runs = new Map<string, number>();

  constructor(dir: string) {
    this.file = path.join(dir, 'done');
  }

  /** Number of different jobs. */
  get size(): number {
    return this.runs.size;
  }

  runsOf(job: string): number {
    return this.runs.get(job) ?? 0;
  }

  /** Resolves with false if no new job was run for a while and `isReached` is still false. */
  async until(isReached: () => boolean, quietMs = patienceMs): Promise<boolean> {
    let [size, since] = [-1, performance.now()];
    for (;;) {
      this.read();
      if (isReached()) return true;
      if (this.size !== size) [size, since] = [this.size, performance.now()];
      if (performance.now() - since > quietMs) return false;
      await sleep(pollMs);
    }
  }

  private read(): void {
    if (!existsSync(this.file)) return;
    this.runs = new Map();
    for (const job of readFileSync(this.file, 'utf8').split('\n').slice(0, -1)) {
      this.runs.set(job, this.runsOf(job) + 1);
    }
  }
}
