/**
 * The interface of an eviction policy. The keyspace reports what happens to keys, and asks for a
 * victim when it needs space. A policy never removes a key itself. Its whole state is in the
 * keyspace, so the policy can be changed at any time, and it depends on the log alone.
 */

import { type Header, Num } from '../memory/header.js';

/**
 * The limit that forces an eviction: `maxmemory`, `maxkeys` or a capacity
 * (keyspace/state/capacity.ts). Probation's share is measured against that setting, or for a
 * capacity, against the current number of keys.
 */
export type Shortage = 'bytes' | 'keys' | 'capacity';

/** Returns which setting these bytes and keys exceed, or null if none. */
export function shortageOf({ nums }: Header, usedBytes: number, keys: number): Shortage | null {
  const maxmemory = nums[Num.maxmemory]!;
  if (maxmemory > 0 && usedBytes > maxmemory) return 'bytes';
  const maxkeys = nums[Num.maxkeys]!;
  return maxkeys > 0 && keys > maxkeys ? 'keys' : null;
}

/** Returns the setting that these bytes and keys are closer to. */
export function nearerLimit({ nums }: Header, usedBytes: number, keys: number): Shortage {
  const maxmemory = nums[Num.maxmemory]!;
  const maxkeys = nums[Num.maxkeys]!;
  if (maxkeys === 0) return 'bytes';
  return maxmemory > 0 && usedBytes * maxkeys >= keys * maxmemory ? 'bytes' : 'keys';
}

/**
 * A key that can't be evicted yet (rule 7 of README.md) is postponed, which moves it to the head of
 * its own queue. After this many in a row, TLRU moves such keys to the head of the main queue.
 */
export const POSTPONED_IN_PLACE = 16;

/**
 * Returns how many consecutive postponements guarantee that any policy has offered all its keys.
 * TLRU needs one round to empty probation, and four rounds of the main queue for a key with three
 * uses.
 */
export function postponementsMax(keys: number): number {
  return POSTPONED_IN_PLACE + 5 * keys;
}

export type EvictionCause =
  /** The key is on probation and was not used twice. */
  | 'unproven'
  /** The uses of the key do not pay for another round in the main queue. */
  | 'unpaid'
  /** The key has enough uses to stay, but this eviction has already spared as many as it may. */
  | 'rounds-given'
  /**
   * Under `tlru-due`, the key expires first. If no key has a TTL, the cause is 'idle-longest': it
   * is the least recently used.
   */
  | 'ends-first'
  | 'idle-longest'
  /** LRU: no other key was unused for longer. */
  | 'least-recent';

export type RetentionCause =
  /** The key was used on probation and moves to the main queue. */
  | 'proven'
  /** The key moves to the main queue without a use, because it is small. */
  | 'small'
  /** The key pays for another round in the main queue. */
  | 'paid';

/** A key that the policy would consider. */
export interface Previewed {
  readonly record: number;
  /** Number of uses at that time, or null under a policy that does not count them. */
  readonly uses: number | null;
  /** How many of these uses a key on probation was given at the start because it is small. */
  readonly usesForSize: number;
  /** True if the key would be evicted, and false if it would stay. */
  readonly leaves: boolean;
  readonly why: EvictionCause | RetentionCause;
}

/** Learns from reads that miss evicted keys (rule 8 of README.md). It knows keys by their hash. */
export interface MissObserver {
  /** Returns true if missed() would have an effect, so that a node only reports such misses. */
  wantsMiss(hash: number): boolean;
  missed(hash: number): void;
  /** A client has loaded the key again, but was not allowed to store it. */
  fillRefused(hash: number): void;
}

/**
 * The keys that a policy may evict, unless they are protected. Volatile keys are those with a TTL,
 * and reloadable keys are defined in README.md.
 */
export type EvictionScope = 'none' | 'all' | 'volatile' | 'reloadable';

export interface EvictionPolicy {
  readonly scope: EvictionScope;
  /** Null if misses do not matter to this policy. */
  readonly misses: MissObserver | null;
  /** True if the policy reports each key's number of uses. */
  readonly countsUses: boolean;
  /** True if that number decides whether a key is evicted. */
  readonly ranksByUses: boolean;
  /** A new key has its record, value and due time. The policy adds it to a queue. */
  inserted(record: number): void;
  /** The key was used. */
  touched(record: number): void;
  /** The due time has changed. */
  dueChanged(record: number): void;
  /** The key has gained or lost the mark that says that its value is reloadable. */
  markChanged(record: number): void;
  /** Called before a key is removed because it expired or was deleted. */
  leaving(record: number): void;
  /** Moves a key from where the previous policy queued it to where this policy wants it. */
  adopt(record: number): void;
  /**
   * Returns the key to evict next, never `protectedRecord`, or ABSENT if there is none. May reorder
   * the queues.
   */
  victim(protectedRecord: number, shortage: Shortage): number;
  /**
   * Moves the key that victim() returned behind the others, because it must stay for now
   * (own-keys.ts). `inRow` counts these calls since the last eviction; see postponementsMax().
   */
  postpone(record: number, inRow: number): void;
  /**
   * Lists the keys that victim() would consider, without changing anything. It assumes that nothing
   * is read, and that each evicted key is replaced by a new one of the same size. The list ends
   * when the next key would be one of those new ones.
   */
  preview(): Iterable<Previewed>;
  /** Called before the record that victim() returned is evicted. */
  evicting(record: number): void;
  /** Returns true if any key could be evicted. */
  canEvict(): boolean;
  /** Returns true if this key could ever be evicted. */
  mayEvict(record: number): boolean;
  /** Returns false if so many keys can't be evicted that new data must be refused. */
  admitsWrites(): boolean;
  /** Returns true if a use would affect the key, so that a node only reports such touches. */
  wantsTouch(record: number): boolean;
}
