/**
 * Replies with strings from the items of a tree: all items, or one of them. Long replies are sent
 * in pieces and show the items as they were at the time of the command.
 */
import { agreedLimits } from '../../agreed-limits.js';
import { pieceBytesOf, type ReplySink, type StreamedReply } from '../../resp/reply-sink.js';
import type { StreamedView } from '../keyspace/keyspace-view.js';
import type { HeldTree } from '../keyspace/trees/held-tree.js';
import type { ItemTree } from '../keyspace/trees/item-tree.js';
import type { ExpiredTest } from '../keyspace/trees/member-items.js';
import { bulkHeader, lineEnd } from './streamed-replies.js';

/** Finds the strings of a reply in an item, such as the field and the value of a hash. */
export interface ItemStrings {
  /** Number of strings in each item. */
  readonly count: number;
  /** True if each item's strings get their own array in RESP3, but stay flat in RESP2. */
  readonly isPaired: boolean;
  /** Position of the string that locate() found. */
  readonly start: number;
  readonly end: number;
  /** True if each item's strings are wrapped in their own array even in RESP2. */
  readonly isNested?: boolean;
  /** The number that locate() found in place of a string, such as the score of a member. */
  readonly number?: number | undefined;
  /** What locate() encoded for DUMP in place of a string. */
  readonly encoded?: Uint8Array | undefined;
  /** The result of MemberItems.expiredTest(), if members can expire. */
  readonly isExpired?: ExpiredTest | null;
  /** Finds a string, counted from 0, in the item from start to end. */
  locate(nth: number, bytes: Uint8Array, start: number, end: number): void;
}

/** A range of consecutive items in a tree. */
export interface ItemRange {
  /** The index of the first item to send. */
  readonly from: number;
  /** Number of items to send. That many must exist. */
  readonly count: number;
  /** True to go backwards from the first item. */
  readonly isReversed?: boolean;
}

/**
 * Selects which of the visited items are sent. Returns how many of the next `limit` items to skip
 * before the next selected one, or `limit` if none of them is selected.
 */
export type Choice = (limit: number) => number;

const all: Choice = () => 0;

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 500;
/** Approximate length of an encoded number. */
const numberBytes = 16;
/** Checking whether an item has expired takes about as long as sending this many bytes. */
const checkedItemBytes = 32;

/**
 * Replies with the strings of the chosen items of an open tree. The caller has written the array
 * header.
 */
export function replyItems(
  keyspace: StreamedView,
  tree: ItemTree,
  strings: ItemStrings,
  reply: ReplySink,
  { from, count, isReversed = false }: ItemRange = { from: 0, count: tree.size },
  choose: Choice = all,
): void {
  if (count === 0) return;
  tree.seekAt(from);
  // Estimate the reply's size from the average item. `tree.size` has to add up the counts of the
  // root's children, so skip the estimate if the whole tree is too small to be streamed.
  const length =
    tree.charge < agreedLimits.streamedPieceBytes ? 0 : (tree.charge / tree.size) * count;
  if (length > agreedLimits.streamedPieceBytes && reply.defers(length)) {
    return reply.late(
      new ItemsReply(keyspace.streamedReads.holdTree(tree, count, isReversed), strings, choose),
    );
  }
  for (let left = count, sent = 0; left > 0; left--) {
    // The items of the range may be far longer than the average.
    if (sent > agreedLimits.streamedPieceBytes && reply.isFull === true) {
      return reply.late(
        new ItemsReply(keyspace.streamedReads.holdTree(tree, left, isReversed), strings, choose),
      );
    }
    if (isLive(tree, strings) && choose(1) === 0) {
      replyItem(keyspace, tree, strings, reply);
      sent += tree.nodes.end - tree.nodes.start;
    }
    if (isReversed) tree.previous();
    else tree.next();
  }
}

function isLive(tree: ItemTree, { isExpired }: ItemStrings): boolean {
  if (!isExpired) return true;
  tree.read();
  return !isExpired(tree.nodes.bytes, tree.nodes.start);
}

/** Returns how many of the range's first items fit in `bytesMax`, but at least one. */
export function countWithin(
  tree: ItemTree,
  { from, count, isReversed = false }: ItemRange,
  bytesMax: number,
): number {
  if (tree.charge <= bytesMax) return count;
  tree.seekAt(from);
  let bytes = 0;
  for (let taken = 0; taken < count; taken++) {
    tree.read();
    bytes += tree.nodes.end - tree.nodes.start;
    if (bytes > bytesMax && taken > 0) return taken;
    if (isReversed) tree.previous();
    else tree.next();
  }
  return count;
}

/** Replies with the strings of the current item of an open tree. */
export function replyItem(
  keyspace: StreamedView,
  tree: ItemTree,
  strings: ItemStrings,
  reply: ReplySink,
): void {
  tree.read();
  const { bytes, start, end } = tree.nodes;
  if (end - start >= agreedLimits.streamedValueBytesMin && reply.defers(end - start)) {
    return reply.late(new ItemsReply(keyspace.streamedReads.holdTree(tree, 1), strings, all));
  }
  begin(strings, reply);
  for (let nth = 0; nth < strings.count; nth++) {
    strings.locate(nth, bytes, start, end);
    if (strings.number === undefined) reply.bulk(bytes, strings.start, strings.end);
    else reply.double(strings.number);
  }
}

/** Writes the array header for one item's strings, if they need one. */
function begin({ isPaired, isNested = false, count }: ItemStrings, reply: ReplySink): void {
  if (isPaired) reply.pair();
  else if (isNested) reply.array(count);
}

class ItemsReply implements StreamedReply {
  readonly length = 0;
  /** The index of the string being sent, within the current item. */
  private nth = 0;
  /** True if the current item is part of the reply. */
  private isWanted = false;
  /** How much of the current string has been sent. */
  private sent = 0;

  constructor(
    private readonly held: HeldTree,
    private readonly strings: ItemStrings,
    private readonly choose: Choice,
  ) {}

  get heldBytes(): number {
    return overheadBytes + this.held.heldBytes;
  }

  next(reply: ReplySink): boolean {
    const { held, strings } = this;
    const pieceBytes = pieceBytesOf(reply, agreedLimits.streamedPieceBytes);
    for (let left = pieceBytes; left > 0; ) {
      if (!held.exists()) return true;
      if (!this.isWanted) {
        left -= (strings.isExpired ? checkedItemBytes : lineEnd.length) * this.seekWanted(left);
        continue;
      }
      held.read();
      if (this.isAtItem) begin(strings, reply);
      strings.locate(this.nth, held.bytes, held.start, held.end);
      if (strings.number !== undefined) {
        reply.double(strings.number);
        left -= numberBytes;
        this.advance();
        continue;
      }
      const length = strings.end - strings.start;
      const to = Math.min(length, this.sent + pieceBytes);
      this.send(reply, to, length);
      left -= to - this.sent + lineEnd.length;
      this.sent = to;
      if (to === length) this.advance();
    }
    return false;
  }

  /**
   * Skips up to `limit` items to reach the next one to send, and returns how many it skipped. If
   * items can expire, it only checks the current one, and always returns 1 for that work.
   */
  private seekWanted(limit: number): number {
    const { held, strings, choose } = this;
    if (strings.isExpired) {
      held.read();
      this.isWanted = !strings.isExpired(held.bytes, held.start) && choose(1) === 0;
      if (!this.isWanted) held.next();
      return 1;
    }
    const end = Math.min(limit, held.left);
    const passed = choose(end);
    this.isWanted = passed < end;
    held.skip(passed);
    return passed;
  }

  /** True before the first string of an item. */
  private get isAtItem(): boolean {
    return this.nth === 0 && this.sent === 0;
  }

  /** Sends the current string up to `to`. */
  private send(reply: ReplySink, to: number, length: number): void {
    const { bytes } = this.held;
    const { start } = this.strings;
    if (to - this.sent === length) return reply.bulk(bytes, start, start + length);
    if (this.sent === 0) reply.raw(bulkHeader(length));
    reply.raw(bytes.subarray(start + this.sent, start + to));
    if (to === length) reply.raw(lineEnd);
  }

  private advance(): void {
    this.sent = 0;
    this.nth = (this.nth + 1) % this.strings.count;
    if (this.nth > 0) return;
    this.held.next();
    this.isWanted = false;
  }

  close(): void {
    this.held.close();
  }
}
