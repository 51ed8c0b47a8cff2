/**
 * A document is a sequence of pages, which are the items of one tree. Page 0 holds the root. A
 * value of at most a page is packed (packed.ts), and a longer one is a stub with pages of its own:
 *
 * - A string has one page, which holds it packed.
 * - An array has a B+ tree of pages. Leaves hold its elements. The others hold a reference for each
 *   child: its number of pages u32, and of elements u32.
 * - An object has one too. Leaves hold its members, sorted by the hashes of their names, each after
 *   an integer that gives its place in the order. References have the least hash of their child.
 *
 * Each page is followed by those below it, in the order of its entries. So numbers of pages take
 * the place of addresses, and the pages of any value are one range of the tree.
 */
import { hashBytes } from '../../keyspace/records/key-hash.js';
import { Collection } from '../../keyspace/trees/collection.js';
import type { Nodes } from '../../keyspace/trees/nodes.js';
import { contentOf, countOf, endOf, type Kind, kindOf, Tag, weightOf } from './packed.js';

/** A page is only longer if it has a single entry, or names with the same hash. */
export const PAGE_BYTES = 1024;
export const REFERENCE_BYTES = 8;
/** The bits of a hash leave room in a double for the number of a member, to sort both together. */
export const HASH_SHIFT = 4;

/** Returns the hash of the name at this position. */
export function hashOfName(bytes: Uint8Array, at: number): number {
  return hashBytes(bytes, contentOf(bytes, at), endOf(bytes, at)) >>> HASH_SHIFT;
}

/** A page as it was read. Its bytes are valid until the keyspace changes. */
export class Page {
  /** The page with the reference to this one, or null if this is the first page of its value. */
  above: Page | null = null;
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

/** A value in a document, and the way to it. */
export class Place {
  constructor(
    readonly page: Page,
    /** Where its entry begins, with the name if it is a member. */
    readonly entryAt: number,
    readonly at: number,
    /** The rank of its first page, or that which it would have. */
    readonly rank: number,
    readonly parent: Place | null,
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

  /** The position of the name of a member. */
  get nameAt(): number {
    return this.parent!.tag === Tag.object ? this.entryAt : endOf(this.page.bytes, this.entryAt);
  }

  /** Number of the arrays and objects around it. */
  get depth(): number {
    let depth = 0;
    for (let above = this.parent; above !== null; above = above.parent) depth++;
    return depth;
  }
}

/** Returns the place of a value that is in no document. `rank` is that of its pages, if any. */
export function placeOf(bytes: Uint8Array, at = 0, rank = 0): Place {
  return new Place(new Page(-1, bytes, at, endOf(bytes, at)), at, at, rank, null, -1);
}

export class Document extends Collection implements Pages {
  /** `count` is 1 if there is a document, whatever it contains. */
  constructor(nodes: Nodes) {
    super(nodes, false);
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
