/** Reads the members of sets in the order of their hashes, which all large sets share. */
import { copyBytes } from '../../bytes/byte-ranges.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import { ItemTree } from '../../keyspace/trees/item-tree.js';
import { lengthBytes, writeLength } from '../../keyspace/trees/lengths.js';
import { HASH_BYTES } from '../../keyspace/trees/member-items.js';
import { compare } from '../../keyspace/trees/nodes.js';
import { readHash } from '../../keyspace/trees/small-scan.js';
import { readScore, SCORE_BYTES } from '../../keyspace/trees/sorted-set-items.js';
import { type Operand, openOperand } from './operands.js';

/** A cursor has this hash after its last member. No member has a negative one. */
export const END = -1;

export class Member {
  hash = END;
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
}

/** Compares as the items of a large set are ordered: by hash, length and bytes. */
export function compareMembers(one: Member, other: Member): number {
  return (
    one.hash - other.hash ||
    one.end - one.start - (other.end - other.start) ||
    compare(one.bytes, one.start, one.end, other.bytes, other.start, other.end)
  );
}

/** A copy of a member. Its bytes begin the item of a sorted set, and from 1 on that of a set. */
export class MemberKey extends Member {
  copy({ hash, bytes, start, end }: Member): void {
    const needed = 1 + HASH_BYTES + 5 + end - start;
    if (needed > this.bytes.length)
      this.bytes = new Uint8Array(Math.max(64, needed + (needed >>> 2)));
    const own = this.bytes;
    for (let at = 0; at < HASH_BYTES; at++) own[1 + at] = hash >>> (24 - 8 * at);
    this.hash = hash;
    this.start = writeLength(own, 1 + HASH_BYTES, end - start);
    this.end = this.start + end - start;
    copyBytes(own, this.start, bytes, start, end);
  }
}

export abstract class Cursor extends Member {
  /** The weighted score of the current member. */
  score = 0;
  /** The position among the cursors of a merge, in which their scores are combined. */
  rank = 0;
  abstract readonly heldBytes: number;
  /** Finds the current member. Call it first, and whenever the keyspace may have changed. */
  abstract read(): void;
  abstract next(): void;
  /** Continues with the first member that is not before the key, as the current one is. */
  abstract skipTo(key: MemberKey): void;
  close(): void {}
}

/** Returns the score in a result. It is never -0, which sorted sets do not distinguish from 0. */
export function weighted(score: number, weight: number, isCounted: boolean): number {
  return (isCounted ? 1 : score) * weight + 0;
}

type SortedItems = Pick<
  HeldTree,
  'bytes' | 'start' | 'end' | 'heldBytes' | 'exists' | 'read' | 'next' | 'skipTo' | 'close'
>;

export class TreeCursor extends Cursor {
  private readonly items: SortedItems;

  /** With `isHeld`, the set may change while it is read. */
  constructor(
    keyspace: StreamedView,
    private readonly operand: Operand,
    private readonly isCounted: boolean,
    isHeld: boolean,
  ) {
    super();
    const { tree } = openOperand(keyspace, operand);
    tree.seekAt(0);
    this.items = isHeld
      ? keyspace.holdTree(tree, Number.POSITIVE_INFINITY)
      : new PresentItems(tree);
  }

  get heldBytes(): number {
    return this.items.heldBytes;
  }

  read(): void {
    const { items } = this;
    const { hasScores, weight } = this.operand;
    this.hash = END;
    if (!items.exists()) return;
    items.read();
    const { bytes, start, end } = items;
    // After the items for finding members, a sorted set has those in the order of their scores.
    if (hasScores && bytes[start] !== 0) return;
    const at = hasScores ? start + 1 : start;
    this.hash = readHash(bytes, at);
    this.bytes = bytes;
    this.start = at + HASH_BYTES + lengthBytes(bytes[at + HASH_BYTES]!);
    this.end = hasScores ? end - SCORE_BYTES : end;
    this.score = weighted(hasScores ? readScore(bytes, this.end) : 1, weight, this.isCounted);
  }

  next(): void {
    this.items.next();
    this.read();
  }

  skipTo({ bytes, end }: MemberKey): void {
    this.items.next();
    this.items.skipTo(bytes, this.operand.hasScores ? 0 : 1, end);
    this.read();
  }

  override close(): void {
    this.items.close();
  }
}

/** Number of members that are compared before a search. */
const nearMembers = 8;

/** Reads a tree that does not change meanwhile. */
class PresentItems implements SortedItems {
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  readonly heldBytes = 0;
  private isPresent: boolean;
  private readonly tree: ItemTree;

  constructor({ nodes, root, charge }: ItemTree) {
    this.tree = new ItemTree(nodes, true);
    this.tree.open(root, charge);
    this.tree.seekAt(0);
    this.isPresent = this.tree.exists();
  }

  exists(): boolean {
    return this.isPresent;
  }

  read(): void {
    const { nodes } = this.tree;
    this.tree.read();
    this.bytes = nodes.bytes;
    this.start = nodes.start;
    this.end = nodes.end;
  }

  next(): void {
    this.isPresent = this.tree.next();
  }

  skipTo(item: Uint8Array, from: number, to: number): void {
    for (let left = nearMembers; this.isPresent && left > 0; left--) {
      this.read();
      if (compare(this.bytes, this.start, this.end, item, from, to) >= 0) return;
      this.next();
    }
    if (!this.isPresent) return;
    this.tree.seek(item, from, to);
    this.isPresent = this.tree.exists();
  }

  close(): void {}
}

/** A binary heap of cursors by their members, and by their ranks if these are equal. */
export class CursorHeap {
  private readonly cursors: Cursor[];

  constructor(cursors: readonly Cursor[]) {
    this.cursors = cursors.filter(({ hash }) => hash !== END).sort(compareCursors);
  }

  /** Undefined when all cursors have ended. */
  get first(): Cursor | undefined {
    return this.cursors[0];
  }

  /** Call after the first cursor has moved. Returns the number of levels that it took. */
  update(): number {
    const { cursors } = this;
    const moved = cursors[0]!.hash === END ? cursors.pop()! : cursors[0]!;
    if (cursors.length === 0) return 0;
    let at = 0;
    for (let child = 1; child < cursors.length; child = 2 * at + 1) {
      if (child + 1 < cursors.length && compareCursors(cursors[child + 1]!, cursors[child]!) < 0)
        child++;
      if (compareCursors(moved, cursors[child]!) < 0) break;
      cursors[at] = cursors[child]!;
      at = child;
    }
    cursors[at] = moved;
    return 31 - Math.clz32(at + 1);
  }
}

function compareCursors(one: Cursor, other: Cursor): number {
  return compareMembers(one, other) || one.rank - other.rank;
}
