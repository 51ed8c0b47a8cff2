/** The responses of /v1/eviction: which keys will be evicted next and why, and which never will. */

/** The keys whose names are the same up to a separator, such as a colon or an underscore. */
export interface UnevictablePrefix {
  /** The prefix with its separator, percent-encoded. It is empty for the keys that have none. */
  readonly prefix: string;
  readonly keys: number;
  readonly bytes: number;
}

/** The keys of all databases that can't be evicted, as far as the user may read them. */
export interface UnevictablePrefixes {
  /** The prefixes that use the most memory, largest first. */
  readonly prefixes: readonly UnevictablePrefix[];
}

/** The number of keys that the policy may not evict, and their memory. */
export interface UnevictableKeys {
  readonly keys: number;
  readonly bytes: number;
}

/** The keys in one of the eviction policy's queues. */
export interface EvictionQueue {
  readonly keys: number;
  readonly bytes: number;
  /** A histogram for a sample of the keys: how many have 0, 1, 2 and 3 recent uses. */
  readonly uses: readonly number[];
}

/**
 * Why a key would be evicted or kept. Under TLRU (time-aware LRU), a new key starts on probation,
 * and moves to the main queue if it is used twice. There, it spends its uses on further rounds
 * through the queue. The `tlru-due` policy instead evicts the key that expires soonest.
 *
 * Reasons to evict a key:
 * - `unproven`: it is on probation and wasn't used twice.
 * - `unpaid`: it is in the main queue and has too few uses for another round.
 * - `rounds-given`: it has enough uses, but the search for a key to evict has already passed over
 *   the maximum number of keys, so it takes this one anyway.
 * - `ends-first`: no other key expires sooner (`tlru-due`).
 * - `idle-longest`: no key has a TTL, and this one is the least recently used (`tlru-due`).
 * - `least-recent`: it is the least recently used key (LRU).
 *
 * Reasons to keep a key:
 * - `proven`: it is on probation and was used twice, or counts as used because it was set again
 *   after an eviction.
 * - `small`: it is on probation and counts as used because it is small.
 * - `paid`: it is in the main queue and has enough uses for another round.
 */
export type EvictionReason =
  | 'unproven'
  | 'unpaid'
  | 'rounds-given'
  | 'ends-first'
  | 'idle-longest'
  | 'least-recent'
  | 'proven'
  | 'small'
  | 'paid';

/** A key that the eviction policy would consider next. */
export interface EvictionRow {
  /** The key, percent-encoded. */
  readonly key: string;
  readonly db: number;
  /** The position in the eviction order, where 1 is evicted first. Null if the key is kept. */
  readonly place: number | null;
  readonly why: EvictionReason;
  /** The key's recent uses, from 0 to 3. Null if the policy doesn't count uses. */
  readonly uses: number | null;
  /** How many of those uses a new key was credited with because it is small. */
  readonly usesForSize: number;
  readonly bytes: number;
  /** The remaining TTL in milliseconds, or null if the key doesn't expire. */
  readonly ttlMs: number | null;
  /**
   * The time since the key last changed, in milliseconds. Null if that was too long ago for this
   * node to know.
   */
  readonly changedMsAgo: number | null;
  /** The number of unlisted keys between the previous row and this one that would also be kept. */
  readonly alsoStay: number;
}

/** The state of the eviction policy, and a forecast of the next evictions. */
export interface Eviction {
  readonly policy:
    | 'noeviction'
    | 'reloadable-tlru'
    | 'allkeys-tlru'
    | 'volatile-tlru'
    | 'tlru-due'
    | 'allkeys-lru'
    | 'volatile-lru'
    | 'volatile-ttl';
  /** The memory limit in bytes, or 0 if there is none. */
  readonly maxmemory: number;
  /** The limit on the number of keys, or 0 if there is none. */
  readonly maxkeys: number;
  readonly usedBytes: number;
  readonly keys: number;
  readonly queues: {
    /** New keys. */
    readonly probation: EvictionQueue;
    /**
     * Keys that have passed probation. Under LRU, all keys except the newest 1% of the cache. Under
     * `tlru-due`, keys without a TTL.
     */
    readonly main: EvictionQueue;
    /** Under `tlru-due` and `volatile-ttl`, keys with a TTL. */
    readonly heap: EvictionQueue;
    /** Keys that are never evicted. `unevictable` has their exact size. */
    readonly none: EvictionQueue;
  };
  /**
   * The protected keys, which no policy evicts: keys that clients have blocked on, streams with
   * consumer groups, and keys under `keep-prefixes`.
   */
  readonly kept: {
    readonly keys: number;
    readonly bytes: number;
    /** The value of `keep-prefixes`. */
    readonly prefixes: string;
  };
  /** All keys that the current policy may not evict, including the protected ones. */
  readonly unevictable: UnevictableKeys;
  /** The value of `evict-prefixes`. */
  readonly evictPrefixes: string;
  // A key has no TTL "of its own" if it has none at all, or only one that the settings imposed.
  /**
   * The time since a key without a TTL of its own was last evicted while clients were using queues,
   * in milliseconds. Such a key may have been a job. Null if that hasn't happened since this node
   * started.
   */
  readonly evictedWithoutTtlMsAgo: number | null;
  // A client that doesn't set a key again after a miss probably can't recreate its value. More
  // space for probation gives such new keys more time to be read before they are evicted.
  /**
   * Under TLRU, the fraction of `maxmemory` or `maxkeys`, whichever is closer to being reached,
   * that keys on probation may take up, from 0 to 1. It grows when reads miss evicted keys that
   * aren't set again.
   */
  readonly probationShare: number;
  /** The queue that the next key would be evicted from, or null if no key would be evicted. */
  readonly nextFrom: 'probation' | 'main' | 'heap' | null;
  /**
   * True if clients are cycling through more keys than fit in memory. The policy then keeps a part
   * of that loop cached.
   */
  readonly seesLoop: boolean;
  /**
   * The keys that the policy would consider next, in order. This forecast assumes that no key is
   * used in the meantime, and that each evicted key is replaced by a new one.
   */
  readonly next: readonly EvictionRow[];
  /**
   * The number of rows that are left out, because the key is in another database or the user may
   * not read it.
   */
  readonly hidden: number;
  /** What this node observed in the last hour, or since it started if that was more recent. */
  readonly lately: {
    /** The length of the observed period, in milliseconds. */
    readonly overMs: number;
    /** The number of keys that were evicted. */
    readonly evicted: number;
    /** How many of the evicted keys were set again soon after. */
    readonly returned: number;
    /** The number of reads on this node that found their key. */
    readonly hits: number;
    /** The number of reads on this node that didn't find their key. */
    readonly misses: number;
    /** The eviction rate over the last minute. */
    readonly evictedPerMinute: number;
    /** The average growth in memory use over the whole period. */
    readonly bytesPerMinute: number;
    /** The average growth in the number of keys over the whole period. */
    readonly keysPerMinute: number;
    /** The growth in memory use over the last minute. */
    readonly recentBytesPerMinute: number;
    /** The growth in the number of keys over the last minute. */
    readonly recentKeysPerMinute: number;
  };
}
