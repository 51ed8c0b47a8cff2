/** Puts the results into the README and docs/reference/benchmarks.md, between their markers. */

import { coresOf, type LoadResult, median, medianResult } from '../load/load-result.js';
import { pairedRatio } from '../results/ratio.js';
import {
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

function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [heads, heads.map((_, at) => (at === 0 ? '---' : '---:')), ...rows].map(line).join('\n');
}

const digits = (value: number, maximumSignificantDigits: number) =>
  value.toLocaleString('en', { maximumSignificantDigits });

function clientsOf({ connections, pipeline }: RateRow): string {
  const clients = connections === 1 ? '1 client' : `${connections} clients`;
  return `${clients}${pipeline === 1 ? '' : ', pipelined'}`;
}

const loadName = (row: RateRow) => `${row.command}, ${clientsOf(row)}`;

const ratesOf = (rounds: readonly LoadResult[]) => rounds.map(({ opsPerSecond }) => opsPerSecond);
const withRange = (value: number, lowest: number, highest: number) =>
  `${digits(value, 2)} (${digits(lowest, 2)}–${digits(highest, 2)})`;

function shareOf({ results }: RateRow, other: Server): string {
  const theirs = results[other];
  if (theirs === undefined) return none;
  const { value, lowest, highest } = pairedRatio(ratesOf(results.tgcache!), ratesOf(theirs));
  return withRange(value, lowest, highest);
}

function thousandsOf(rounds: readonly LoadResult[]): string {
  const rates = ratesOf(rounds).map((rate) => rate / 1000);
  return withRange(median(rates), Math.min(...rates), Math.max(...rates));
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

/** The README has only the fewest and the most clients, without pipelines. */
function ratioTable(rates: readonly RateRow[]): string {
  const others = servers.slice(1);
  const rows = rates
    .filter(({ connections, pipeline }) => pipeline === 1 && connections !== 8)
    .map((row) => [loadName(row), ...others.map((other) => shareOf(row, other))]);
  return table(['', ...others.map((server) => serverNames[server])], rows);
}

/** Returns the medians of the GETs, and those of the SETs. */
const getsAndSets = (rounds: readonly LoadResult[]) =>
  [rounds, rounds.map(({ otherSets }) => otherSets!)].map(medianResult);

function everydayTable({ everyday }: Headline): string {
  const rows = Object.entries(everyday).map(([name, rounds]) => [
    name,
    digits(median(rounds.map(coresOf)), 2),
    ...getsAndSets(rounds).map(({ p50Ms, p99Ms }) => `${digits(p50Ms, 2)}; ${digits(p99Ms, 2)}`),
  ]);
  return table(['', 'cores of all three', 'GET, ms: median; p99', 'SET, ms: median; p99'], rows);
}

function everydaySentence({ everyday }: Headline): string {
  const [get, set] = getsAndSets(Object.values(everyday)[0]!).map(({ p50Ms }) => digits(p50Ms, 2));
  const load = '5,000 GETs and 500 SETs a second';
  return `At ${load}, the median GET takes ${get} ms and the median SET ${set} ms.`;
}

function failoverTable({ failovers }: Headline): string {
  const seconds = (ms: number) => (ms / 1000).toFixed(2);
  const time = (runs: readonly Failover[]) => {
    const times = runs.map(({ tookMs }) => tookMs);
    return `${seconds(median(times))} (${seconds(Math.max(...times))})`;
  };
  const lost = (runs: readonly Failover[]) =>
    runs.map((run) => lostIn(run).toLocaleString('en')).join(' / ');
  const faults = { killed: failovers.kill, 'cut off': failovers.cut };
  const rows = Object.entries(faults).flatMap(([fault, runs]) =>
    Object.entries({ seconds: time, 'lost writes': lost }).map(([what, cell]) => [
      `${fault}: ${what}`,
      ...systems.map((system) => (runs[system] ? cell(runs[system]) : none)),
    ]),
  );
  return table(['leader', ...systems.map((system) => systemNames[system])], rows);
}

/** Returns the text for each marker, by page. */
export function partsOfPages(headline: Headline): Record<string, Record<string, string>> {
  const { date, machine, versions, load, rounds, seconds, rates } = headline;
  const run = `Measured on ${date}: ${machine}; ${versions}.`;
  const turns = `Rounds for each rate: ${rounds}, of ${seconds} s each.`;
  return {
    'README.md': { everyday: everydaySentence(headline), ratios: `${ratioTable(rates)}\n\n${run}` },
    'docs/reference/benchmarks.md': {
      run: `${run}\n${turns} Load average before: ${load}.`,
      everyday: everydayTable(headline),
      rates: resultTable(rates, thousandsOf),
      latencies: resultTable(rates, (turns) => digits(median(turns.map(({ p99Ms }) => p99Ms)), 2)),
      failovers: failoverTable(headline),
    },
  };
}

/** Replaces what is between `<!-- headline NAME -->` and `<!-- end -->`, for each name. */
export function withParts(page: string, parts: Readonly<Record<string, string>>): string {
  return Object.entries(parts).reduce((text, [name, part]) => {
    const marker = `<!-- headline ${name} -->`;
    const start = text.indexOf(marker);
    const end = text.indexOf('<!-- end -->', start);
    if (start < 0 || end < 0) throw new Error(`a page lacks ${marker} or its end`);
    return `${text.slice(0, start)}${marker}\n\n${part}\n\n${text.slice(end)}`;
  }, page);
}
