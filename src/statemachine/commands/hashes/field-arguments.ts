/** Parses and validates the arguments that the expiry commands of hashes and sets share. */

import { Level } from '../../../levels.js';
import { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { HashItems } from '../../keyspace/trees/hash-items.js';
import { DEADLINE_MAX_MS } from '../../keyspace/trees/member-deadlines.js';
import { machineLimits } from '../../limits.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { levelIf } from '../../specs/newer-options.js';
import { integerAt, notAnInteger } from '../../specs/spec-helpers.js';
import { type ExpireUnit, inSeconds, isAbsolute } from '../../values/expire-time.js';
import type { ExpiringType } from './expiring-type.js';
import { finds, hashCode } from './hash-values.js';

/**
 * Checks `FIELDS numfields field [field ...]`, which must begin at argument `at` and end the
 * command. Returns an error text or null. `invalidCount` replaces the text for an invalid number.
 */
export function fieldsError(
  { keyword, noun }: ExpiringType,
  args: Args,
  at: number,
  invalidCount?: string,
): string | null {
  if (at + 1 >= args.count || !args.is(at, keyword)) {
    return `ERR Mandatory argument ${keyword} is missing or not at the right position`;
  }
  const count = parseInt64(args.bytes, args.start(at + 1), args.end(at + 1));
  if (count === null || count < 1) {
    return invalidCount ?? `ERR Number of ${noun}s must be a positive integer`;
  }
  if (Number(count) === args.count - at - 2) return null;
  return `ERR The \`num${noun}s\` parameter must match the number of arguments`;
}

/** Where a command has its options, and what they are called. */
export interface OptionForm {
  readonly type: ExpiringType;
  /** The position of the first option. */
  readonly first: number;
  readonly words: readonly string[];
  /** The number of arguments for each field. */
  readonly step: 1 | 2;
}

/** Finds an option after the field list. Returns its index and that of FIELDS, or null. */
function lateOptionIn(args: Args, { type, first, words, step }: OptionForm) {
  let fields = first;
  while (fields < args.count - 1 && !args.is(fields, type.keyword)) fields++;
  const count = fields < args.count - 1 ? (integerAt(args, fields + 1) ?? 0) : 0;
  const late = fields + 2 + count * step;
  const isOption = count > 0 && late < args.count && words.some((word) => args.is(late, word));
  return isOption ? { fields, late } : null;
}

/** Moves any options that follow the fields to before FIELDS. Redis 8.8 accepts either order. */
export function withOptionsFirst(args: Args, form: OptionForm, level: number): Args {
  const found = level < Level.redis8Options ? null : lateOptionIn(args, form);
  if (found === null) return args;
  const { fields, late } = found;
  const ordered = new Args(args.count);
  ordered.reset(args.bytes);
  const add = (from: number, end: number) => {
    for (let at = from; at < end; at++) ordered.push(args.start(at), args.end(at));
  };
  add(0, fields);
  add(late, args.count);
  add(fields, late);
  return ordered;
}

/** Creates a `levelOf` that requires the newer level if an option follows the fields. */
export const levelOfOrder = (form: OptionForm) =>
  levelIf((args) => lateOptionIn(args, form) !== null);

/**
 * Validates a command in Redis's order: the key's type first, and then the arguments. Sends an
 * error reply and returns false on failure. Commands that use this have no check() of their own.
 */
export function isValid(
  type: ExpiringType,
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  argumentError: () => string | null,
): boolean {
  if (ofType(type.growing.code, context, context.peek(args, 1), reply) === null) return false;
  const error = argumentError();
  if (error !== null) reply.error(error);
  return error === null;
}

/**
 * Validates an expiry time, and returns an error text or null. Without a context, the current time
 * is unknown, so a relative time that only overflows once it is added passes.
 */
export function timeError(
  args: Args,
  index: number,
  unit: ExpireUnit,
  command: string,
  context?: ReadContext,
): string | null {
  const value = parseInt64(args.bytes, args.start(index), args.end(index));
  if (value === null) return notAnInteger;
  if (value < 0) return 'ERR invalid expire time, must be >= 0';
  const isRelative = context !== undefined && !isAbsolute(unit);
  const fromMs = isRelative ? context.nowMs + context.keyspace.wallAheadMs : 0;
  const ms = Number(value) * (inSeconds(unit) ? 1000 : 1);
  return ms > DEADLINE_MAX_MS - fromMs ? `ERR invalid expire time in '${command}' command` : null;
}

/**
 * Returns the length of the longest value among the fields from argument `first` onward. Adding or
 * removing a field's deadline copies its value to new memory, so this is how much the command may
 * allocate.
 */
export function longestValue(context: ReadContext, args: Args, first: number): number {
  const { keyspace } = context;
  const record = context.peek(args, 1);
  if (record === ABSENT || keyspace.typeOf(record) !== hashCode) return 0;
  // Before an entry is applied, nodes use this length to touch the new memory in small steps, so
  // that page faults don't block them. They only do that for large values, so skip small hashes.
  if (keyspace.valueSize(record) < machineLimits.preparedBytesMin) return 0;
  const hash = keyspace.collection(HashItems);
  keyspace.openTree(record, hash);
  let longest = 0;
  for (let at = first; at < args.count; at++) {
    if (!finds(hash, args, at)) continue;
    hash.readValue();
    longest = Math.max(longest, hash.tree.nodes.end - hash.tree.nodes.start);
  }
  return longest;
}

/** Sets the deadline of the field that finds() has just found, or deletes it if that has passed. */
export function expireField(
  type: ExpiringType,
  { nowMs, keyspace }: ApplyContext,
  args: Args,
  field: number,
  deadline: number,
): 'updated' | 'deleted' {
  const items = keyspace.collection(type.items);
  const from = args.start(field);
  const to = args.end(field);
  if (deadline <= nowMs) {
    items.delete(args.bytes, from, to);
    keyspace.expiry.countPast('expiredMembers');
    return 'deleted';
  }
  type.allowDeadlines(items);
  items.setDeadline(args.bytes, from, to, deadline);
  return 'updated';
}
