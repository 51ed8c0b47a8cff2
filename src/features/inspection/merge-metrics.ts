/**
 * Merges several nodes' metric histories into one for the cluster. Client activity is summed, and
 * latencies take the worst value. Metrics that come from the log are the same on all nodes, so they
 * are taken from whichever node was the leader at the time. Other nodes could distort them, since a
 * restarted node may apply an hour of the log within a second.
 *
 * metric-history.ts describes the rows and columns of a history.
 */
import { type MetricRows, rowMs } from './metric-history.js';
import type { FigureColumn, FigureName, MetricHistoryResponse } from './shapes/metric-history.js';

type Rule = 'sum' | 'worst' | 'leader';

const rules: Readonly<Record<FigureName, Rule>> = {
  reads: 'sum',
  writes: 'sum',
  hits: 'sum',
  misses: 'sum',
  clients: 'sum',
  answerHalfMs: 'worst',
  answerMostMs: 'worst',
  fsyncMs: 'worst',
  loopLateMs: 'worst',
  expired: 'leader',
  evicted: 'leader',
  entries: 'leader',
  memoryBytes: 'leader',
  memoryAllocatedBytes: 'leader',
  memoryMaxBytes: 'leader',
  keys: 'leader',
};
const names = Object.keys(rules) as readonly FigureName[];

/** Parses the answer of another node. Returns null if it contains no metrics. */
export function parseMetricRows(answer: unknown): MetricRows | null {
  const { newest, columns } = Object(answer) as Partial<Record<keyof MetricRows, unknown>>;
  if (!Number.isSafeInteger(newest) || typeof columns !== 'object' || columns === null) return null;
  const given = columns as Readonly<Record<string, unknown>>;
  const column = (name: string): FigureColumn => {
    const values = given[name];
    if (!Array.isArray(values)) return [];
    return values.map((value) => (typeof value === 'number' ? value : null));
  };
  const parsedColumns = [...names, 'leads'].map((name) => [name, column(name)]);
  return { newest: newest as number, columns: Object.fromEntries(parsedColumns) };
}

interface Placed {
  readonly columns: MetricRows['columns'];
  /** The number of rows at the end that are newer than the requested ones. */
  readonly newer: number;
}

/** Returns for each row which of `all` was the leader, or -1 if none was. */
function leadersOf(all: readonly Placed[], count: number): Int32Array {
  const leaders = new Int32Array(count).fill(-1);
  all.forEach(({ columns: { leads }, newer }, nth) => {
    const from = leads.length - newer - count;
    for (let row = 0; row < count; row++) if (leads[from + row] === 1) leaders[row] = nth;
  });
  return leaders;
}

/** Adds two values that have three decimal places. */
const sumOf = (one: number, other: number) => Math.round((one + other) * 1000) / 1000;

function columnOf(all: readonly Placed[], name: FigureName, leaders: Int32Array): FigureColumn {
  const rule = rules[name];
  return Array.from(leaders, (leader, row) => {
    const values = all.map(({ columns, newer }) => {
      const column = columns[name];
      return column[column.length - newer - leaders.length + row] ?? null;
    });
    if (rule === 'leader' && leader !== -1) return values[leader]!;
    const measured = values.filter((value) => value !== null);
    // A node that was restarted does not know its past, and without it the sum would be too small.
    const isPart = rule === 'sum' && measured.length < values.length;
    if (isPart || measured.length === 0) return null;
    return rule === 'sum' ? measured.reduce(sumOf) : Math.max(...measured);
  });
}

/**
 * Returns `count` rows, ending with the newest one that every node has, because nodes start a row
 * up to a second apart. `ownNewest` is this node's newest row. If another node's clock is off by
 * more than a row, its newest row is treated as the current one.
 */
export function mergeMetrics(
  answers: ReadonlyMap<string, MetricRows>,
  ownNewest: number,
  count: number,
): Omit<MetricHistoryResponse, 'silent'> {
  const isNear = (newest: number) => Math.abs(ownNewest - newest) <= 1;
  const near = [...answers.values()].map(({ newest }) => newest).filter(isNear);
  const end = Math.min(ownNewest, ...near);
  const placed = [...answers.values()].map(({ newest, columns }): Placed => {
    return { columns, newer: isNear(newest) ? newest - end : 0 };
  });
  const leaders = leadersOf(placed, count);
  const columns = names.map((name) => [name, columnOf(placed, name, leaders)]);
  return {
    times: Array.from({ length: count }, (_, at) => (end - count + 1 + at) * rowMs),
    columns: Object.fromEntries(columns),
    nodes: [...answers.keys()],
  };
}
