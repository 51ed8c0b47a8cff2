/** Shared helpers that the hash commands use to open, read and change a hash. */

import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { HashItems, TIMED } from '../../keyspace/trees/hash-items.js';
import { lengthBytes, readLength } from '../../keyspace/trees/lengths.js';
import { DEADLINE_BYTES } from '../../keyspace/trees/member-deadlines.js';
import type { ExpiredTest, MemberItems } from '../../keyspace/trees/member-items.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { type ItemStrings, replyItem } from '../../values/item-replies.js';
import { changeTree, openTree, type TreeKind } from '../../values/tree-access.js';

/** The code of the type, as stored in the keyspace. */
export const hashCode = 8;

/** The values of Collection.encoding for hashes, named as in OBJECT ENCODING. */
export const Encoding = { listpack: 0, hashtable: 1, listpackex: 2 } as const;
/** The defaults of hash-max-listpack-entries and hash-max-listpack-value in Redis. */
const listpackFieldsMax = 512;
const listpackStringMax = 64;

/** Calls openTree() for the hash in argument 1. */
export function openHash(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
): HashItems | null | undefined {
  return openTree(context, args, reply, hashCode, context.keyspace.collection(HashItems));
}

/** Returns true if the hash has the field in argument `field`, and moves to that field. */
export function finds(hash: HashItems | null, args: Args, field: number): hash is HashItems {
  return hash?.find(args.bytes, args.start(field), args.end(field)) ?? false;
}

/** Replies with the value of the field in an argument. */
export function replyValue(
  { keyspace }: ReadContext,
  hash: HashItems | null,
  args: Args,
  field: number,
  reply: ReplySink,
): void {
  if (!finds(hash, args, field)) return reply.nil();
  hash.readValue();
  const { bytes, start, end } = hash.tree.nodes;
  if (end - start < agreedLimits.streamedValueBytesMin) reply.bulk(bytes, start, end);
  else replyItem(keyspace, hash.tree, new HashStrings(hash, 'values'), reply);
}

export const growing: TreeKind = { code: hashCode, event: 'h', grows: true };
/** The TreeKind for commands that don't add fields. */
export const shrinking: TreeKind = { ...growing, grows: false };

/** Collects the argument indexes of the changed fields, or is null if no listener needs them. */
export type ChangedFields = number[] | null;

/** Calls changeTree() for the hash in argument 1. */
export function changeHash(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  change: (hash: HashItems, changed: ChangedFields) => string | readonly string[] | null,
  kind: TreeKind = growing,
): void {
  changeFields(context, args, reply, kind, context.keyspace.collection(HashItems), change);
}

/** Calls changeTree() for a hash or set, and also reports which fields each event is about. */
export function changeFields<Items extends HashItems>(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  kind: TreeKind,
  items: Items,
  change: (items: Items, changed: ChangedFields) => string | readonly string[] | null,
): void {
  const { keyspace, database } = context;
  if (keyspace.listener?.fieldEvent === undefined) {
    return changeTree(context, args, reply, kind, items, () => change(items, null));
  }
  const changed: number[] = [];
  const afterEvent = (name: string) => {
    const fields = changed.map((at) => args.view(at));
    keyspace.listener?.fieldEvent?.(kind.event, name, args.view(1), database, fields);
  };
  changeTree(context, args, reply, { ...kind, afterEvent }, items, () => change(items, changed));
}

/**
 * Sets the field in argument `field` to the bytes from `start` to `end`. `deadline` (deadline.ts)
 * must be in the future, or 0 for none. Returns true if the field is new.
 */
export function setField(
  hash: HashItems,
  args: Args,
  field: number,
  value: Uint8Array,
  start: number,
  end: number,
  deadline = 0,
): boolean {
  const { bytes } = args;
  const from = args.start(field);
  const to = args.end(field);
  const isNew =
    deadline === 0
      ? hash.set(bytes, from, to, value, start, end)
      : hash.setUntil(bytes, from, to, value, start, end, deadline);
  chooseEncoding(hash, args.length(field), end - start);
  return isNew;
}

/** Like setField(), but keeps the field's current deadline. */
export function updateField(
  hash: HashItems,
  args: Args,
  field: number,
  value: Uint8Array,
  start: number,
  end: number,
): void {
  hash.update(args.bytes, args.start(field), args.end(field), value, start, end);
  chooseEncoding(hash, args.length(field), end - start);
}

/** Like setField(), but takes the field as bytes instead of as an argument index. */
export function setString(
  hash: HashItems,
  field: Uint8Array,
  value: Uint8Array,
  deadline = 0,
): boolean {
  const item = [field, 0, field.length, value, 0, value.length] as const;
  const isNew = deadline === 0 ? hash.set(...item) : hash.setUntil(...item, deadline);
  chooseEncoding(hash, field.length, value.length);
  return isNew;
}

function chooseEncoding(hash: HashItems, fieldBytes: number, valueBytes: number): void {
  const isLong = fieldBytes > listpackStringMax || valueBytes > listpackStringMax;
  if (isLong || hash.count > listpackFieldsMax) hash.encoding = Encoding.hashtable;
  else if (hash.hasDeadlines && hash.encoding === Encoding.listpack) {
    hash.encoding = Encoding.listpackex;
  }
}

/** Finds the field and the value in the items of a hash. */
export class HashStrings implements ItemStrings {
  start = 0;
  end = 0;
  readonly count: number;
  readonly isExpired: ExpiredTest | null;
  /** A copy of MemberItems.skipped. */
  private readonly skipped: number;

  constructor(
    hash: MemberItems,
    private readonly wanted: 'fields' | 'values' | 'both',
    readonly isPaired = false,
  ) {
    this.skipped = hash.skipped;
    this.isExpired = hash.expiredTest();
    this.count = wanted === 'both' ? 2 : 1;
  }

  locate(nth: number, bytes: Uint8Array, start: number, end: number): void {
    const isTimed = bytes[start + this.skipped] === TIMED;
    const at = start + this.skipped + (isTimed ? 1 : 0);
    const from = at + lengthBytes(bytes[at]!);
    const to = from + readLength(bytes, at);
    const isField = nth === 0 && this.wanted !== 'values';
    this.start = isField ? from : to + (isTimed ? DEADLINE_BYTES : 0);
    this.end = isField ? to : end;
  }
}
