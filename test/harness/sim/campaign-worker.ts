/** A worker process of a campaign: it receives lists of seeds and returns their results. */
import type { Batch } from './campaign.js';
import { noTotals, withReport } from './covered.js';
import { simulatorFor } from './simulators.js';
import { type Failure, judge } from './verdict.js';

const hasOption = (name: string) => process.argv.includes(name);
const simulator = simulatorFor({
  links: hasOption('--links'),
  queues: hasOption('--queues'),
  searches: hasOption('--searches'),
  budgets: hasOption('--budgets'),
  outages: hasOption('--outages'),
  shards: hasOption('--shards'),
  wrong: hasOption('--wrong'),
  liveness: hasOption('--liveness'),
  leases: hasOption('--leases'),
  full: hasOption('--full'),
  shared: hasOption('--shared'),
});

async function run(seeds: readonly number[]): Promise<Batch> {
  let totals = noTotals();
  const failures: Failure[] = [];
  for (const seed of seeds) {
    const verdict = await judge(seed, simulator);
    if (verdict.ok) totals = withReport(totals, verdict.report);
    else failures.push(verdict.failure);
  }
  return { totals, failures };
}

process.on('unhandledRejection', (error) => {
  throw error;
});
process.on('message', (seeds: readonly number[]) => {
  run(seeds).then(
    (batch) => process.send!(batch),
    (error: unknown) => {
      throw error;
    },
  );
});
