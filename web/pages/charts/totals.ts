/** Totals and peaks for the selected time range. */
import type { LeaderTerm } from '../../../src/features/inspection/shapes/leaders.js';
import type {
  FigureColumn,
  MetricHistoryResponse,
} from '../../../src/features/inspection/shapes/metric-history.js';
import { about, clockMinutes, count, percent, size, took } from '../../data/format.js';
import type { Stat } from '../../data/summary.js';

/** Returns the largest value of a column, and when it occurred. */
function peak(
  label: string,
  column: FigureColumn,
  times: readonly number[],
  format: (value: number, row: number) => string = took,
): Stat {
  const most = Math.max(0, ...column.map((value) => value ?? 0));
  if (most === 0) return [label, '–'];
  const row = column.indexOf(most);
  return [label, format(most, row), `at ${clockMinutes(times[row]!)}`];
}

function writeDowntime(terms: readonly LeaderTerm[]): string | null {
  if (terms.length === 0) return null;
  const known = terms.flatMap(({ withoutWritesMs }) => withoutWritesMs ?? []);
  if (known.length === 0) return 'unknown';
  const sum = about(known.reduce((all, ms) => all + ms, 0));
  return known.length < terms.length ? `≥ ${sum}` : sum;
}

/** `terms` are the terms that began in the time range, except for the cluster's first one. */
export function totalsOf(
  { times, columns }: MetricHistoryResponse,
  terms: readonly LeaderTerm[],
): readonly Stat[] {
  const first = columns.clients.findIndex((value) => value !== null);
  if (first < 0) return [];
  const rowSeconds = times.length < 2 ? 0 : (times[1]! - times[0]!) / 1000;
  const total = (column: FigureColumn) =>
    column.reduce<number>((sum, value) => sum + (value ?? 0), 0) * rowSeconds;
  const reads = total(columns.hits) + total(columns.misses);
  const memory = (bytes: number, row: number) => {
    const limit = columns.memoryMaxBytes[row];
    return limit ? `${percent(bytes / limit)} of limit` : size(bytes);
  };
  return [
    ['Data since', first > times.length / 10 ? clockMinutes(times[first]!) : null],
    ['Average hit ratio', reads === 0 ? '–' : percent(total(columns.hits) / reads)],
    ['Evicted keys', count(total(columns.evicted))],
    peak('Peak memory', columns.memoryBytes, times, memory),
    peak('Peak p99 latency', columns.answerMostMs, times),
    peak('Peak event loop delay', columns.loopLateMs, times),
    ['Leader changes', count(terms.length)],
    ['Failover downtime', writeDowntime(terms)],
  ];
}
