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

const thousands = (rate: number) => digits(rate / 1000, 2);

/** Returns the median rate, followed by the slowest and fastest rounds. */
function rateCell(rounds: readonly LoadResult[]): string {
  const rates = rounds.map(({ opsPerSecond }) => opsPerSecond);
  const range = `${thousands(Math.min(...rates))}–${thousands(Math.max(...rates))}`;
  return `${thousands(median(rates))} (${range})`;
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
  const seconds = (ms: number) => digits(ms / 1000, 2);
  const times = (runs: readonly Failover[]) => runs.map(({ tookMs }) => tookMs);
  const measures: Record<string, (runs: readonly Failover[]) => string> = {
    'median failover (s)': (runs) => seconds(median(times(runs))),
    'longest failover (s)': (runs) => seconds(Math.max(...times(runs))),
    'median writes lost': (runs) => digits(median(runs.map(lostIn)), 2),
    'most writes lost': (runs) => digits(Math.max(...runs.map(lostIn)), 2),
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
  const { rounds, seconds, rates } = headline;
  const run = measuredOn(headline);
  const turns = `Each load ran for ${rounds} rounds of ${seconds} s.`;
  return {
    [benchmarksPage]: {
      run: `${run}\n${turns}`,
      rates: resultTable(rates, rateCell),
      latencies: resultTable(rates, (turns) => digits(median(turns.map(({ p99Ms }) => p99Ms)), 2)),
      cpu: resultTable(
        rates.filter(({ command, results }) => results.etcd && !command.includes('lease')),
        (turns) => digits(medianResult(turns).cpuSecondsPerMillion, 2),
      ),
      failovers: failoverTable(headline),
    },
  };
}
