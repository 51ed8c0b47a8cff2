/** Helpers with which the commands for streams find, read and change them. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { changeTree, openTree, type TreeKind } from '../../values/tree-access.js';

/** The code of the type, as stored in the keyspace. */
export const streamCode = 12;

/** Streams in commands that may need more memory. */
export const growing: TreeKind = { code: streamCode, event: 't', grows: true };
/** The kind for commands that need no more memory. */
export const shrinking: TreeKind = { ...growing, grows: false };

/** Opens the stream in argument 1 for a read, as openTree() does. */
export function openStream(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  key = 1,
): StreamItems | null | undefined {
  const stream = context.keyspace.collection(StreamItems);
  return openTree(context, args, reply, streamCode, stream, key);
}

/** Changes the stream in argument `key`, as changeTree() does. */
export function changeStream(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  kind: TreeKind,
  change: (stream: StreamItems) => string | readonly string[] | null,
  key = 1,
): void {
  changeTree(context, args, reply, kind, context.keyspace.collection(StreamItems), change, key);
}

/**
 * Returns the time by the wall clock in unix ms, from which new IDs are made. Within a transaction
 * or script it stands still.
 */
export function wallMs({ nowMs, keyspace }: ReadContext): number {
  return Math.floor(nowMs + keyspace.wallAheadMs);
}

/** Returns the names and values from argument `from` on. */
export function fieldsFrom(args: Args, from: number): ByteRange[] {
  const fields: ByteRange[] = [];
  for (let index = from; index < args.count; index++) {
    fields.push(new ByteRange(args.bytes, args.start(index), args.end(index)));
  }
  return fields;
}
