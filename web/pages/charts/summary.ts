/** Summarizes the problems of a period in one sentence. */

import type { LeaderTerm } from '../../../src/features/inspection/shapes/leaders.js';
import type {
  FigureColumn,
  MetricHistoryResponse,
} from '../../../src/features/inspection/shapes/metric-history.js';
import { about, clockMinutes, plural, took } from '../../data/format.js';

export type Minutes = 5 | 15 | 60;

const names: Readonly<Record<Minutes, string>> = {
  5: 'Last 5 minutes',
  15: 'Last 15 minutes',
  60: 'Last hour',
};

/** Clients do not notice shorter interruptions. */
const withoutWritesMsMin = 50;
const slowMs = 100;
const lateMs = 200;

/** Returns the row with the largest value. Null if no value is greater than `least`. */
function worst(column: FigureColumn, least: number): readonly [row: number, value: number] | null {
  let found: readonly [number, number] | null = null;
  column.forEach((value, row) => {
    if (value !== null && value > (found?.[1] ?? least)) found = [row, value];
  });
  return found;
}

function leaderChanges(terms: readonly LeaderTerm[]): string | null {
  const noticed = terms.filter(
    ({ withoutWritesMs }) => withoutWritesMs === null || withoutWritesMs >= withoutWritesMsMin,
  );
  const [term] = noticed;
  if (term === undefined) return null;
  const ms = noticed.reduce((sum, { withoutWritesMs }) => sum + (withoutWritesMs ?? 0), 0);
  if (noticed.length > 1) {
    const changes = plural(noticed.length, 'leader change');
    if (ms === 0) return changes;
    const isWhole = noticed.every(({ withoutWritesMs }) => withoutWritesMs !== null);
    return `${isWhole ? '' : 'at least '}${about(ms)} without writes in ${changes}`;
  }
  const at = clockMinutes(term.since);
  return ms === 0 ? `a new leader at ${at}` : `${about(ms)} without writes until ${at}`;
}

/** A lower hit ratio means that most reads wait for a database too. */
const fewHits = 0.5;
/** Over fewer reads, the hit ratio says little. */
const readsMin = 100;

/** With less free memory, most writes are rejected unless keys are evicted. */
const fullFrom = 0.99;

function fullMemory({ times, columns }: MetricHistoryResponse): string | null {
  const { memoryBytes, memoryMaxBytes, evicted } = columns;
  if (evicted.some((keys) => keys !== null && keys > 0)) return null;
  const row = memoryBytes.findIndex(
    (bytes, at) => bytes !== null && !!memoryMaxBytes[at] && bytes >= memoryMaxBytes[at] * fullFrom,
  );
  return row < 0 ? null : `memory was full from ${clockMinutes(times[row]!)}`;
}

/** Returns what keeps the cache from answering reads: evictions, and reads that find no key. */
function lostReads({ times, columns }: MetricHistoryResponse): string | null {
  const rowSeconds = times.length < 2 ? 0 : (times[1]! - times[0]!) / 1000;
  const total = (column: FigureColumn) =>
    Math.round(column.reduce<number>((sum, value) => sum + (value ?? 0), 0) * rowSeconds);
  const [evicted, hits, misses] = [columns.evicted, columns.hits, columns.misses].map(total);
  const reads = hits! + misses!;
  const share = Math.round((hits! / reads) * 1000) / 10;
  const parts = [
    ...(evicted === 0 ? [] : [`${plural(evicted!, 'key')} evicted to stay within the limits`]),
    ...(reads < readsMin || hits! / reads >= fewHits
      ? []
      : [`only ${share}% of reads found a key`]),
  ];
  return parts.length === 0 ? null : parts.join(', and ');
}

function delays({ times, columns }: MetricHistoryResponse): string | null {
  const at = (row: number) => clockMinutes(times[row]!);
  const late = worst(columns.loopLateMs, lateMs);
  if (late !== null) return `a node hung for ${about(late[1])} at ${at(late[0])}`;
  const slow = worst(columns.answerMostMs, slowMs);
  return slow === null ? null : `some responses took ${took(slow[1])} at ${at(slow[0])}`;
}

/** `terms` are those that began in the period, without the first term of the cluster. */
export function summaryOf(
  figures: MetricHistoryResponse,
  terms: readonly LeaderTerm[],
  minutes: Minutes,
): string {
  const { columns, silent, times } = figures;
  const first = columns.clients.findIndex((value) => value !== null);
  if (first < 0) return 'The first data appears in a few seconds.';
  const problems = [leaderChanges(terms), fullMemory(figures), lostReads(figures), delays(figures)];
  const found = problems.filter((problem) => problem !== null);
  if (found.length > 0) return `${names[minutes]}: ${found.join('; ')}.`;
  // Nothing is known about the time before the nodes were started, and about silent nodes.
  const isWhole = first <= times.length / 10;
  const period = isWhole ? names[minutes] : `Since ${clockMinutes(times[first]!)}`;
  return `${period}: no problems${silent.length === 0 ? '' : ' at the nodes that respond'}.`;
}
