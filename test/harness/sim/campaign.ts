/** Runs many seeds in several processes, in ascending order, until the time is over. */
import { fork } from 'node:child_process';
import { signalAtExit } from '../processes/shared/runner.js';
import { noTotals, sum, type Totals } from './covered.js';
import type { Failure } from './verdict.js';

export interface CampaignOptions {
  /** The options of the simulator, see simulators.ts. */
  readonly simulator: string;
  readonly firstSeed: number;
  /** Maximum number of seeds. */
  readonly seeds: number;
  readonly seconds: number;
  /** Number of worker processes. */
  readonly workers: number;
  readonly onFailure: (failure: Failure) => void;
  /** Called regularly with the totals so far. */
  readonly onProgress: (totals: Totals) => void;
}

/** The results of a worker for its seeds. */
export interface Batch {
  readonly totals: Totals;
  readonly failures: readonly Failure[];
}

export interface Covered {
  readonly totals: Totals;
  readonly failures: number;
}

const batchSeeds = 20;
const progressMs = 60_000;

export async function runCampaign(options: CampaignOptions): Promise<Covered> {
  const campaign = new Campaign(options);
  const workers = Array.from({ length: options.workers }, () => campaign.work());
  await Promise.all(workers);
  return { totals: campaign.totals, failures: campaign.failures };
}

class Campaign {
  totals = noTotals();
  failures = 0;
  private next: number;
  private readonly end: number;
  private readonly endMs: number;
  private progressAtMs = performance.now() + progressMs;

  constructor(private readonly options: CampaignOptions) {
    this.next = options.firstSeed;
    this.end = options.firstSeed + options.seeds;
    this.endMs = performance.now() + options.seconds * 1000;
  }

  /** Runs a worker process, and starts another one if it dies. */
  async work(): Promise<void> {
    while (this.take() !== null) await this.workInProcess();
  }

  private take(): readonly number[] | null {
    const { next, end } = this;
    if (next >= end || performance.now() >= this.endMs) return null;
    return Array.from({ length: Math.min(batchSeeds, end - next) }, (_, at) => next + at);
  }

  private workInProcess(): Promise<void> {
    const child = fork(
      new URL('./campaign-worker.js', import.meta.url),
      this.options.simulator.split(' ').filter(Boolean),
    );
    signalAtExit(child, 'SIGKILL');
    let given: readonly number[] = [];
    return new Promise((resolve, reject) => {
      const give = () => {
        const seeds = this.take();
        given = seeds ?? [];
        this.next += given.length;
        if (seeds === null) child.disconnect();
        else child.send(seeds);
      };
      child.on('message', (batch: Batch) => {
        this.add(batch);
        give();
      });
      child.on('error', reject);
      child.on('exit', (code, signal) => {
        if (given.length > 0) this.died(given, `exit ${code ?? signal}`);
        resolve();
      });
      give();
    });
  }

  private add({ totals, failures }: Batch): void {
    this.totals = sum(this.totals, totals);
    this.failures += failures.length;
    for (const failure of failures) this.options.onFailure(failure);
    if (performance.now() < this.progressAtMs) return;
    this.progressAtMs += progressMs;
    this.options.onProgress(this.totals);
  }

  private died(seeds: readonly number[], what: string): void {
    const [seed] = seeds;
    const program = `node dist/test/harness/sim/soak.js${this.options.simulator}`;
    const command = `${program} --first-seed ${seed} --seeds ${seeds.length}`;
    this.add({
      totals: {},
      failures: [{ seed: seed!, command, what: `a process died: ${what}`, checker: 'process' }],
    });
  }
}
