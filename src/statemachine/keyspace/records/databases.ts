/**
 * Maps the databases of SELECT to internal numbers. A record holds the internal number of its key's
 * database, so SWAPDB only swaps two entries of the map. Keys are counted for every internal number
 * except 0, whose count is the rest.
 */
import { DATABASE_MAP, DATABASE_SIZES, DATABASE_TTLS, type Header, Int } from '../memory/header.js';

export const DATABASES_MAX = 16;
const PLACE_BITS = 4;
const PLACE_MASK = 15;
const PLACES_PER_WORD = 8;

export class Databases {
  private readonly ints: Int32Array;

  constructor(header: Header) {
    this.ints = header.ints;
  }

  /** Returns the internal number, which records hold. The map is zero where nothing was swapped. */
  internal(database: number): number {
    const word = this.ints[DATABASE_MAP + (database >>> 3)]!;
    return ((word >>> ((database & (PLACES_PER_WORD - 1)) * PLACE_BITS)) & PLACE_MASK) ^ database;
  }

  /** Returns the database as clients name it. */
  external(internal: number): number {
    if (this.internal(internal) === internal) return internal;
    for (let database = 0; database < DATABASES_MAX; database++) {
      if (this.internal(database) === internal) return database;
    }
    return internal;
  }

  swap(one: number, other: number): void {
    const place = this.internal(one);
    this.place(one, this.internal(other));
    this.place(other, place);
  }

  private place(database: number, internal: number): void {
    const at = DATABASE_MAP + (database >>> 3);
    const shift = (database & (PLACES_PER_WORD - 1)) * PLACE_BITS;
    const others = this.ints[at]! & ~(PLACE_MASK << shift);
    this.ints[at] = others | ((internal ^ database) << shift);
  }

  /** Adjusts the number of keys by 1 for a new key or by -1 for a removed one. */
  countKey(internal: number, difference: number): void {
    if (internal !== 0) this.ints[DATABASE_SIZES + internal - 1]! += difference;
  }

  countTtl(internal: number, difference: number): void {
    if (internal !== 0) this.ints[DATABASE_TTLS + internal - 1]! += difference;
  }

  size(internal: number): number {
    return this.counted(internal, DATABASE_SIZES, Int.size);
  }

  keysWithTtl(internal: number): number {
    return this.counted(internal, DATABASE_TTLS, Int.keysWithTtl);
  }

  private counted(internal: number, counts: number, total: number): number {
    if (internal !== 0) return this.ints[counts + internal - 1]!;
    let rest = this.ints[total]!;
    for (let other = 1; other < DATABASES_MAX; other++) rest -= this.ints[counts + other - 1]!;
    return rest;
  }
}
