/** Defines the title, lines, unit and axis of each chart. */
import type {
  FigureColumn,
  MetricHistoryResponse,
} from '../../../src/features/inspection/shapes/metric-history.js';
import { count, size, took } from '../../data/format.js';

/** The class of a line in style.css. */
export type LineLook = 'a' | 'b' | 'limit';

export interface Line {
  readonly name: string;
  readonly look: LineLook;
  readonly values: FigureColumn;
}

export interface ChartKind {
  readonly title: string;
  readonly lines: readonly Line[];
  /** Returns the value that is shown large, without its unit. Null if there is no data. */
  readonly figure: (row: number) => string | null;
  readonly unit: string;
  /** The lower and the upper end of the vertical axis. */
  readonly low: number;
  readonly high: number;
  /** Formats a value of a line or of the vertical axis. */
  readonly text: (value: number) => string;
}

/** Round numbers for the end of an axis. Half of each is a short number too. */
const neatTops = [1, 1.2, 1.6, 2, 3, 4, 6, 8, 10] as const;

/** Returns the upper end of an axis: a round number just above `most`. `step` is 1024 for bytes. */
export function topFor(most: number, least: number, step = 10): number {
  const above = Math.max(most * 1.05, least);
  const unit = step === 10 ? 10 ** Math.floor(Math.log10(above)) : unitOfBytes(above);
  // Half of 1.2 GiB would be shown as 614 MiB.
  const isNeat = (top: number) => step === 10 || Number.isInteger(top) || Math.log2(unit) % 10 > 0;
  return (neatTops.find((top) => top * unit >= above && isNeat(top)) ?? 10) * unit;
}

/** Returns 1, 10 or 100 of the largest unit that fits: 30 MiB are 3 times 10 MiB. */
function unitOfBytes(bytes: number): number {
  const whole = 1024 ** Math.floor(Math.log(bytes) / Math.log(1024));
  return whole * 10 ** Math.floor(Math.log10(bytes / whole));
}

const mostOf = (...columns: readonly FigureColumn[]) =>
  columns.flat().reduce<number>((most, value) => Math.max(most, value ?? 0), 0);

/** 16000: 16k */
function short(value: number): string {
  if (value >= 1e6) return `${Math.round(value / 1e5) / 10}M`;
  if (value >= 1000) return `${Math.round(value / 100) / 10}k`;
  return String(Math.round(value * 10) / 10);
}

/** 0.25 ms, 12.5 ms, 1.5 s */
function ms(value: number): string {
  if (value === 0) return '0';
  const [figure, unit] = value < 1000 ? [value, 'ms'] : [value / 1000, 's'];
  return `${Number(figure.toPrecision(3))} ${unit}`;
}

/** Writes 60 MiB instead of 60.0 MiB, because there is little space. */
const bytes = (value: number) => (value === 0 ? '0' : size(value).replace('.0 ', ' '));
const percent = (value: number) => `${Math.round(value * 1000) / 10}%`;

const both = (one: FigureColumn, other: FigureColumn) => (row: number) => {
  const [first, second] = [one[row] ?? null, other[row] ?? null];
  return first === null && second === null ? null : (first ?? 0) + (second ?? 0);
};

const formatted =
  (value: (row: number) => number | null, text: (value: number) => string) => (row: number) => {
    const found = value(row);
    return found === null ? null : text(found);
  };

function operations({ reads, writes }: MetricHistoryResponse['columns']): ChartKind {
  return {
    title: 'Operations',
    lines: [
      { name: 'reads', look: 'a', values: reads },
      { name: 'writes', look: 'b', values: writes },
    ],
    figure: formatted(both(reads, writes), count),
    unit: 'per second',
    low: 0,
    high: topFor(mostOf(reads, writes), 10),
    text: short,
  };
}

function responseTime({ answerHalfMs, answerMostMs }: MetricHistoryResponse['columns']): ChartKind {
  return {
    title: 'Latency',
    lines: [
      { name: 'p50', look: 'a', values: answerHalfMs },
      { name: 'p99', look: 'b', values: answerMostMs },
    ],
    figure: formatted((row) => answerHalfMs[row] ?? null, took),
    unit: 'median',
    low: 0,
    high: topFor(mostOf(answerMostMs), 1),
    text: ms,
  };
}

/** The axis begins just below the smallest value, so that small changes are visible. */
const lowShares = [0.99, 0.9, 0.8, 0.5, 0] as const;

function hits({ hits: found, misses }: MetricHistoryResponse['columns']): ChartKind {
  const shares = found.map((hit, row) => {
    const all = (hit ?? 0) + (misses[row] ?? 0);
    return all === 0 ? null : (hit ?? 0) / all;
  });
  const least = shares.reduce<number>((low, share) => Math.min(low, share ?? 1), 1);
  return {
    title: 'Hit ratio',
    lines: [{ name: 'hits', look: 'a', values: shares }],
    figure: formatted((row) => shares[row] ?? null, percent),
    unit: 'of reads',
    low: lowShares.find((low) => low <= least) ?? 0,
    high: 1,
    text: percent,
  };
}

function memory(columns: MetricHistoryResponse['columns']): ChartKind {
  const { memoryBytes, memoryAllocatedBytes, memoryMaxBytes } = columns;
  const limit = memoryMaxBytes.filter((value) => value !== null).at(-1) ?? 0;
  const lines: readonly Line[] = [
    { name: 'used', look: 'a', values: memoryBytes },
    { name: 'allocated', look: 'b', values: memoryAllocatedBytes },
  ];
  const common = {
    title: 'Memory',
    figure: formatted((row) => memoryBytes[row] ?? null, size),
    low: 0,
    text: bytes,
  };
  if (limit === 0) {
    const high = topFor(mostOf(memoryBytes, memoryAllocatedBytes), 1024, 1024);
    return { ...common, lines, unit: 'no limit', high };
  }
  const limits = memoryMaxBytes.map((value) => value || null);
  return {
    ...common,
    lines: [...lines, { name: 'limit', look: 'limit', values: limits }],
    unit: `of ${size(limit)}`,
    high: topFor(mostOf(memoryBytes, memoryAllocatedBytes, limits), 1024, 1024),
  };
}

function removedKeys({ expired, evicted }: MetricHistoryResponse['columns']): ChartKind {
  const aMinute = (column: FigureColumn) =>
    column.map((value) => (value === null ? null : value * 60));
  const [expiredPerMinute, evictedPerMinute] = [aMinute(expired), aMinute(evicted)];
  return {
    title: 'Expired and evicted keys',
    lines: [
      { name: 'expired', look: 'a', values: expiredPerMinute },
      { name: 'evicted', look: 'b', values: evictedPerMinute },
    ],
    figure: formatted(both(expiredPerMinute, evictedPerMinute), count),
    unit: 'per minute',
    low: 0,
    high: topFor(mostOf(expiredPerMinute, evictedPerMinute), 10),
    text: short,
  };
}

function disk({ fsyncMs }: MetricHistoryResponse['columns']): ChartKind {
  return {
    title: 'Disk latency',
    lines: [{ name: 'fsync', look: 'a', values: fsyncMs }],
    figure: formatted((row) => fsyncMs[row] ?? null, took),
    unit: 'per fsync',
    low: 0,
    high: topFor(mostOf(fsyncMs), 1),
    text: ms,
  };
}

export function chartsOf({ columns }: MetricHistoryResponse): readonly ChartKind[] {
  return [operations, responseTime, hits, memory, removedKeys, disk].map((make) => make(columns));
}
