/** Shared helpers that the sorted set commands use to open, read and change a sorted set. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { MemberItem, SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { type ItemRange, type ItemStrings, replyItems } from '../../values/item-replies.js';
import { changeTree, openTree, type TreeKind } from '../../values/tree-access.js';

/** The code of the type, as stored in the keyspace. */
export const sortedSetCode = 10;

/** The values of Collection.encoding for sorted sets, named as in OBJECT ENCODING. */
export const Encoding = { listpack: 0, skiplist: 1 } as const;
/** The defaults of zset-max-listpack-entries and zset-max-listpack-value in Redis. */
const listpackMembersMax = 128;
const listpackStringMax = 64;

export const growing: TreeKind = { code: sortedSetCode, event: 'z', grows: true };
export const shrinking: TreeKind = { ...growing, grows: false };

/** Calls openTree() for the sorted set in argument 1. */
export function openSortedSet(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
): SortedSetItems | null | undefined {
  return openTree(context, args, reply, sortedSetCode, context.keyspace.collection(SortedSetItems));
}

/** Calls changeTree() for a sorted set, with at most one event to report. */
export function changeSortedSet(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  kind: TreeKind,
  change: (set: SortedSetItems) => string | null,
  key = 1,
): void {
  changeTree(context, args, reply, kind, context.keyspace.collection(SortedSetItems), change, key);
}

/** Adds a member, or changes its score. Returns true if the member is new. */
export function addMember(
  set: SortedSetItems,
  score: number,
  bytes: Uint8Array,
  from: number,
  to: number,
): boolean {
  const isNew = set.add(score, bytes, from, to);
  if (isNew) chooseEncoding(set, to - from);
  return isNew;
}

/** Call after a member of this length was added. */
export function chooseEncoding(set: SortedSetItems, length: number): void {
  const isLarge = length > listpackStringMax || set.count > listpackMembersMax;
  if (isLarge) set.encoding = Encoding.skiplist;
}

/** Removes `count` members, starting at rank `from`. A large range is freed lazily. */
export function removeRange(
  { keyspace }: ApplyContext,
  set: SortedSetItems,
  from: number,
  count: number,
): void {
  set.removeRange(from, count, (...part) => keyspace.dropNodes(...part));
}

/**
 * How members appear in a reply:
 *
 *   member  [a, b]
 *   flat    [a, 1, b, 2]
 *   arrays  [[a, 1], [b, 2]]
 *   pairs   like arrays in RESP3, and like flat in RESP2
 */
export type MemberForm = 'member' | 'flat' | 'pairs' | 'arrays';

/** Finds the member's name in the items of a sorted set, and then its score if that is wanted. */
export class MemberStrings implements ItemStrings {
  start = 0;
  end = 0;
  number: number | undefined = undefined;
  readonly count: number;
  readonly isPaired: boolean;
  readonly isNested: boolean;
  private readonly item = new MemberItem();

  constructor(form: MemberForm) {
    this.count = form === 'member' ? 1 : 2;
    this.isPaired = form === 'pairs';
    this.isNested = form === 'arrays';
  }

  locate(nth: number, bytes: Uint8Array, start: number, end: number): void {
    const { item } = this;
    item.read(bytes, start, end);
    this.start = item.start;
    this.end = item.end;
    this.number = nth === 0 ? undefined : item.score;
  }
}

/** Replies with members of an open sorted set. `range.from` is the rank of the first one. */
export function replyMembers(
  { keyspace }: ReadContext,
  set: SortedSetItems,
  range: ItemRange,
  strings: MemberStrings,
  reply: ReplySink,
): void {
  const from = set.membersFrom + range.from;
  replyItems(keyspace, set.tree, strings, reply, { ...range, from });
}
