/**
 * `npm run bench -- headline`: measures all figures of the README and of
 * docs/reference/benchmarks.md in one run, and writes them and the chart there.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { preferRedis8, versionOf } from '../peers/redis.js';
import { failoverChart } from './chart.js';
import { measureFailovers } from './failovers.js';
import { partsOfPages, withParts } from './pages.js';
import { measureEveryday, measureRates } from './rates.js';
import type { Headline } from './results.js';

export interface HeadlineOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly failovers: number;
}

const root = fileURLToPath(new URL('../../../', import.meta.url));

export async function benchHeadline(options: HeadlineOptions): Promise<void> {
  const { rounds, seconds, failovers } = options;
  preferRedis8();
  const programs = ['redis-server', 'etcd'].map(versionOf);
  const versions = [`Node.js ${process.versions.node}`, ...programs].join(', ');
  const machine = `${availableParallelism()} cores of ${cpus()[0]?.model.trim()}`;
  const load = Number(loadavg()[0]!.toFixed(1));
  console.log(`${machine}; ${versions}; load average ${load}`);
  const headline: Headline = {
    date: new Date().toISOString().slice(0, 10),
    ...{ machine, versions, load, rounds, seconds },
    everyday: await measureEveryday(rounds, seconds),
    rates: await measureRates(rounds, seconds),
    failovers: await measureFailovers(failovers),
  };
  for (const [name, parts] of Object.entries(partsOfPages(headline))) {
    const file = path.join(root, name);
    writeFileSync(file, withParts(readFileSync(file, 'utf8'), parts));
  }
  writeFileSync(path.join(root, 'docs/failover.svg'), failoverChart(headline));
  console.log('Wrote README.md, docs/reference/benchmarks.md and docs/failover.svg');
}
