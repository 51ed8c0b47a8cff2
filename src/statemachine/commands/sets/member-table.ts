/**
 * An open-addressing hash table for the union, intersection or difference of sets and sorted sets
 * (set-merge.ts). Large sets store their members in hash order, so they can be merged side by side,
 * but small sets don't. So the small ones are first combined in this table, which is then sorted
 * once, and read like one more large set.
 */
import { equalBytes } from '../../bytes/byte-ranges.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import { hashBytes } from '../../keyspace/records/key-hash.js';
import { Cursor, compareMembers, END, type MemberKey } from './member-cursors.js';

const comparedBytesPerProbe = 32;

/** Memory of a member in addition to its bytes. */
export const tableMemberBytes = 64;

/** The table is also a cursor over its members, once sort() has been called. */
export class MemberTable extends Cursor {
  /** Each member's combined score so far. */
  readonly scores: number[] = [];
  /** For an intersection or difference, how many sets other than the first contain each member. */
  readonly hits: number[] = [];
  /** Counts the probes, so that members crafted to collide are charged for the work they cause. */
  probes = 0;
  private readonly members = new PackedStrings();
  private readonly hashes: number[] = [];
  /** Each bucket holds a member's index plus 1, or 0 if it is empty. At most half are used. */
  private buckets = new Int32Array(16);
  /** The empty bucket where the last unsuccessful find() stopped. */
  private bucket = 0;
  /** The indexes of the members that sort() selected, in hash order. */
  private readonly order: number[] = [];
  /** The cursor's position in `order`. */
  private position = 0;

  get heldBytes(): number {
    return this.members.byteLength + this.members.count * tableMemberBytes;
  }

  /** Returns the member's index, or -1. */
  find(bytes: Uint8Array, start: number, end: number): number {
    const { buckets, members, hashes } = this;
    const mask = buckets.length - 1;
    const hash = hashBytes(bytes, start, end) & 0x7fffffff;
    const length = end - start;
    let bucket = hash & mask;
    for (; buckets[bucket] !== 0; bucket = (bucket + 1) & mask) {
      const index = buckets[bucket]! - 1;
      this.probes++;
      if (hashes[index] !== hash) continue;
      const from = members.start(index);
      if (members.end(index) - from !== length) continue;
      if (equalBytes(members.bytes, from, bytes, start, length)) return index;
      this.probes += Math.floor(length / comparedBytesPerProbe);
    }
    this.hash = hash;
    this.bucket = bucket;
    return -1;
  }

  /** Adds the member that find() has just missed. */
  add(bytes: Uint8Array, start: number, end: number, score: number): void {
    this.members.add(bytes, start, end);
    this.scores.push(score);
    this.hits.push(0);
    this.buckets[this.bucket] = this.hashes.push(this.hash);
    if (2 * this.hashes.length > this.buckets.length) this.grow();
  }

  private grow(): void {
    const { hashes } = this;
    const buckets = new Int32Array(2 * this.buckets.length);
    const mask = buckets.length - 1;
    for (let index = 0; index < hashes.length; index++) {
      let bucket = hashes[index]! & mask;
      while (buckets[bucket] !== 0) bucket = (bucket + 1) & mask;
      buckets[bucket] = index + 1;
    }
    this.buckets = buckets;
  }

  /**
   * Selects the members that have exactly this many hits, and sorts them for reading. An
   * intersection passes the number of other sets, and a union or difference passes 0. This
   * overwrites the buckets, so find() no longer works afterwards.
   */
  sort(hits: number): void {
    const { hashes, members, buckets: pairs } = this;
    let count = 0;
    for (let index = 0; index < hashes.length; index++) {
      if (this.hits[index] !== hits) continue;
      pairs[2 * count] = index;
      pairs[2 * count++ + 1] = hashes[index]!;
    }
    // Sort the (hash, index) pairs natively, which only leaves hash collisions to reorder.
    new BigUint64Array(pairs.buffer, 0, count).sort();
    for (let nth = 0; nth < count; nth++) this.order.push(pairs[2 * nth]!);
    const lengthOf = (index: number) => members.end(index) - members.start(index);
    this.order.sort(
      (one, other) =>
        hashes[one]! - hashes[other]! ||
        lengthOf(one) - lengthOf(other) ||
        members.compare(one, other),
    );
    this.bytes = members.bytes;
  }

  read(): void {
    const index = this.order[this.position];
    this.hash = index === undefined ? END : this.hashes[index]!;
    if (index === undefined) return;
    this.start = this.members.start(index);
    this.end = this.members.end(index);
    this.score = this.scores[index]!;
  }

  next(): void {
    this.position++;
    this.read();
  }

  skipTo(key: MemberKey): void {
    do this.next();
    while (this.hash !== END && compareMembers(this, key) < 0);
  }
}
