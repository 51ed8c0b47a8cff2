/** What `npm run bench -- application` has measured, and its tables. */
import { median } from '../../lib/load/load-result.js';
import { benchmarksPage, digits, type Parts, table } from '../../lib/results/manual.js';
import { pairedRatio } from '../../lib/results/ratio.js';
import { database } from './replay.js';

export const wayTitles = {
  redis: 'Redis, GET and SET',
  'redis-bentocache': 'Redis with BentoCache',
  tgcache: 'tgcache, GET and SET',
  library: 'tgcache, `getOrLoad`',
  'library-tag': 'tgcache, `getOrLoad` with a tag',
  'library-background': 'tgcache, `getOrLoad` with `backgroundStore`',
} as const;
export type WayName = keyof typeof wayTitles;

const heads = {
  rows: 'Cached rows',
  loads: 'Database queries',
  stale: 'Stale reads',
  errors: 'Errors',
  meanMs: 'Mean latency (ms)',
  firstMeanMs: 'Mean in the first minute (ms)',
  medianMs: 'Median latency (ms)',
  rate: 'Requests per second',
  serverCores: 'Server CPU (cores)',
  applicationCores: 'Application CPU (cores)',
  commands: 'Commands per request',
  logEntries: 'Log entries per request',
  wakeUps: 'Feed wake-ups per request',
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

/** The rounds are too noisy to justify more than two significant digits. */
const published = (value: number) => (Number.isNaN(value) ? '-' : digits(value, 2));

function figureTable({ results, firstMinutes }: Comparison, figures: readonly Figure[]): string {
  const ways = [...results.keys()];
  const cell = (way: WayName, figure: Figure) => {
    if (figure === 'firstMeanMs') return published(firstMinutes.get(way)!.meanMs);
    const values = results.get(way)!.map((round) => round[figure]);
    const [middle, most] = [median(values), Math.max(...values)];
    // A median of 0 must not hide a round with stale reads or errors.
    return middle === 0 && most > 0 ? `0 (up to ${published(most)})` : published(middle);
  };
  const rows = ways.map((way) => [wayTitles[way], ...figures.map((figure) => cell(way, figure))]);
  return table(['', ...figures.map((figure) => heads[figure])], rows);
}

/** Divides each round of a way by the same round of GET and SET, and gives the median. */
export function ratioTable({ results }: Comparison): string {
  const measures = {
    'mean latency': (round: Round) => round.meanMs,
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
    `${instances} application instances replay ${format(requests)} requests from ${trace} at ` +
      `${format(rate)} per second, and one request in ${1 / changeShare} updates its row.`,
    `The database is simulated: queries take ${usualMs} ms, except for one in ${1 / slowShare} ` +
      `that takes ${slowMs} ms.`,
    'A read counts as stale if its row was invalidated more than a second earlier.',
    `Results are ${rounds === 1 ? 'from one round' : `medians of ${rounds} rounds`}, after two ` +
      'minutes of warm-up.',
    measuredOn,
  ].join('\n');
}

export function applicationParts(comparison: Comparison): Parts {
  const tables: Figure[][] = [
    ['rows', 'loads', 'stale', 'errors', 'meanMs', 'firstMeanMs', 'medianMs', 'rate'],
    ['serverCores', 'applicationCores', 'commands', 'logEntries', 'wakeUps'],
  ];
  const details = tables.map((figures) => figureTable(comparison, figures));
  return {
    [benchmarksPage]: { application: [...details, caption(comparison)].join('\n\n') },
  };
}
