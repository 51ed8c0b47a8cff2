/** Measures the rows of the headline. A follower under a lease becomes a row of its own. */
import { deployments } from '../../throughput/rates/deployments.js';
import { measureRow, printRow } from '../../throughput/rates/runner.js';
import { everydayRow, headlineRows } from '../../throughput/rates/table.js';
import type { Everyday, RateRow } from './results.js';

/** A moderate rate needs longer rounds for its percentiles. */
const everydayFactor = 4;

export async function measureEveryday(rounds: number, seconds: number): Promise<Everyday> {
  const turns = await measureRow(everydayRow, { rounds, seconds: everydayFactor * seconds });
  printRow(everydayRow, turns);
  return Object.fromEntries([...turns].map(([{ name }, results]) => [name, results]));
}

export async function measureRates(rounds: number, seconds: number): Promise<RateRow[]> {
  const rates: RateRow[] = [];
  for (const row of headlineRows) {
    const turns = await measureRow(row, { rounds, seconds });
    printRow(row, turns);
    const { load, connections, pipeline, valueBytes, isFull } = row;
    const { leased, ...results } = Object.fromEntries(
      row.at.map((id) => [id, turns.get(deployments[id])!]),
    );
    const command = isFull ? `${load} of ${valueBytes / 1000} KB in a full cache` : load;
    const rate = { command, connections, pipeline, results };
    rates.push(rate);
    if (leased === undefined) continue;
    rates.push({
      ...rate,
      command: 'GET with `lease-all`',
      results: { ...results, tgcache: leased },
    });
  }
  return rates.sort((one, other) => one.command.localeCompare(other.command));
}
