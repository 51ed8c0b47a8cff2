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
  slot: number,
  reply: ReplySink,
): number | null {
  if (slot === ABSENT || keyspace.typeOf(slot) === type) return slot;
  reply.error(wrongType);
  return null;
}

/** Looks up a key as peek() does, and reports a miss. */
export function lookUp(context: ReadContext, args: Args, index: number): number {
  const slot = context.peek(args, index);
  if (slot === ABSENT) context.missed(args, index);
  return slot;
}

/** Like lookUp(), for a command that doesn't ask for the value, such as EXISTS or TTL. */
export function inspectKey(context: ReadContext, args: Args, index: number): number {
  const slot = context.peek(args, index);
  if (slot === ABSENT) context.missed(args, index, false);
  return slot;
}

/** Removes the key in argument `index` and sends the notification. */
export function removeKey(context: ApplyContext, args: Args, index: number, slot: number): void {
  context.keyspace.remove(slot);
  context.notify('g', 'del', args, index);
}

/**
 * Call this when a command would have removed a key that is missing. It makes older guarded fills
 * of that key fail.
 */
export function invalidateAbsent(context: ApplyContext, args: Args, index: number): void {
  const { keyspace, database } = context;
  keyspace.invalidate(args.bytes, args.start(index), args.end(index), database);
  keyspace.listener?.invalidated?.(args.bytes, args.start(index), args.end(index), database);
}

/** Removes a key if it exists, and otherwise calls invalidateAbsent(). */
export function removeOrInvalidate(
  context: ApplyContext,
  args: Args,
  index: number,
  slot: number,
): void {
  if (slot === ABSENT) invalidateAbsent(context, args, index);
  else removeKey(context, args, index, slot);
}

/** Returns the length of the key's value, or 0 if the key does not exist. */
export function heldBytes(context: ReadContext, args: Args, index: number): number {
  const slot = context.peek(args, index);
  return slot === ABSENT ? 0 : context.keyspace.valueLength(slot);
}

/** Copies a value, so that it can be used after a change of the keyspace. */
export function copyValue(keyspace: KeyspaceView, slot: number): Uint8Array {
  const start = keyspace.valueStart(slot);
  return keyspace.valueBuffer(slot).slice(start, start + keyspace.valueLength(slot));
}
