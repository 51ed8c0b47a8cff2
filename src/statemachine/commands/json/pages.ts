/**
 * Stores a document as a sequence of pages, which are the items of one tree. A page's position in
 * that sequence is its "rank". Page 0 holds the root value. A value that fits in a page is packed
 * inline (packed.ts). A larger one is replaced by a stub, and gets its own pages:
 *
 * - A string has one page, which holds the packed string.
 * - An array has a B+ tree of pages. The leaves hold its elements. An inner page holds one
 *   reference per child: the child's number of pages (u32) and number of elements (u32).
 * - An object also has a B+ tree. The leaves hold its members, sorted by name hash, and each is
 *   preceded by a sequence number that records insertion order. A reference holds the child's
 *   lowest hash instead of an element count.
 *
 * Pages are in depth-first order, so each is followed by its descendants. Page counts can therefore
 * replace pointers, and any value's pages form one contiguous range.
 */
import { hashBytes } from '../../keyspace/records/key-hash.js';
import { Collection } from '../../keyspace/trees/collection.js';
import type { Nodes } from '../../keyspace/trees/nodes.js';
import { contentOf, countOf, endOf, type Kind, kindOf, Tag, weightOf } from './packed.js';

/** A page is only longer if it has a single entry, or names with the same hash. */
export const PAGE_BYTES = 1024;
export const REFERENCE_BYTES = 8;
/** Hashes are shortened by this many bits, so one double can hold a hash and a member's index. */
export const HASH_SHIFT = 4;

/** Returns the hash of the name at this position. */
export function hashOfName(bytes: Uint8Array, at: number): number {
  return hashBytes(bytes, contentOf(bytes, at), endOf(bytes, at)) >>> HASH_SHIFT;
}

/** A page as it was read. Its bytes are valid until the keyspace changes. */
export class Page {
  /** The parent page in the B+ tree, or null if this is its value's first page. */
  above: Page | null = null;
  /** The offset of this page's reference in the bytes of `above`. */
  referenceAt = 0;

  constructor(
    readonly rank: number,
    readonly bytes: Uint8Array,
    readonly start: number,
    readonly end: number,
  ) {}
}

export interface Pages {
  page(rank: number): Page;
}

/** The location of a value in a document, with links to its enclosing containers. */
export class JsonLocation {
  constructor(
    readonly page: Page,
    /** Where its entry begins, with the name if it is a member. */
    readonly entryAt: number,
    readonly at: number,
    /** The rank of the value's first page, or the rank that page would have if it existed. */
    readonly rank: number,
    readonly parent: JsonLocation | null,
    /** Its position in an array; -1 for a member and for the root. */
    readonly index: number,
  ) {}

  get bytes(): Uint8Array {
    return this.page.bytes;
  }

  get tag(): number {
    return this.page.bytes[this.at]!;
  }

  get kind(): Kind {
    return kindOf(this.tag);
  }

  get end(): number {
    return endOf(this.page.bytes, this.at);
  }

  get count(): number {
    return countOf(this.page.bytes, this.at);
  }

  get weight(): number {
    return weightOf(this.page.bytes, this.at);
  }

  /**
   * The offset of a member's name. In a packed object (`Tag.object`), the entry starts with the
   * name. In an object with its own pages, the sequence number comes first.
   */
  get nameAt(): number {
    return this.parent!.tag === Tag.object ? this.entryAt : endOf(this.page.bytes, this.entryAt);
  }

  /** The number of arrays and objects that enclose the value. */
  get depth(): number {
    let depth = 0;
    for (let above = this.parent; above !== null; above = above.parent) depth++;
    return depth;
  }
}

/** Returns the location of a standalone packed value. `rank` locates its pages, if it has any. */
export function locationOf(bytes: Uint8Array, at = 0, rank = 0): JsonLocation {
  return new JsonLocation(new Page(-1, bytes, at, endOf(bytes, at)), at, at, rank, null, -1);
}

export class Document extends Collection implements Pages {
  /** `count` is 1 if there is a document, whatever it contains. */
  constructor(nodes: Nodes) {
    super(nodes, 'unsorted');
  }

  /** Creates the document `null`. */
  override create(): void {
    super.create();
    this.tree.seekAt(0);
    this.tree.insert(Uint8Array.of(Tag.null), 0, 1);
    this.count = 1;
  }

  page(rank: number): Page {
    const { tree, nodes } = this;
    tree.seekAt(rank);
    tree.read();
    return new Page(rank, nodes.bytes, nodes.start, nodes.end);
  }
}
