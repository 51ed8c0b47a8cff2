/**
 * Keeps a full cluster from evicting a running load's tags and lease. Without its tags, the load's
 * fill is refused, and without its lease, other processes repeat it. The `tlru-due` policy, which
 * evicts the keys that expire soonest, would take them first. So tags get longer TTLs, and leases
 * are *protected*, which means that they are written with NOEVICT.
 */
import { elapsedMs } from '../../clock.js';
import { isPermissionDenied } from '../../connect/outcome.js';
import type { Keyspace } from '../../keyspace.js';
import type { LoadSettings } from '../options.js';

/** The minimum TTL of the tag versions and the guard that a running load depends on. */
const versionMsMin = 30_000;
/** Each new value shrinks the remembered maximum TTL by this factor, so that outliers fade. */
const decay = 0.99;
/**
 * One cache's protected leases may make up at most this fraction of a shard's keys. If protected
 * keys filled a cluster, all writes would fail.
 */
const protectedShareMax = 0.05;
/** How often a full cluster's keys are counted, to update the limit on protected leases. */
const countEveryMs = 10_000;

export class EvictionShield {
  /** Whether the cluster is known to be full. */
  private isFull = false;
  /** The longest TTL that a `ttl` function has returned recently. */
  private computedMs = 0;
  private protectedLeases = 0;
  private protectedLeasesMax = 0;
  private countedAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly onError: (error: Error) => void,
  ) {}

  /** Call when the feed reports an eviction. */
  evicted(): void {
    this.isFull = true;
  }

  /** Call it with each TTL that a `ttl` function returns for a loaded value. */
  computed(ttlMs: number | null): void {
    this.computedMs = Math.max(ttlMs ?? 0, Math.floor(this.computedMs * decay));
  }

  /**
   * Returns the guard's TTL. The guard is never evicted, so without a TTL it would stay forever.
   */
  guardMsFor({ ttl, staleMs }: LoadSettings): number {
    return Math.max(versionMsMin, typeof ttl === 'number' ? ttl + staleMs : 0);
  }

  /**
   * Returns the TTL for a load's tags, or null for no expiry. In a full cluster, they get the TTL
   * that the loaded value is expected to get.
   */
  tagMsFor(settings: LoadSettings): number | null {
    if (!this.isFull || typeof settings.ttl === 'number') return this.guardMsFor(settings);
    return settings.ttl === null ? null : Math.max(versionMsMin, this.computedMs);
  }

  /**
   * Returns true if one more lease may be protected. If so, call `leaseEnded` when it is released.
   */
  protectLease(): boolean {
    if (this.isFull && elapsedMs() - this.countedAtMs >= countEveryMs) void this.countKeys();
    if (this.protectedLeases >= this.protectedLeasesMax) return false;
    this.protectedLeases++;
    return true;
  }

  leaseEnded(): void {
    this.protectedLeases--;
  }

  private async countKeys(): Promise<void> {
    const { read, directory } = this.keyspace;
    this.countedAtMs = elapsedMs();
    try {
      const count = Number(await read(['DBSIZE'])) / Math.max(1, directory.shards.length);
      this.protectedLeasesMax = Math.floor(count * protectedShareMax);
    } catch (error) {
      // The permission for DBSIZE is optional.
      if (!isPermissionDenied(error)) this.onError(error as Error);
    }
  }
}
