/**
 * Warns about evictions that may have lost jobs (see `evictedWithoutTtl`), because no client gets
 * an error when a job's data is evicted.
 */

import { duration } from '../../../group/duration.js';
import { finding } from '../../../group/findings.js';
import type { Group } from '../../../group/group.js';
import type { GroupReport } from '../../../group/group-report.js';
import type { Finding } from '../../../group/node-reports.js';
import type { Clock } from '../../../ports.js';

export interface EvictedJobsParts {
  readonly group: Pick<Group, 'keyspace' | 'isLeader'>;
  readonly report: Pick<GroupReport, 'loadingInfo'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Writes the warning into the log, with the number of keys since the last one. */
  readonly onJobsEvicted: (keys: number) => void;
}

/** Minimum time between two warnings. */
const warningMs = 600_000;
/** How long after an eviction findings() keeps reporting it to operators. */
const foundMs = 3_600_000;

export class EvictedJobs {
  /** The count at the last check; null before the first one. */
  private seen: number | null = null;
  /** The number of such evictions since the last warning. */
  private unreported = 0;
  private lastMs: number | null = null;
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly parts: EvictedJobsParts) {}

  /** Time since the last such eviction; null if there was none since this node started. */
  get msAgo(): number | null {
    return this.lastMs === null ? null : Math.round(this.parts.clock.monotonicMs() - this.lastMs);
  }

  findings(): Finding[] {
    const { msAgo } = this;
    if (msAgo === null || msAgo > foundMs || !this.parts.group.isLeader) return [];
    const cause = `Jobs may be lost: a key without a TTL was evicted ${duration(msAgo)} ago.`;
    return [finding('evicted-jobs', null, cause)];
  }

  /** Called periodically. Only the leader warns, as all nodes evict the same keys. */
  tick(): void {
    const { group, report, clock, onJobsEvicted } = this.parts;
    const count = group.keyspace().stats.evictedWithoutTtl;
    const keys = count - (this.seen ?? count);
    // Entries that a node reads from its disk at the start are not current activity.
    this.seen = report.loadingInfo() === null ? count : null;
    const nowMs = clock.monotonicMs();
    if (keys > 0) this.lastMs = nowMs;
    if (keys > 0 && group.isLeader) this.unreported += keys;
    if (this.unreported === 0 || nowMs - this.warnedMs < warningMs) return;
    onJobsEvicted(this.unreported);
    this.unreported = 0;
    this.warnedMs = nowMs;
  }
}
