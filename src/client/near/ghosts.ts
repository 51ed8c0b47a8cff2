/**
 * Remembers the keys that a near cache has recently evicted (ghost entries). A key that comes back
 * has evidently been evicted too early, so it goes straight to the main queue, where it stays
 * longer than a new key would.
 *
 * The keys' fingerprints are kept in a four-way set-associative table, until 1.35 times as many
 * keys have been evicted as the cache holds. A false match is harmless, because it only lets a new
 * key stay longer.
 */
const waysPerSet = 4;
/**
 * The number of sets per key that the cache can hold. At four fingerprints per set, that is 1.6
 * ghosts per key.
 */
const setsPerKey = 0.4;

/**
 * `cold` is a key that was evicted from the probation queue, where new keys start. `hot` is a key
 * that was invalidated after it had been used or had reached the main queue. Null means that the
 * key isn't remembered.
 */
export type Ghost = 'cold' | 'hot' | null;

export class Ghosts {
  private readonly fingerprints: Uint32Array;
  /**
   * The value of `evictions` when each ghost was added. A ghost's lifetime of 1.35 evictions per
   * cached key is the same as on the server.
   */
  private readonly evictedAt: Float64Array;
  private readonly sets: number;
  private evictions = 0;

  constructor(private readonly keysMax: number) {
    this.sets = 2 ** Math.ceil(Math.log2(Math.max(16, keysMax * setsPerKey)));
    this.fingerprints = new Uint32Array(this.sets * waysPerSet);
    this.evictedAt = new Float64Array(this.sets * waysPerSet);
  }

  /** Returns what is remembered of the key, and forgets it. */
  take(hash: number): Ghost {
    const at = this.find(hash);
    if (at < 0) return null;
    const isHot = (this.fingerprints[at]! & 1) === 1;
    this.fingerprints[at] = 0;
    return isHot ? 'hot' : 'cold';
  }

  /** Counts an eviction. The age of ghosts is measured in evictions. */
  countEviction(): void {
    this.evictions++;
  }

  add(hash: number, isHot: boolean): void {
    const existingAt = this.find(hash);
    const at = existingAt < 0 ? this.oldest(hash) : existingAt;
    this.fingerprints[at] = printOf(hash) | (isHot ? 1 : 0);
    this.evictedAt[at] = this.evictions;
  }

  private find(hash: number): number {
    const set = this.setOf(hash);
    const print = printOf(hash);
    for (let at = set; at < set + waysPerSet; at++) {
      const isValid = this.evictions - this.evictedAt[at]! <= this.keysMax * 1.35;
      if (isValid && (this.fingerprints[at]! & ~1) >>> 0 === print) return at;
    }
    return -1;
  }

  private oldest(hash: number): number {
    const set = this.setOf(hash);
    let oldest = set;
    for (let at = set + 1; at < set + waysPerSet; at++) {
      if (this.evictedAt[at]! < this.evictedAt[oldest]!) oldest = at;
    }
    return oldest;
  }

  private setOf(hash: number): number {
    return (hash & (this.sets - 1)) * waysPerSet;
  }
}

/**
 * Returns the fingerprint of a hash. It is never 0, which marks a free position, and its lowest bit
 * is free for `isHot`.
 */
function printOf(hash: number): number {
  const print = Math.imul(hash, 0x9e3779b1) & ~1;
  return (print === 0 ? 2 : print) >>> 0;
}

/** Hashes a key with FNV-1a and mixes the result, so that the low bits differ too. */
export function hashOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}
