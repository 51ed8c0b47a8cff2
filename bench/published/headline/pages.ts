/** Puts the results into docs/reference/benchmarks.md, between its markers. */

import { coresOf, type LoadResult, median, medianResult } from '../../lib/load/load-result.js';
import {
  benchmarksPage,
  digits,
  measuredOn,
  type Parts,
  type Run,
  table,
} from '../../lib/results/manual.js';
import { pairedRatio } from '../../lib/results/ratio.js';
import {
  type Everyday,
  type Failover,
  type Headline,
  lostIn,
  type RateRow,
  type Server,
  systemNames,
} from './results.js';

const serverNames: Readonly<Record<Server, string>> = {
  tgcache: 'tgcache',
  redisSynced: 'Redis, fsync',
  redisInMemory: 'Redis, no disk',
  etcd: 'etcd',
};
const servers = Object.keys(serverNames) as Server[];
const systems = ['tgcache', 'sentinel', 'etcd'] as const;
const none = '-';

function clientsOf({ connections, pipeline }: RateRow): string {
  const clients = connections === 1 ? '1 client' : `${connections} clients`;
  return `${clients}${pipeline === 1 ? '' : ', pipelined'}`;
}

const loadName = (row: RateRow) => `${row.command}, ${clientsOf(row)}`;

const ratesOf = (rounds: readonly LoadResult[]) => rounds.map(({ opsPerSecond }) => opsPerSecond);

function shareOf({ results }: RateRow, other: Server): string {
  const theirs = results[other];
  if (theirs === undefined) return none;
  return digits(pairedRatio(ratesOf(results.tgcache!), ratesOf(theirs)).value, 2);
}

const thousands = (rate: number) => digits(rate / 1000, 2);

function rangeOf(rounds: readonly LoadResult[]): string {
  const rates = ratesOf(rounds);
  return `${thousands(Math.min(...rates))}–${thousands(Math.max(...rates))}`;
}

function resultTable(
  rates: readonly RateRow[],
  cell: (rounds: readonly LoadResult[]) => string,
): string {
  const rows = rates.map((row) => [
    loadName(row),
    ...servers.map((server) => row.results[server]).map((each) => (each ? cell(each) : none)),
  ]);
  return table(['', ...Object.values(serverNames)], rows);
}

const comparedLoads = [
  'GET, 50 clients',
  'GET with `lease-all`, 50 clients',
  'SET, 1 client',
  'SET, 50 clients',
];

function ratioTable(rates: readonly RateRow[]): string {
  const others = servers.slice(1);
  const rows = rates
    .filter((row) => comparedLoads.includes(loadName(row)))
    .map((row) => [loadName(row), ...others.map((other) => shareOf(row, other))]);
  return table(['', ...others.map((server) => serverNames[server])], rows);
}

/** Returns the medians of the GETs, and those of the SETs. */
const getsAndSets = (rounds: readonly LoadResult[]) =>
  [rounds, rounds.map(({ otherSets }) => otherSets!)].map(medianResult);

export function everydayParts(everyday: Everyday, run: Run): Parts {
  const rows = Object.entries(everyday).map(([name, rounds]) => [
    name,
    digits(median(rounds.map(coresOf)), 2),
    ...getsAndSets(rounds).flatMap(({ p50Ms, p99Ms }) => [digits(p50Ms, 2), digits(p99Ms, 2)]),
  ]);
  const heads = [
    '',
    'Server CPU (cores)',
    'GET median (ms)',
    'GET p99 (ms)',
    'SET median (ms)',
    'SET p99 (ms)',
  ];
  const method = `Medians of ${Object.values(everyday)[0]!.length} alternating rounds.`;
  const parts = { everyday: `${table(heads, rows)}\n\n${method}\n${measuredOn(run)}` };
  return { [benchmarksPage]: parts };
}

function failoverTable({ failovers }: Headline): string {
  const seconds = (ms: number) => (ms / 1000).toFixed(2);
  const times = (runs: readonly Failover[]) => runs.map(({ tookMs }) => tookMs);
  const measures: Record<string, (runs: readonly Failover[]) => string> = {
    'median failover (s)': (runs) => seconds(median(times(runs))),
    'longest failover (s)': (runs) => seconds(Math.max(...times(runs))),
    'median writes lost': (runs) => median(runs.map(lostIn)).toLocaleString('en'),
    'most writes lost': (runs) => Math.max(...runs.map(lostIn)).toLocaleString('en'),
  };
  const faults = { killed: failovers.kill, 'cut off': failovers.cut };
  const rows = Object.entries(faults).flatMap(([fault, runs]) =>
    Object.entries(measures).map(([what, cell]) => [
      `${fault}: ${what}`,
      ...systems.map((system) => (runs[system] ? cell(runs[system]) : none)),
    ]),
  );
  return table(['Leader', ...systems.map((system) => systemNames[system])], rows);
}

export function partsOfPages(headline: Headline): Parts {
  const { load, rounds, seconds, rates } = headline;
  const run = measuredOn(headline);
  const turns = `Each load ran for ${rounds} rounds of ${seconds} s.`;
  return {
    [benchmarksPage]: {
      run: `${run}\n${turns} The load average at the start was ${load}.`,
      ratios: ratioTable(rates),
      rates: resultTable(rates, (turns) => thousands(median(ratesOf(turns)))),
      ranges: resultTable(rates, rangeOf),
      latencies: resultTable(rates, (turns) => digits(median(turns.map(({ p99Ms }) => p99Ms)), 2)),
      failovers: failoverTable(headline),
    },
  };
}
