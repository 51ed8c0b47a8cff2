/** Helpers with which the commands for lists find, read and change them. */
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

/** Collection.encoding of lists, by the names of Redis. */
export const Encoding = { listpack: 0, quicklist: 1 } as const;
/** The default of list-max-listpack-size in Redis, in bytes. */
const listpackBytesMax = 8 * 1024;
/** Length of the start and the end of a listpack. */
const listpackFrameBytes = 7;
/** Length of what a listpack adds to a short element, and what the tree charges for it. */
const [packedElementBytes, chargedElementBytes] = [2, 4];

/** Opens the list in argument 1 for a read, as openTree() does. */
export function openList(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
): ListItems | null | undefined {
  return openTree(context, args, reply, listCode, context.keyspace.collection(ListItems));
}

/** Lists in commands that may need more memory. */
export const growing: TreeKind = { code: listCode, event: 'l', grows: true };
/** The kind for commands that need no more memory. */
export const shrinking: TreeKind = { ...growing, grows: false };

/**
 * Changes the list in argument `key`, which is created if necessary. `change` returns the event to
 * report, or null if nothing has changed.
 */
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
 * Chooses the encoding of Redis 7.2, which returns to a listpack when half of the limit is left.
 * The length of a listpack is estimated: integers are shorter there.
 */
export function chooseEncoding(list: ListItems): void {
  const shorter = (chargedElementBytes - packedElementBytes) * list.count;
  const packedBytes = listpackFrameBytes + list.tree.charge - shorter;
  if (packedBytes > listpackBytesMax) list.encoding = Encoding.quicklist;
  else if (packedBytes <= listpackBytesMax / 2) list.encoding = Encoding.listpack;
}

/** Each item of a list is a string. */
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

/** The same object serves all replies, because each of them uses the result of locate() at once. */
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

/** Some consecutive elements: the number of the first one, and how many there are. */
export interface ElementRange {
  readonly from: number;
  readonly count: number;
}

/**
 * Finds the elements from `first` to `last` of a list, where negative numbers count from its end.
 */
export function rangeOf(first: number, last: number, length: number): ElementRange {
  const from = Math.max(0, first < 0 ? length + first : first);
  const end = Math.min(length, (last < 0 ? length + last : last) + 1);
  return from < end ? { from, count: end - from } : { from: 0, count: 0 };
}

/** Returns the most work of comparing an element with `count` of those in a list. */
export function stepsOfSearch(
  budget: Budget,
  list: ListItems,
  element: Uint8Array,
  count: number,
): number {
  const bytes = Math.min(count * element.length, list.tree.charge);
  return count + bytes / (budget.countsRealCost ? copiedBytesPerStep : comparedBytesPerStep);
}
