/** Shared helpers that the string commands use to find, read and change a string. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT, type StreamedView } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { replyRange } from '../../values/streamed-replies.js';

/** The code of the type, as stored in the keyspace. */
export const stringCode = 0;

const noBytes = new Uint8Array(0);

export const tooLong = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)';

/**
 * Looks up a key as find() does. If it holds another type, replies with an error and returns null.
 */
export function findString(
  context: ReadContext,
  args: Args,
  index: number,
  reply: ReplySink,
): number | null {
  return ofType(stringCode, context, context.find(args, index), reply);
}

/**
 * Looks up a key as peek() does. If it holds another type, replies with an error and returns null.
 */
export function peekString(
  context: ReadContext,
  args: Args,
  index: number,
  reply: ReplySink,
): number | null {
  return ofType(stringCode, context, context.peek(args, index), reply);
}

export function isString({ keyspace }: ReadContext, record: number): boolean {
  return record !== ABSENT && keyspace.typeOf(record) === stringCode;
}

/** Replies with a record's string, or nil for ABSENT. */
export function replyString(keyspace: StreamedView, record: number, reply: ReplySink): void {
  if (record === ABSENT) reply.nil();
  else replyRange(keyspace, record, 0, keyspace.valueLength(record), reply);
}

/** Returns the length of the string, or 0 if the key does not exist. */
export function stringBytes(context: ReadContext, args: Args, index: number): number {
  const record = context.peek(args, index);
  return isString(context, record) ? context.keyspace.valueLength(record) : 0;
}

/**
 * Makes bytes `from` to `to` of a string writable, creating or zero-padding it as needed, and
 * returns its record. `record` is the result of looking up the key in argument `key`.
 */
export function extended(
  context: ApplyContext,
  args: Args,
  key: number,
  record: number,
  from: number,
  to: number,
): number {
  const { keyspace } = context;
  const held = record === ABSENT ? context.put(args, key, noBytes, 0) : record;
  keyspace.resizeValue(held, Math.max(to, keyspace.valueLength(held)), from, to);
  return held;
}
