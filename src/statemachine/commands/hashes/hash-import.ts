/**
 * HIMPORT SET, which replaces a hash with values whose fields the client has declared earlier. Only
 * the client's node knows that *fieldset*, so it logs the fields in place of the fieldset's name.
 */
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { HashItems } from '../../keyspace/trees/hash-items.js';
import { wordAt } from '../../keyspace/trees/nodes.js';
import { largerThanMemory } from '../../specs/apply-write.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { noCheck, writeSpec } from '../../specs/spec-helpers.js';
import { fitsMemory, newTree } from '../../values/tree-access.js';
import { hashCode, setString } from './hash-values.js';

const keyAt = 2;
export const fieldsetAt = 3;
const valuesAt = 4;
const wordBytes = 4;

/** Redis orders a fieldset by length, and then by content. HGETALL shows that order. */
function compareFields(one: Uint8Array, other: Uint8Array): number {
  if (one.length !== other.length) return one.length - other.length;
  const at = one.findIndex((byte, nth) => byte !== other[nth]);
  return at < 0 ? 0 : one[at]! - other[at]!;
}

/**
 * Encodes a fieldset for the log, or returns null if it has a field twice. The number of fields
 * (u32) is followed by each field: the index of its value (u32), its length (u32) and its name.
 */
export function encodeFieldset(fields: readonly Uint8Array[]): Uint8Array | null {
  const order = fields.map((_, nth) => nth).sort((a, b) => compareFields(fields[a]!, fields[b]!));
  const length = fields.reduce((sum, field) => sum + 2 * wordBytes + field.length, wordBytes);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, fields.length, true);
  let at = wordBytes;
  for (const [rank, nth] of order.entries()) {
    const field = fields[nth]!;
    if (rank > 0 && compareFields(field, fields[order[rank - 1]!]!) === 0) return null;
    view.setUint32(at, nth, true);
    view.setUint32(at + wordBytes, field.length, true);
    bytes.set(field, at + 2 * wordBytes);
    at += 2 * wordBytes + field.length;
  }
  return bytes;
}

/**
 * An unknown fieldset is logged as an empty argument, rather than refused by the client's node. A
 * retry on a new connection (TGCACHE ONCE) then still gets the reply of the first attempt.
 */
function importHash(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const { bytes } = args;
  if (ofType(hashCode, context, context.peek(args, keyAt), reply) === null) return;
  if (args.length(fieldsetAt) === 0) return reply.error('ERR no such fieldset');
  if (wordAt(bytes, args.start(fieldsetAt)) !== args.count - valuesAt)
    return reply.error('ERR value count does not match fieldset field count');
  if (!fitsMemory(context, ABSENT, args.byteLength))
    return reply.error(keyspace.budget.noteLimit(largerThanMemory));
  const fields: Uint8Array[] = [];
  const value = newTree(keyspace, keyspace.collection(HashItems), (hash) => {
    for (let at = args.start(fieldsetAt) + wordBytes; at < args.end(fieldsetAt); ) {
      const start = at + 2 * wordBytes;
      const field = bytes.subarray(start, start + wordAt(bytes, at + wordBytes));
      setString(hash, field, args.view(valuesAt + wordAt(bytes, at)));
      fields.push(field);
      at = start + field.length;
    }
    return true;
  });
  context.put(args, keyAt, value!, 0, hashCode);
  context.notify('h', 'hset', args, keyAt);
  keyspace.listener?.fieldEvent?.('h', 'hset', args.view(keyAt), context.database, fields);
  reply.ok();
}

export const hashImportSpec: WriteSpec = {
  ...writeSpec(
    428,
    'set',
    -5,
    {
      group: 'hash',
      level: Level.movesWhenFull,
      flags: ['denyoom', 'noscript'],
      keys: { first: keyAt, last: keyAt, step: 1, uses: ['OW update'] },
      since: '8.10.0',
      complexity: 'O(N)',
      summary: "Replaces a hash with values for a fieldset's fields.",
      syntax: 'key fieldset-name value [value ...]',
      isQuick: () => true,
    },
    noCheck,
    importHash,
  ),
  container: 'himport',
};
