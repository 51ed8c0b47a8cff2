/** Shared helpers that the stream commands use to open, read and change a stream. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { changeTree, openTree, type TreeKind } from '../../values/tree-access.js';

/** The code of the type, as stored in the keyspace. */
export const streamCode = 12;

export const growing: TreeKind = { code: streamCode, event: 't', grows: true };
export const shrinking: TreeKind = { ...growing, grows: false };

/** Calls openTree() for a stream. */
export function openStream(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  key = 1,
): StreamItems | null | undefined {
  const stream = context.keyspace.collection(StreamItems);
  return openTree(context, args, reply, streamCode, stream, key);
}

/** Calls changeTree() for a stream. */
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
 * Returns the wall clock time in Unix milliseconds, which new IDs are based on. It doesn't advance
 * within a transaction or script.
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
