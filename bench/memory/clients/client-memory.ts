/**
 * `npm run bench -- memory --only clients`: the peak memory of nodes whose clients send much or
 * read little, against the bound of the manual and beside Redis.
 */
import { isInstalled, preferRedis8, versionOf } from '../../lib/peers/redis.js';
import type { Tally } from './clients.js';
import { boundOf, measure, type Result, type Run } from './measure.js';
import { type Row, rows } from './rows.js';
import type { Layout, Peak } from './servers.js';

export interface ClientMemoryOptions {
  readonly rows: readonly string[];
  readonly layouts: readonly Layout[];
  readonly ioProcesses: readonly string[];
  readonly factors: readonly string[];
  readonly limit?: number;
  readonly seconds: string;
  readonly set: readonly string[];
}

export async function benchClientMemory(options: ClientMemoryOptions): Promise<void> {
  preferRedis8();
  const hasRedis = isInstalled('redis-server');
  console.log(`peaks in MB; ${hasRedis ? versionOf('redis-server') : 'no redis-server'}`);
  for (const row of rows.filter(({ name }) => options.rows.includes(name))) {
    const size = options.limit === undefined ? `${row.megabytes}mb` : 'auto';
    console.log(
      `${row.name}: ${row.title}; maxmemory ${size}, bound ${boundOf(row, 1, options.limit)}`,
    );
    for (const run of runsOf(row, options)) {
      if (run.layout !== 'redis' || hasRedis) print(row, run, await measure(row, run));
    }
  }
}

function* runsOf(row: Row, options: ClientMemoryOptions): Generator<Run> {
  const common = { ...options, loadMs: 1000 * Number(options.seconds) };
  for (const layout of options.layouts) {
    for (const ioProcesses of layout === 'redis' ? [0] : options.ioProcesses.map(Number)) {
      for (const factor of row.count === 0 ? [1] : options.factors.map(Number)) {
        yield { ...common, layout, ioProcesses, factor };
      }
    }
  }
}

function print(row: Row, { layout, ioProcesses, factor, limit }: Run, result: Result | null): void {
  const io = ioProcesses > 0 ? `, io-processes ${ioProcesses}` : '';
  const more =
    factor === 1 ? '' : `, ${factor} times the clients, bound ${boundOf(row, factor, limit)}`;
  const name = `  ${layout}${io}${more}`;
  if (result === null) {
    console.log(`${name}: has no ${row.needs}`);
    return;
  }
  const { peaks, endedBy, load, gets, longestGetMs, acknowledged, lost } = result;
  const bound = layout === 'redis' ? Number.POSITIVE_INFINITY : boundOf(row, factor, limit);
  const writes = endedBy === null ? `${lost} of ${acknowledged} writes lost` : `ENDED: ${endedBy}`;
  console.log(`${name}: ${peaks.map((peak) => describePeak(peak, bound)).join(', ')}`);
  console.log(`      load: ${describeTally(load)}; ${writes}`);
  console.log(`      GETs: ${describeTally(gets)}; longest ${Math.round(longestGetMs)} ms`);
}

function describePeak({ role, processes, sum }: Peak, bound: number): string {
  const parts = processes.length > 1 ? `${processes.join(' + ')} = ` : '';
  return `${role} ${parts}${sum}${sum > bound ? ' MISSED' : ''}`;
}

function describeTally({ answered, unanswered, errors, lastError, closed }: Tally): string {
  const counts = `${answered} answered, ${unanswered} not, ${errors} errors, ${closed} closed`;
  return lastError === null ? counts : `${counts} (${lastError.slice(0, 60)})`;
}
