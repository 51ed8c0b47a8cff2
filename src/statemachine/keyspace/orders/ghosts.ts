/**
 * Remembers recently removed keys as ghost entries, so that the default eviction policy (TLRU)
 * recognizes a key that comes back, and treats it as used (rule 5 in ../eviction/README.md). The
 * table is set-associative, with four 32-bit words per set:
 *
 *   15-bit fingerprint | "hot" bit | 16-bit time of removal
 *
 * Time is measured in ticks, which advance with evictions. A ghost is valid for 1.35 evictions per
 * key in the cache, such as 1,350 evictions in a cache of 1,000 keys. Once a read has missed the
 * key, the bits of its fingerprint are inverted, which records that without needing another flag.
 *
 * The table starts empty, and grows one set at a time by linear hashing. A new set is a copy of the
 * one that it was split from, because a fingerprint doesn't tell which of the two a ghost belongs
 * in.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { type Header, Int } from '../memory/header.js';
import type { PagedInts } from '../memory/paged-region.js';
import { linearBucket, linearParent, rehash } from '../records/key-hash.js';

const WAYS = 4;
const SETS_MIN = 64;
/** Number of sets created per added ghost while the table is too small. */
const GROWTH_STEPS = 8;
const HOT = 1;

/**
 * A `cold` ghost's key was evicted, and the ghost becomes `missed` when a read looks for that key.
 * A `hot` ghost's key was useful, but expired or was deleted.
 */
export const Ghost = { none: 0, cold: 1, hot: 2, missed: 3 } as const;

export class GhostTable {
  private readonly ints: Int32Array;
  /**
   * Number of evicted keys that were set again while their ghost existed. It is not part of the
   * state, and a flush resets it.
   */
  returned = 0;

  constructor(
    private readonly table: PagedInts,
    header: Header,
  ) {
    this.ints = header.ints;
  }

  /** Removes the ghost of the key and returns its kind. */
  take(hash: number): number {
    const mixed = rehash(hash);
    const way = this.find(mixed, fingerprint(mixed), ~HOT);
    if (way < 0) return Ghost.none;
    const isHot = ((this.table.get(way) >>> 16) & HOT) !== 0;
    this.table.set(way, 0);
    if (isHot) return Ghost.hot;
    this.returned++;
    return Ghost.cold;
  }

  /** Like take(), but also finds a ghost that markMissed() has changed. */
  takeAny(hash: number): number {
    const ghost = this.take(hash);
    if (ghost !== Ghost.none) return ghost;
    const mixed = rehash(hash);
    const way = this.find(mixed, fingerprint(~mixed));
    if (way < 0) return Ghost.none;
    this.table.set(way, 0);
    this.returned++;
    return Ghost.missed;
  }

  hasCold(hash: number): boolean {
    const mixed = rehash(hash);
    return this.find(mixed, fingerprint(mixed)) >= 0;
  }

  /** Turns the cold ghost of the key into a missed one. Returns false if it has none. */
  markMissed(hash: number): boolean {
    const mixed = rehash(hash);
    const way = this.find(mixed, fingerprint(mixed));
    if (way < 0) return false;
    this.table.set(way, (fingerprint(~mixed) << 16) | (this.table.get(way) & 0xffff));
    return true;
  }

  /** Returns the position of the valid ghost whose bits in `mask` equal `print`, or -1. */
  private find(mixed: number, print: number, mask = 0xffff): number {
    const at = this.setOf(mixed);
    if (at < 0) return -1;
    for (let way = at; way < at + WAYS; way++) {
      const word = this.table.get(way);
      if (((word >>> 16) & mask) === print && this.isValid(word)) return way;
    }
    return -1;
  }

  add(hash: number, hot: boolean): void {
    this.grow();
    this.scrub();
    const mixed = rehash(hash);
    const print = fingerprint(mixed);
    const way = this.wayFor(this.setOf(mixed), print);
    const tick = this.ints[Int.ghostTick]!;
    this.table.set(way, ((print | (hot ? HOT : 0)) << 16) | tick);
  }

  /** Call for each evicted key. It advances the clock of the ghosts. */
  countEviction(): void {
    const { ints } = this;
    const left = ints[Int.ghostTickLeft]! - 1;
    ints[Int.ghostTickLeft] = left;
    if (left > 0) return;
    ints[Int.ghostTick] = (ints[Int.ghostTick]! + 1) & 0xffff;
    ints[Int.ghostTickLeft] = this.evictionsPerTick();
  }

  /**
   * Evicting as many keys as the cache holds takes about 4,096 ticks, so 16 bits last for many such
   * turnovers.
   */
  private evictionsPerTick(): number {
    return Math.max(1, this.ints[Int.size]! >>> 12);
  }

  private age(word: number): number {
    return (this.ints[Int.ghostTick]! - (word & 0xffff)) & 0xffff;
  }

  private isValid(word: number): boolean {
    if (word === 0) return false;
    const evictionsMax = Math.floor((this.ints[Int.size]! * 27) / 20);
    return this.age(word) <= Math.floor(evictionsMax / this.evictionsPerTick());
  }

  private setOf(mixed: number): number {
    const sets = this.ints[Int.ghostSets]!;
    return sets === 0 ? -1 : linearBucket(mixed, sets) * WAYS;
  }

  /**
   * Chooses the word for a new ghost: one with the same fingerprint, or else a free or outdated
   * one, or else the oldest.
   */
  private wayFor(set: number, print: number): number {
    let best = set;
    let bestAge = -1;
    for (let way = set; way < set + WAYS; way++) {
      const word = this.table.get(way);
      if (word !== 0 && ((word >>> 16) & ~HOT) === print) return way;
      const age = this.isValid(word) ? this.age(word) : 0x10000;
      if (age > bestAge) {
        best = way;
        bestAge = age;
      }
    }
    return best;
  }

  /** The number of sets needed for 1.6 ghosts per key. */
  private get wantedSets(): number {
    return SETS_MIN + Math.floor((this.ints[Int.size]! * 2) / 5);
  }

  /** True if the table exceeds twice the size that the keys need, plus a fixed margin. */
  get isOversized(): boolean {
    return (
      this.ints[Int.ghostSets]! > 2 * this.wantedSets + agreedLimits.spareTableEntriesMax / WAYS
    );
  }

  /** Removes the last set with its ghosts. In an oversized table most of them are outdated. */
  removeSet(): void {
    this.table.trim(--this.ints[Int.ghostSets]! * WAYS);
  }

  private grow(): void {
    const { ints, table } = this;
    const wanted = this.wantedSets;
    if (ints[Int.ghostSets] === 0) {
      ints[Int.ghostSets] = SETS_MIN;
      table.reserve(SETS_MIN * WAYS);
    }
    for (let step = 0; step < GROWTH_STEPS && ints[Int.ghostSets]! < wanted; step++) {
      const added = ints[Int.ghostSets]!;
      const parent = linearParent(added) * WAYS;
      table.reserve((added + 1) * WAYS);
      for (let way = 0; way < WAYS; way++) table.set(added * WAYS + way, table.get(parent + way));
      ints[Int.ghostSets] = added + 1;
    }
  }

  /**
   * Removes the outdated ghosts of one set. Otherwise they would seem new after the ticks have
   * wrapped around.
   */
  private scrub(): void {
    const { ints, table } = this;
    const set = ints[Int.ghostScrub]! % ints[Int.ghostSets]!;
    ints[Int.ghostScrub] = set + 1;
    for (let way = set * WAYS; way < (set + 1) * WAYS; way++) {
      const word = table.get(way);
      if (word !== 0 && !this.isValid(word)) table.set(way, 0);
    }
  }
}

/** Returns a nonzero 15-bit fingerprint, shifted left to leave space for the "hot" bit. */
function fingerprint(mixed: number): number {
  return (mixed >>> 17) << 1 || 2;
}
