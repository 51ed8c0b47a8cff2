/** The JSON of /v1/eviction: which keys are evicted next, and why. */
export interface EvictionQueue {
  readonly keys: number;
  readonly bytes: number;
  /** The number of keys with 0, 1, 2 and 3 uses, in a sample. */
  readonly uses: readonly number[];
}

export type EvictionReason =
  /** Evicted: a new key that was not used twice. */
  | 'unproven'
  /** Evicted: a proven key with too few uses for another round. */
  | 'unpaid'
  /**
   * Evicted: the key has enough uses for another round, but the maximum number of keys has just had
   * one.
   */
  | 'rounds-given'
  /**
   * Evicted under `tlru-due`: no other key expires sooner (`ends-first`), or no key expires and
   * this one was not used for the longest time (`idle-longest`).
   */
  | 'ends-first'
  | 'idle-longest'
  /** Evicted under LRU: no other key was unused for longer. */
  | 'least-recent'
  /** Kept: a new key that was used twice, or counts as used because it has returned or is small. */
  | 'proven'
  | 'small'
  /** Kept: a proven key with enough uses for another round. */
  | 'paid';

export interface EvictionRow {
  /** Percent-encoded. */
  readonly key: string;
  readonly db: number;
  /** The position in the eviction order, where 1 is evicted first. Null if the key is kept. */
  readonly place: number | null;
  readonly why: EvictionReason;
  /** From 0 to 3. Null if the policy does not count uses. */
  readonly uses: number | null;
  /** How many of these uses a new key got in advance because it is small. */
  readonly usesForSize: number;
  readonly bytes: number;
  /** Null if the key does not expire. */
  readonly ttlMs: number | null;
  /** Time since the last change, or null if it is too long ago for this node to know. */
  readonly changedMsAgo: number | null;
  /** The number of other keys that are kept between the previous row and this one. */
  readonly alsoStay: number;
}

export interface Eviction {
  readonly policy:
    | 'noeviction'
    | 'allkeys-tlru'
    | 'volatile-tlru'
    | 'tlru-due'
    | 'allkeys-lru'
    | 'volatile-lru'
    | 'volatile-ttl';
  /** 0 means no limit. */
  readonly maxmemory: number;
  readonly maxkeys: number;
  readonly usedBytes: number;
  readonly keys: number;
  readonly queues: {
    /** New keys. */
    readonly probation: EvictionQueue;
    /** Proven keys. Under LRU, all that are not new. Under `tlru-due`, keys without a TTL. */
    readonly main: EvictionQueue;
    /** Under `tlru-due` and `volatile-ttl`, keys with a TTL. */
    readonly heap: EvictionQueue;
    /** Keys that are never evicted. Under a volatile policy these are keys without a TTL. */
    readonly none: EvictionQueue;
  };
  /**
   * Keys that no policy evicts: those for which clients have waited, streams with groups, and those
   * under `keep-prefixes`.
   */
  readonly kept: {
    readonly keys: number;
    readonly bytes: number;
    /** The value of `keep-prefixes`. */
    readonly prefixes: string;
  };
  /**
   * Time since a key without a TTL of its own was last evicted although clients use queues. Such a
   * key may be a job. Null if that has not happened since this node started.
   */
  readonly evictedWithoutTtlMsAgo: number | null;
  /**
   * The share of the nearer limit that probation may hold under TLRU, from 0 to 1. It grows when
   * reads miss evicted keys that are not set again. Nodes before 0.10.0 do not report it.
   */
  readonly probationShare?: number;
  /** The queue from which the next key is evicted, or null if none is. */
  readonly nextFrom: 'probation' | 'main' | 'heap' | null;
  /**
   * Whether clients read keys in a loop that is larger than the memory. A part of the loop is then
   * kept.
   */
  readonly seesLoop: boolean;
  /**
   * The forecast assumes that no key is used in the meantime, and that each evicted key is replaced
   * by a new one.
   */
  readonly next: readonly EvictionRow[];
  /**
   * The number of rows that are left out, because the key is in another database or the user may
   * not read it.
   */
  readonly hidden: number;
  /** What this node observed in the last hour, or since its start. */
  readonly lately: {
    readonly overMs: number;
    readonly evicted: number;
    /** How many of the evicted keys were set again soon after. */
    readonly returned: number;
    /** Reads at this node that found their key, and that did not. */
    readonly hits: number;
    readonly misses: number;
    readonly evictedPerMinute: number;
    readonly bytesPerMinute: number;
    readonly keysPerMinute: number;
    /** The growth in the last minute alone. Nodes before 0.8.0 do not report it. */
    readonly recentBytesPerMinute?: number;
    readonly recentKeysPerMinute?: number;
  };
}
