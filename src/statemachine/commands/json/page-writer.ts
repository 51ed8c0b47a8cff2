/** Splits large packed values and overfull pages into a document's pages (pages.ts). */
import type { ItemTree } from '../../keyspace/trees/item-tree.js';
import { setWordAt, wordAt } from '../../keyspace/trees/nodes.js';
import { ByteBuffer } from './byte-buffer.js';
import {
  addInteger,
  addStub,
  contentOf,
  countOf,
  endOf,
  isStub,
  STUB_BYTES,
  type Stub,
  Tag,
  weightOf,
} from './packed.js';
import { HASH_SHIFT, hashOfName, PAGE_BYTES, REFERENCE_BYTES } from './pages.js';
import type { Work } from './work.js';

/** A page is either inserted at its rank, or overwrites the page that is there. */
type WriteMode = 'insert' | 'overwrite';

/**
 * An exclusive upper bound on the number of members in an object. To sort them, members() packs a
 * name's hash and the member's index into a double's 53 bits. The hash takes 32 - HASH_SHIFT of
 * those, which leaves the rest for the index.
 */
const MEMBER_RANGE = 2 ** (21 + HASH_SHIFT);
/** The steps charged for writing a page, in addition to those for its bytes. */
const PAGE_STEPS = 8;
/** The maximum length of a member's packed sequence number. */
const ORDER_BYTES_MAX = 5;
/** The functions that add to a buffer may reserve this much more than they write. */
const SPARE_BYTES = 32;

type Entries = Pick<ByteBuffer, 'bytes' | 'length'>;

/** Returns the length of a packed value in a page, where a long one is a stub. */
function lengthInPage(bytes: Uint8Array, at: number): number {
  const length = endOf(bytes, at) - at;
  return length <= PAGE_BYTES ? length : STUB_BYTES;
}

/**
 * Describes one level of a container's B+ tree. `rank` is where that level's first page goes. The
 * pages that its entries refer to must already be stored, starting at that rank.
 */
export interface Level {
  readonly isObject: boolean;
  /** 0 for the leaves, which hold elements or members. Higher levels hold references. */
  readonly height: number;
  readonly rank: number;
}

export class PageWriter {
  constructor(
    private readonly tree: ItemTree,
    private readonly work: Work,
  ) {}

  put(rank: number, mode: WriteMode, bytes: Uint8Array, start: number, end: number): void {
    const { tree, work } = this;
    work.add(PAGE_STEPS);
    work.addBytes(end - start);
    tree.seekAt(rank);
    if (mode === 'overwrite') tree.replace(bytes, start, end);
    else tree.insert(bytes, start, end);
  }

  /**
   * Adds a packed value to `out`, or its stub if it is too long for a page. Its pages then begin at
   * `rank`. Returns their number.
   */
  addValue(out: ByteBuffer, bytes: Uint8Array, at: number, rank: number): number {
    const end = endOf(bytes, at);
    if (end - at <= PAGE_BYTES) {
      out.add(bytes, at, end);
      return 0;
    }
    const count = countOf(bytes, at);
    if (bytes[at] === Tag.string) {
      this.put(rank, 'insert', bytes, at, end);
      addStub(out, { tag: Tag.stringStub, count, weight: 1, height: 0, next: 0 });
      return 1;
    }
    const isObject = bytes[at] === Tag.object;
    const entries = isObject ? this.members(bytes, at, rank) : this.elements(bytes, at, rank);
    const level = { isObject, height: 0, rank };
    const references = new ByteBuffer();
    this.split(references, entries, level, 'insert');
    const { weight, height } = this.addTop(references, level);
    const tag = isObject ? Tag.objectStub : Tag.arrayStub;
    addStub(out, { tag, count, weight, height, next: count });
    return weight;
  }

  /** Calls addValue() for each value from `start` to `end`. */
  addValues(out: ByteBuffer, bytes: Uint8Array, start: number, end: number, first: number): void {
    for (let at = start, rank = first; at < end; at = endOf(bytes, at)) {
      rank += this.addValue(out, bytes, at, rank);
    }
  }

  /** Returns the entries for the leaves of an array. They are only copied if one becomes a stub. */
  private elements(bytes: Uint8Array, array: number, first: number): Entries {
    const [start, end] = [contentOf(bytes, array), endOf(bytes, array)];
    let length = 0;
    for (let at = start; at < end; at = endOf(bytes, at)) length += lengthInPage(bytes, at);
    if (length === end - start) return { bytes: bytes.subarray(start, end), length };
    const out = new ByteBuffer(length + SPARE_BYTES);
    this.addValues(out, bytes, start, end, first);
    return out;
  }

  /** Returns the entries for the leaves of an object. */
  private members(bytes: Uint8Array, object: number, first: number): Entries {
    const count = countOf(bytes, object);
    let length = 0;
    const starts = new Int32Array(count);
    const sorted = new Float64Array(count);
    for (let nth = 0, at = contentOf(bytes, object); nth < count; nth++) {
      starts[nth] = at;
      sorted[nth] = hashOfName(bytes, at) * MEMBER_RANGE + nth;
      const value = endOf(bytes, at);
      length += ORDER_BYTES_MAX + value - at + lengthInPage(bytes, value);
      at = endOf(bytes, value);
    }
    const out = new ByteBuffer(length + SPARE_BYTES);
    let rank = first;
    for (const key of sorted.sort()) {
      const nth = key & (MEMBER_RANGE - 1);
      const value = endOf(bytes, starts[nth]!);
      addInteger(out, nth);
      out.add(bytes, starts[nth]!, value);
      rank += this.addValue(out, bytes, value, rank);
    }
    return out;
  }

  /**
   * Stores entries as pages of similar size, and appends their references to `out`. `mode` applies
   * to the first page, and the others are inserted after it.
   */
  split(out: ByteBuffer, entries: Entries, level: Level, mode: WriteMode): void {
    const { bytes, length } = entries;
    const { isObject, height } = level;
    const wanted = length / Math.ceil(length / PAGE_BYTES);
    const keyAt = (at: number) =>
      height > 0 ? wordAt(bytes, at + 4) : hashOfName(bytes, endOf(bytes, at));
    // Members whose names have the same hash must stay in one page.
    const isInside = (last: number, at: number) =>
      isObject && height === 0 && keyAt(last) === keyAt(at);
    for (let start = 0, { rank } = level; start < length; ) {
      let [at, last, weight, count] = [start, start, 1, 0];
      while (at < length) {
        const value = isObject && height === 0 ? endOf(bytes, endOf(bytes, at)) : at;
        const end = height > 0 ? at + REFERENCE_BYTES : endOf(bytes, value);
        const isFull = at - start >= wanted || end - start > PAGE_BYTES;
        if (isFull && at > start && !isInside(last, at)) break;
        if (height > 0) weight += wordAt(bytes, at);
        else if (isStub(bytes[value]!)) weight += weightOf(bytes, value);
        count += height > 0 ? wordAt(bytes, at + 4) : 1;
        last = at;
        at = end;
      }
      this.put(rank, start === 0 ? mode : 'insert', bytes, start, at);
      setWordAt(out.reserve(REFERENCE_BYTES), out.length, weight);
      setWordAt(out.bytes, out.length + 4, isObject ? keyAt(start) : count);
      out.length += REFERENCE_BYTES;
      rank += weight;
      start = at;
    }
  }

  /** Builds parent levels over the referenced pages, until a single root page remains. */
  addTop(references: ByteBuffer, level: Level): Pick<Stub, 'weight' | 'height'> {
    let { height } = level;
    let top = references;
    while (top.length > REFERENCE_BYTES) {
      const above = new ByteBuffer();
      this.split(above, top, { ...level, height: ++height }, 'insert');
      top = above;
    }
    return { weight: wordAt(top.bytes, 0), height };
  }
}
