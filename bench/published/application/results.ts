/** What `npm run bench -- application` has measured, and its tables. */
import { median } from '../../lib/load/load-result.js';
import { benchmarksPage, digits, type Parts, table } from '../../lib/results/manual.js';
import { pairedRatio } from '../../lib/results/ratio.js';
import { database } from './replay.js';

export const wayTitles = {
  redis: 'Redis without a disk, GET and SET',
  'redis-bentocache': 'Redis with BentoCache',
  tgcache: 'tgcache, GET and SET',
  library: 'tgcache, `getOrLoad`',
  'library-tag': 'tgcache, `getOrLoad` with a tag',
  'library-background': 'tgcache, `getOrLoad` with `backgroundStore`',
} as const;
export type WayName = keyof typeof wayTitles;

const heads = {
  rows: 'cached rows',
  loads: 'loads',
  stale: 'stale reads',
  errors: 'errors',
  meanMs: 'mean wait, ms',
  firstMeanMs: 'the same in the first minute of new servers',
  medianMs: 'median wait, ms',
  rate: 'requests a second',
  serverCores: 'cores of the servers',
  applicationCores: 'cores of the application',
  commands: 'commands per request',
  logEntries: 'log entries per request',
  wakeUps: 'feed wake-ups per request',
} as const;
type Figure = keyof typeof heads;
export type Round = Readonly<Record<Exclude<Figure, 'firstMeanMs'>, number>>;

export interface Comparison {
  /** The sentence that names the day, the machine and the versions. */
  readonly measuredOn: string;
  readonly trace: string;
  /** The number of requests that a round measures. */
  readonly requests: number;
  readonly instances: number;
  readonly rate: number;
  readonly rounds: number;
  /** The first minute of new servers, with empty caches. */
  readonly firstMinutes: ReadonlyMap<WayName, Round>;
  readonly results: ReadonlyMap<WayName, readonly Round[]>;
}

function format(value: number): string {
  if (Number.isNaN(value)) return '-';
  return value >= 100 ? Math.round(value).toLocaleString('en') : digits(value, 3);
}

export function roundLine(way: WayName, round: Round): string {
  const figures = Object.entries(round).map(([name, value]) => `${name} ${format(value)}`);
  return `${way}: ${figures.join('; ')}`;
}

function figureTable({ results, firstMinutes }: Comparison, figures: readonly Figure[]): string {
  const cell = (way: WayName, figure: Figure) => {
    if (figure === 'firstMeanMs') return format(firstMinutes.get(way)!.meanMs);
    const values = results.get(way)!.map((round) => round[figure]);
    const [middle, most] = [median(values), Math.max(...values)];
    // A median of 0 must not hide a round with stale reads or errors.
    return middle === 0 && most > 0 ? `0 (up to ${format(most)})` : format(middle);
  };
  const rows = [...results.keys()].map((way) => [
    wayTitles[way],
    ...figures.map((figure) => cell(way, figure)),
  ]);
  return table(['', ...figures.map((figure) => heads[figure])], rows);
}

/** Divides each round of a way by the same round of GET and SET, and gives the median. */
export function ratioTable({ results }: Comparison): string {
  const measures = {
    'mean wait': (round: Round) => round.meanMs,
    // A way that misses the rate uses its cores for longer.
    "servers' CPU time": (round: Round) => round.serverCores / round.rate,
  };
  const bases = (['redis', 'tgcache'] as const).filter((way) => results.has(way));
  const columns = bases.flatMap((base) =>
    Object.entries(measures).map(([name, measure]) => ({
      head: `${name} / ${base}`,
      ratioOf: (rounds: readonly Round[]) =>
        pairedRatio(rounds.map(measure), results.get(base)!.map(measure)).value,
    })),
  );
  const rows = [...results].map(([way, rounds]) => [
    way,
    ...columns.map(({ ratioOf }) => format(ratioOf(rounds))),
  ]);
  return table(['', ...columns.map(({ head }) => head)], rows);
}

function caption({ instances, requests, trace, rate, rounds, measuredOn }: Comparison): string {
  const { usualMs, slowMs, slowShare, changeShare } = database;
  return [
    `${instances} instances serve ${format(requests)} requests of ${trace}, offered at ` +
      `${format(rate)} a second; one in ${1 / changeShare} changes its row.`,
    `The database is imitated: a load takes ${usualMs} ms, and one in ${1 / slowShare} takes ` +
      `${slowMs} ms.`,
    'A stale read returns a row that was invalidated more than a second before. ' +
      `${rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`} after two minutes of warm-up.`,
    measuredOn,
  ].join('\n');
}

export function applicationParts(comparison: Comparison): Parts {
  const part = (...tables: Figure[][]) => {
    const texts = tables.map((figures) => figureTable(comparison, figures));
    return { application: [...texts, caption(comparison)].join('\n\n') };
  };
  return {
    'README.md': part(['loads', 'stale', 'meanMs', 'firstMeanMs', 'serverCores']),
    [benchmarksPage]: part(
      ['rows', 'loads', 'stale', 'errors', 'meanMs', 'firstMeanMs', 'medianMs', 'rate'],
      ['serverCores', 'applicationCores', 'commands', 'logEntries', 'wakeUps'],
    ),
  };
}
