/**
 * Metrics of this node during the last hour, for charts, with one row for every five seconds. A row
 * contains the differences of existing counters, so it adds no cost to commands. Rows are aligned
 * to multiples of five seconds, so that those of several nodes can be merged.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import type { Client } from '../../server/clients/client.js';
import type { ResponseTimes } from '../../server/metrics/response-times.js';
import type { ServerStats } from '../../server/metrics/stats.js';
import type { CommandUse, UsageMeter } from '../../server/metrics/usage.js';
import { inspectionLimits } from './limits.js';

export const rowMs = 5000;

/** Counters are stored as rates per second. */
export const metricNames = [
  'reads',
  'writes',
  'hits',
  'misses',
  'expired',
  'evicted',
  /**
   * Keys that were set again soon after they were evicted. The eviction policy recognizes them
   * because it keeps fingerprints of recently evicted keys.
   */
  'returned',
  /** Committed log entries. */
  'entries',
  /** The median and the 99th percentile of Redis clients' latency. */
  'answerHalfMs',
  'answerMostMs',
  'fsyncMs',
  /** The longest event loop delay. */
  'loopLateMs',
  'memoryBytes',
  'memoryAllocatedBytes',
  'memoryMaxBytes',
  'clients',
  'keys',
  /** 1 if this node was the leader, and otherwise 0. */
  'leads',
] as const;
export type MetricName = (typeof metricNames)[number];

/** Null if the node was not running, or if there was nothing to measure. */
export type MetricColumn = readonly (number | null)[];
export type MetricColumns = Readonly<Record<MetricName, MetricColumn>>;

/** Consecutive rows, oldest first. */
export interface MetricRows {
  /** The number of the newest row: the Unix time at which it ended, divided by `rowMs`. */
  readonly newest: number;
  readonly columns: MetricColumns;
}

interface Parts {
  readonly clock: Clock;
  readonly report: GroupReport;
  readonly group: Group;
  readonly sharedSettings: SharedSettings;
  readonly extensions: { readonly usedBytes: number };
  readonly stats: ServerStats;
  readonly usage: UsageMeter;
  readonly clients: ReadonlyMap<number, Client>;
  readonly answerTimes: ResponseTimes;
}

type CountedName =
  | ('reads' | 'writes' | 'hits' | 'misses' | 'entries')
  | ('expired' | 'evicted' | 'returned');

/** Cumulative counters, which may have been reset since the previous row. */
type Totals = Readonly<Record<CountedName, number>> & {
  readonly atMs: number;
  readonly fsyncs: number;
  readonly fsyncUs: number;
};

const since = (total: number, before: number) => (total < before ? total : total - before);

export class MetricHistory {
  private readonly values = new Float64Array(inspectionLimits.metricRowsMax * metricNames.length);
  /** The number of the row that is stored at each position. */
  private readonly rows = new Float64Array(inspectionLimits.metricRowsMax);
  private newest = 0;
  private before: Totals | null = null;

  constructor(private readonly parts: Parts) {}

  /** Adds a row when the next one is due. Called at least once a second. */
  sample(): void {
    const row = Math.floor(this.parts.clock.wallMs() / rowMs);
    if (row === this.newest) return;
    this.newest = row;
    const { before } = this;
    // Entries that a node reads from its disk at start are not current activity.
    this.before = this.parts.report.loadingInfo() === null ? this.totals() : null;
    if (before !== null && this.before !== null) this.note(row, before, this.before);
  }

  private totals(): Totals {
    const { clock, report, usage, group } = this.parts;
    const { hits, misses, expired, evicted } = report.keyspaceInfo();
    const logWrites = report.raftTimes?.logWrites;
    const calls = (use: CommandUse) => {
      let sum = 0;
      for (const each of usage.all.values()) if (each.use === use) sum += each.calls;
      return sum;
    };
    return {
      atMs: clock.monotonicMs(),
      hits,
      misses,
      expired,
      evicted,
      returned: group.keyspace().limits.evictionPreview.returned,
      reads: calls('read'),
      writes: calls('write'),
      entries: report.raftNumbers().commitIndex,
      fsyncs: logWrites?.total ?? 0,
      fsyncUs: logWrites?.totalUs ?? 0,
    };
  }

  private note(row: number, before: Totals, now: Totals): void {
    const { report, group, sharedSettings, extensions, stats, clients, answerTimes } = this.parts;
    const seconds = Math.max(now.atMs - before.atMs, 1) / 1000;
    const rate = (name: Exclude<keyof Totals, 'atMs'>) => since(now[name], before[name]) / seconds;
    const { usedBytes, allocatedBytes, keys } = report.keyspaceInfo();
    const { halfMs, mostMs } = answerTimes.take();
    const metrics: Readonly<Record<MetricName, number>> = {
      reads: rate('reads'),
      writes: rate('writes'),
      hits: rate('hits'),
      misses: rate('misses'),
      expired: rate('expired'),
      evicted: rate('evicted'),
      returned: rate('returned'),
      entries: rate('entries'),
      answerHalfMs: halfMs,
      answerMostMs: mostMs,
      // Without any fsync this is 0 / 0, which is stored as a missing value.
      fsyncMs: rate('fsyncUs') / 1000 / rate('fsyncs'),
      loopLateMs: stats.loopDelay.takeWorstMs(),
      memoryBytes: usedBytes + extensions.usedBytes,
      memoryAllocatedBytes: allocatedBytes,
      memoryMaxBytes: Number(sharedSettings.clusterSetting('maxmemory')),
      clients: clients.size,
      keys,
      leads: group.isLeader ? 1 : 0,
    };
    const position = row % inspectionLimits.metricRowsMax;
    this.rows[position] = row;
    metricNames.forEach((name, at) => {
      this.values[at * inspectionLimits.metricRowsMax + position] = metrics[name];
    });
  }

  /** Returns the newest `count` rows. */
  take(count: number): MetricRows {
    const { newest } = this;
    const columns = metricNames.map((name, at) => [name, this.column(at, newest - count, newest)]);
    return { newest, columns: Object.fromEntries(columns) };
  }

  private column(at: number, after: number, through: number): MetricColumn {
    const { rows, values } = this;
    const column: (number | null)[] = [];
    for (let row = after + 1; row <= through; row++) {
      const position = row % inspectionLimits.metricRowsMax;
      const value = values[at * inspectionLimits.metricRowsMax + position]!;
      const isKnown = rows[position] === row && Number.isFinite(value);
      // More digits would only make the response larger.
      column.push(isKnown ? Math.round(value * 1000) / 1000 : null);
    }
    return column;
  }
}

/**
 * Answers another node's `last-hour` request, whose `details` are the number of rows that it wants.
 * Returns undefined if that number is invalid.
 */
export function rowsFor(hour: MetricHistory, details: unknown): MetricRows | undefined {
  const count = Number(details);
  const isCount = Number.isInteger(count) && count > 0 && count <= inspectionLimits.metricRowsMax;
  return isCount ? hour.take(count) : undefined;
}
