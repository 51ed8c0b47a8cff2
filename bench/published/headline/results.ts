/** What one run of `npm run bench -- headline` has measured. */
import type { LoadResult } from '../../lib/load/load-result.js';
import type { Run } from '../../lib/results/manual.js';

export type Server = 'tgcache' | 'redisSynced' | 'redisInMemory' | 'etcd';

export interface RateRow {
  readonly command: string;
  readonly connections: number;
  readonly pipeline: number;
  /** The result of each round. A server that cannot run this load has none. */
  readonly results: Partial<Record<Server, readonly LoadResult[]>>;
}

export type Fault = 'kill' | 'cut';
export type System = 'tgcache' | 'sentinel' | 'etcd';

export interface AcknowledgedWrite {
  /** The time of the acknowledgement since the fault; negative before it. */
  readonly atMs: number;
  /** Whether the new leader lacks the key. */
  readonly isLost: boolean;
}

export interface Failover {
  /** From the fault to the first write that the new leader has acknowledged. */
  readonly tookMs: number;
  /** From the fault to the last write that was sent. */
  readonly endMs: number;
  readonly writes: readonly AcknowledgedWrite[];
}

export interface Headline extends Run {
  readonly rounds: number;
  readonly seconds: number;
  readonly rates: readonly RateRow[];
  /** The same number of runs for each system that was measured with a fault. */
  readonly failovers: Record<Fault, Partial<Record<System, readonly Failover[]>>>;
}

export const systemNames: Readonly<Record<System, string>> = {
  tgcache: 'tgcache',
  sentinel: 'Redis with Sentinel',
  etcd: 'etcd',
};

export function lostIn({ writes }: Failover): number {
  return writes.filter(({ isLost }) => isLost).length;
}

/** The rounds of GETs beside SETs at fixed rates, by the name of the server. tgcache is first. */
export type Everyday = Readonly<Record<string, readonly LoadResult[]>>;
