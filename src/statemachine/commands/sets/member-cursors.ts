/**
 * Cursors for merging sets. Every large set stores its members in hash order, so several sets can
 * be read side by side, as in a merge join.
 */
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

const lengthBytesMax = 5;

/** The hash of an exhausted cursor. Real hashes are never negative. */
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

/**
 * A copy of a member, encoded as a search key: a zero byte, the hash, the length and the member.
 * That is how a sorted set's item starts. A set's item starts the same way, without the zero byte.
 */
export class MemberKey extends Member {
  copy({ hash, bytes, start, end }: Member): void {
    const needed = 1 + HASH_BYTES + lengthBytesMax + end - start;
    if (needed > this.bytes.length)
      this.bytes = new Uint8Array(Math.max(64, needed + (needed >>> 2)));
    const keyBytes = this.bytes;
    for (let at = 0; at < HASH_BYTES; at++) keyBytes[1 + at] = hash >>> (24 - 8 * at);
    this.hash = hash;
    this.start = writeLength(keyBytes, 1 + HASH_BYTES, end - start);
    this.end = this.start + end - start;
    copyBytes(keyBytes, this.start, bytes, start, end);
  }
}

export abstract class Cursor extends Member {
  /** The weighted score of the current member. */
  score = 0;
  /** This cursor's position in the merge, which fixes the order in which scores are combined. */
  rank = 0;
  abstract readonly heldBytes: number;
  /** Finds the current member. Call it first, and whenever the keyspace may have changed. */
  abstract read(): void;
  abstract next(): void;
  /** Advances to the first member at or after `key`. The current member must be before it. */
  abstract skipTo(key: MemberKey): void;
  close(): void {}
}

/**
 * Applies a weight to a score, or to 1 if `isCounted` is true. Never returns -0, which sorted sets
 * treat as 0.
 */
export function weighted(score: number, weight: number, isCounted: boolean): number {
  return (isCounted ? 1 : score) * weight + 0;
}

export type SortedItems = Pick<
  HeldTree,
  'bytes' | 'start' | 'end' | 'heldBytes' | 'exists' | 'read' | 'next' | 'skipTo' | 'close'
>;

/** If `isHeld`, the result is a frozen view, so the set may change in the meantime. */
export function itemsOf(keyspace: StreamedView, tree: ItemTree, isHeld: boolean): SortedItems {
  tree.seekAt(0);
  return isHeld
    ? keyspace.streamedReads.holdTree(tree, Number.POSITIVE_INFINITY)
    : new PresentItems(tree);
}

/** Reads one of the merge's inputs, if it has no deadlines. */
export class TreeCursor extends Cursor {
  private readonly items: SortedItems;

  constructor(
    keyspace: StreamedView,
    private readonly operand: Operand,
    private readonly isCounted: boolean,
    isHeld: boolean,
  ) {
    super();
    this.items = itemsOf(keyspace, openOperand(keyspace, operand).tree, isHeld);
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
    // A sorted set's hash-ordered items start with 0. Its score-ordered items follow them.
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

/** skipTo() scans this many members linearly before it searches the tree. */
const nearMembers = 8;

/** Reads a live tree directly, so the tree must not change in the meantime. */
class PresentItems implements SortedItems {
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  readonly heldBytes = 0;
  /** False once the position is past the last item. */
  private isPresent: boolean;
  private readonly tree: ItemTree;

  constructor({ nodes, root, charge }: ItemTree) {
    this.tree = new ItemTree(nodes, 'sorted');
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

/** A binary min-heap of cursors, ordered by current member and then by rank. */
export class CursorHeap {
  private readonly cursors: Cursor[];

  constructor(cursors: readonly Cursor[]) {
    this.cursors = cursors.filter(({ hash }) => hash !== END).sort(compareCursors);
  }

  /** Undefined when all cursors have ended. */
  get first(): Cursor | undefined {
    return this.cursors[0];
  }

  /** Restores the heap after the first cursor has moved. Returns how many levels it sifted down. */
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
