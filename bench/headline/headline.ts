/**
 * `npm run bench -- headline`: measures all figures of the README and of
 * docs/reference/benchmarks.md in one run, and writes them and the chart there.
 */
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { applicationDefaults, benchApplication } from '../application/application.js';
import { preferRedis8 } from '../peers/redis.js';
import { describeRun, root, writeParts } from '../results/manual.js';
import { failoverChart } from './chart.js';
import { measureFailovers } from './failovers.js';
import { partsOfPages } from './pages.js';
import { measureEveryday, measureRates } from './rates.js';
import type { Headline } from './results.js';

export interface HeadlineOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly failovers: number;
  readonly trace?: string;
}

export async function benchHeadline(options: HeadlineOptions): Promise<void> {
  const { rounds, seconds, failovers, trace } = options;
  preferRedis8();
  const run = describeRun(['redis-server', 'etcd']);
  const load = Number(loadavg()[0]!.toFixed(1));
  console.log(`${run.machine}; ${run.versions}; load average ${load}`);
  await benchApplication({ ...applicationDefaults, trace, write: true });
  const headline: Headline = {
    ...run,
    load,
    rounds,
    seconds,
    everyday: await measureEveryday(rounds, seconds),
    rates: await measureRates(rounds, seconds),
    failovers: await measureFailovers(failovers),
  };
  writeParts(partsOfPages(headline));
  writeFileSync(new URL('docs/failover.svg', root), failoverChart(headline));
  console.log('Wrote docs/failover.svg');
}
