/**
 * `npm run bench -- headline`: measures the main results of docs/reference/benchmarks.md in one
 * run, and writes them and the chart there.
 */
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { preferRedis8 } from '../../lib/peers/redis.js';
import { describeRun, root, writeParts } from '../../lib/results/manual.js';
import { applicationDefaults, benchApplication } from '../application/application.js';
import { failoverChart } from './chart.js';
import { measureFailovers } from './failovers.js';
import { everydayParts, partsOfPages } from './pages.js';
import { measureEveryday, measureRates } from './rates.js';
import type { Headline } from './results.js';

export const headlineParts = ['rates', 'everyday', 'application'] as const;

export interface HeadlineOptions {
  readonly only: readonly (typeof headlineParts)[number][];
  readonly rounds: number;
  readonly seconds: number;
  readonly failovers: number;
  readonly trace?: string;
}

export async function benchHeadline(options: HeadlineOptions): Promise<void> {
  const { only, rounds, seconds, trace } = options;
  preferRedis8();
  // This comes first, so that a missing etcd is reported at once.
  if (only.includes('rates')) await benchRatesAndFailovers(options);
  if (only.includes('everyday')) {
    const run = describeRun(['redis-server']);
    writeParts(everydayParts(await measureEveryday(rounds, seconds), run));
  }
  if (!only.includes('application')) return;
  // The published table uses a recorded trace, which a generated one must not replace unnoticed.
  await benchApplication({ ...applicationDefaults, trace, write: trace !== undefined });
  if (trace === undefined) console.log('To write these tables to the manual, pass --trace.');
}

async function benchRatesAndFailovers({
  rounds,
  seconds,
  failovers,
}: HeadlineOptions): Promise<void> {
  const run = describeRun(['redis-server', 'etcd']);
  const load = Number(loadavg()[0]!.toFixed(1));
  console.log(`${run.machine}; ${run.versions}; load average ${load}`);
  const headline: Headline = {
    ...run,
    rounds,
    seconds,
    rates: await measureRates(rounds, seconds),
    failovers: await measureFailovers(failovers),
  };
  writeParts(partsOfPages(headline));
  writeFileSync(new URL('docs/failover.svg', root), failoverChart(headline));
  console.log('Wrote docs/failover.svg');
}
