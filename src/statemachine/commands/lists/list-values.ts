/** Shared helpers that the list commands use to open, read and change a list. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { type Budget, comparedBytesPerStep, copiedBytesPerStep } from '../../bytes/budget.js';
import { equalBytes } from '../../bytes/byte-ranges.js';
import { ListItems } from '../../keyspace/trees/list-items.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import type { ItemStrings } from '../../values/item-replies.js';
import { changeTree, openTree, type TreeKind } from '../../values/tree-access.js';

/** The code of the type, as stored in the keyspace. */
export const listCode = 11;

/** The values of Collection.encoding for lists, named as in OBJECT ENCODING. */
export const Encoding = { listpack: 0, quicklist: 1 } as const;
/** The default of list-max-listpack-size in Redis, in bytes. */
const listpackBytesMax = 8 * 1024;
/** The size of a listpack's header plus its terminator. */
const listpackFrameBytes = 7;
/** The overhead per short element in a listpack, and in our tree's charge. */
const [packedElementBytes, chargedElementBytes] = [2, 4];

/** Calls openTree() for the list in argument 1. */
export function openList(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
): ListItems | null | undefined {
  return openTree(context, args, reply, listCode, context.keyspace.collection(ListItems));
}

export const growing: TreeKind = { code: listCode, event: 'l', grows: true };
export const shrinking: TreeKind = { ...growing, grows: false };

/** Calls changeTree() for a list, with at most one event to report. */
export function changeList(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  change: (list: ListItems) => string | null,
  kind: TreeKind = growing,
  key = 1,
): void {
  const changeAndChoose = (list: ListItems) => {
    const event = change(list);
    if (event !== null) chooseEncoding(list);
    return event;
  };
  const lists = context.keyspace.collection(ListItems);
  changeTree(context, args, reply, kind, lists, changeAndChoose, key);
}

/**
 * Chooses the encoding that Redis 7.2 would report. A quicklist only turns back into a listpack
 * when it shrinks to half the limit. The listpack size is an estimate, because Redis stores
 * integers more compactly.
 */
export function chooseEncoding(list: ListItems): void {
  const shorter = (chargedElementBytes - packedElementBytes) * list.count;
  const packedBytes = listpackFrameBytes + list.tree.charge - shorter;
  if (packedBytes > listpackBytesMax) list.encoding = Encoding.quicklist;
  else if (packedBytes <= listpackBytesMax / 2) list.encoding = Encoding.listpack;
}

/** Presents each list item as a single string, which is the element. */
export class ListStrings implements ItemStrings {
  readonly count = 1;
  readonly isPaired = false;
  start = 0;
  end = 0;

  locate(_nth: number, _bytes: Uint8Array, start: number, end: number): void {
    this.start = start;
    this.end = end;
  }
}

/** All replies can share this object, because each uses the result of locate() immediately. */
export const elements = new ListStrings();

/** Returns true if the bytes from start to end are the element. */
export function isElement(
  element: Uint8Array,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  const { length } = element;
  return end - start === length && equalBytes(bytes, start, element, 0, length);
}

/** A range of consecutive elements: the index of the first, and their number. */
export interface ElementRange {
  readonly from: number;
  readonly count: number;
}

/** Resolves an inclusive index range as LRANGE does, where negative indexes count from the end. */
export function rangeOf(first: number, last: number, length: number): ElementRange {
  const from = Math.max(0, first < 0 ? length + first : first);
  const end = Math.min(length, (last < 0 ? length + last : last) + 1);
  return from < end ? { from, count: end - from } : { from: 0, count: 0 };
}

/** Returns an upper bound on the steps for comparing `element` with `count` list elements. */
export function stepsOfSearch(
  budget: Budget,
  list: ListItems,
  element: Uint8Array,
  count: number,
): number {
  const bytes = Math.min(count * element.length, list.tree.charge);
  return count + bytes / (budget.countsRealCost ? copiedBytesPerStep : comparedBytesPerStep);
}
