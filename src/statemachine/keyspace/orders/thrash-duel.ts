/**
 * Detects when clients loop over more keys than fit in memory (rule 6 in ../eviction/README.md),
 * using set dueling. Two samples of the keys, each 1/64 of the hashes, are always inserted the same
 * way: group A normally, and group B in thrash mode, which favors a few new keys so that part of a
 * loop stays cached. Each insert means that the key was missing, so if group A has clearly more
 * inserts than group B, all other keys use thrash mode too.
 */
import { type Header, Int } from '../memory/header.js';

const GROUP_A = 0;
const GROUP_B = 1;
/** Each sampled insert adds this to its group's counter. */
const WEIGHT = 16;
/** Both counters are halved after this many sampled inserts, so that old ones fade. */
const HALVE_EVERY = 1024;
/** In thrash mode, one in this many new keys reaches the main queue without being used. */
const LUCKY_EVERY = 32;

export class ThrashDuel {
  private readonly ints: Int32Array;

  constructor(header: Header) {
    this.ints = header.ints;
  }

  get seesLoop(): boolean {
    return this.ints[Int.duelA]! * 2 > this.ints[Int.duelB]! * 3 + 1024;
  }

  /** Counts the insert of a new key. Returns true if it must be inserted in thrash mode. */
  countInsert(hash: number): boolean {
    const group = hash >>> 26;
    if (group > GROUP_B) return this.seesLoop;
    this.count(group === GROUP_A ? Int.duelA : Int.duelB);
    return group === GROUP_B;
  }

  /** Call for each insert in thrash mode. Returns true for every 32nd. */
  isLucky(): boolean {
    const inserts = (this.ints[Int.thrashInserts]! + 1) % LUCKY_EVERY;
    this.ints[Int.thrashInserts] = inserts;
    return inserts === 0;
  }

  private count(counter: number): void {
    const { ints } = this;
    ints[counter] = ints[counter]! + WEIGHT;
    ints[Int.duelInserts] = ints[Int.duelInserts]! + 1;
    if (ints[Int.duelInserts]! < HALVE_EVERY) return;
    ints[Int.duelInserts] = 0;
    ints[Int.duelA] = ints[Int.duelA]! >>> 1;
    ints[Int.duelB] = ints[Int.duelB]! >>> 1;
  }
}
