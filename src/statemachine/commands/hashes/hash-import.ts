/**
 * HIMPORT SET, which replaces a hash with values whose fields the client has declared earlier. Only
 * the client's node knows that *fieldset*, so it logs the fields in place of the fieldset's name.
 */
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { HashItems } from '../../keyspace/trees/hash-items.js';
import { largerThanMemory } from '../../specs/apply-write.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { noCheck, writeSpec } from '../../specs/spec-helpers.js';
import { fieldCountOf, fieldsetAt, forEachField } from '../../values/fieldset-format.js';
import { fitsMemory, newTree } from '../../values/tree-access.js';
import { hashCode, setString } from './hash-values.js';

const keyAt = 2;
const valuesAt = fieldsetAt + 1;

/**
 * An unknown fieldset is logged as an empty argument, rather than refused by the client's node. A
 * retry on a new connection (TGCACHE ONCE) then still gets the reply of the first attempt.
 */
function importHash(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const fieldset = args.view(fieldsetAt);
  if (ofType(hashCode, context, context.peek(args, keyAt), reply) === null) return;
  if (fieldset.length === 0) return reply.error('ERR no such fieldset');
  if (fieldCountOf(fieldset) !== args.count - valuesAt)
    return reply.error('ERR value count does not match fieldset field count');
  if (!fitsMemory(context, ABSENT, args.byteLength))
    return reply.error(keyspace.budget.noteLimit(largerThanMemory));
  const fields: Uint8Array[] = [];
  const value = newTree(keyspace, keyspace.collection(HashItems), (hash) => {
    forEachField(fieldset, (field, valueIndex) => {
      setString(hash, field, args.view(valuesAt + valueIndex));
      fields.push(field);
    });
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
      level: Level.redis812Commands,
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
