/** Helpers for looking up, removing and copying keys, shared by the commands of all types. */
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ABSENT, type KeyspaceView } from '../keyspace/keyspace-view.js';
import type { ApplyContext, ReadContext } from './command-spec.js';

export const wrongType = 'WRONGTYPE Operation against a key holding the wrong kind of value';

/**
 * Returns the record (or ABSENT) if it can be used as this type. Otherwise, replies with WRONGTYPE
 * and returns null.
 */
export function ofType(
  type: number,
  { keyspace }: ReadContext,
  record: number,
  reply: ReplySink,
): number | null {
  if (record === ABSENT || keyspace.typeOf(record) === type) return record;
  reply.error(wrongType);
  return null;
}

/** Returns a key's record without counting a use, and reports a miss if it is ABSENT. */
export function lookUp(context: ReadContext, args: Args, index: number): number {
  const record = context.peek(args, index);
  if (record === ABSENT) context.missed(args, index);
  return record;
}

/** Like lookUp(), for a command that doesn't ask for the value, such as EXISTS or TTL. */
export function inspectKey(context: ReadContext, args: Args, index: number): number {
  const record = context.peek(args, index);
  if (record === ABSENT) context.missed(args, index, 'key-only');
  return record;
}

/** Removes the key in argument `index` and sends the notification. */
export function removeKey(context: ApplyContext, args: Args, index: number, record: number): void {
  context.keyspace.remove(record);
  context.notify('g', 'del', args, index);
}

/**
 * Call this when a command would have removed a key that is missing. It makes older guarded fills
 * of that key fail.
 */
export function invalidateAbsent(context: ApplyContext, args: Args, index: number): void {
  const { keyspace, database } = context;
  keyspace.versions.invalidate(args.bytes, args.start(index), args.end(index), database);
  keyspace.listener?.invalidated?.(args.bytes, args.start(index), args.end(index), database);
}

/** Removes a key if it exists, and otherwise calls invalidateAbsent(). */
export function removeOrInvalidate(
  context: ApplyContext,
  args: Args,
  index: number,
  record: number,
): void {
  if (record === ABSENT) invalidateAbsent(context, args, index);
  else removeKey(context, args, index, record);
}

/** Returns the length of the key's value, or 0 if the key does not exist. */
export function valueLengthOf(context: ReadContext, args: Args, index: number): number {
  const record = context.peek(args, index);
  return record === ABSENT ? 0 : context.keyspace.valueLength(record);
}

/** Copies a value, so that it can be used after a change of the keyspace. */
export function copyValue(keyspace: KeyspaceView, record: number): Uint8Array {
  const start = keyspace.valueStart(record);
  return keyspace.valueBuffer(record).slice(start, start + keyspace.valueLength(record));
}
