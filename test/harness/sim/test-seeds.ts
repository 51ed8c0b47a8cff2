/** Runs seeds as tests. A failure is reported in one line with the command that repeats it. */
import { it } from 'vitest';
import { noTotals, type Totals, withReport } from './covered.js';
import { oneCluster } from './simulators.js';
import { judge } from './verdict.js';

const perTest = 10;

/** Requirement 67. Returns a function that tells what the seeds have covered so far. */
export function testSeeds(first: number, count: number, simulator = oneCluster): () => Totals {
  let totals = noTotals();
  for (let from = first; from < first + count; from += perTest) {
    const last = Math.min(from + perTest, first + count) - 1;
    it(`seeds ${from} to ${last}`, { timeout: 600_000 }, async () => {
      for (let seed = from; seed <= last; seed++) {
        const verdict = await judge(seed, simulator);
        if (!verdict.ok) throw new Error(`${verdict.failure.what}: ${verdict.failure.command}`);
        totals = withReport(totals, verdict.report);
      }
    });
  }
  return () => totals;
}
