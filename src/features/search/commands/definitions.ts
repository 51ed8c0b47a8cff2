/** FT.CREATE and FT.DROPINDEX, which change the stored definitions. */
import { LogWriter } from '../../../group/log-writer.js';
import type { Word } from '../../../resp/words.js';
import { keyspaceSpecs } from '../../../statemachine/api/commands.js';
import { indexSetSpec } from '../../../statemachine/api/entries.js';
import type { KeyspaceSpec } from '../../../statemachine/api/specs.js';
import { keyName } from '../documents.js';
import type { NamedIndex } from '../index/indexes.js';
import type { SearchIndex } from '../index/search-index.js';
import { storedText } from '../index/stored-definitions.js';
import { searchLimits } from '../limits.js';
import { SearchError, unsupported } from '../search-error.js';
import { endsBatch, type Steps } from '../steps.js';
import { Arguments } from '../syntax/arguments.js';
import { parseDefinition } from '../syntax/definition.js';
import type { Call, SearchCommand } from './call.js';

const NAME_BYTES_MAX = 1024;
/** The approximate size of each DEL batch, counting each key as its name plus 64 bytes. */
const DELETED_BYTES = 32 * 1024;
const indexExists = 'Index already exists';
const unknownIndex = 'Unknown Index name';
const deleteSpec = keyspaceSpecs.find(({ name }) => name === 'del')!;

export const ftCreate: SearchCommand = {
  name: 'ft.create',
  arity: -2,
  access: 'write',
  syntax: 'index [option ...] SCHEMA field type [argument ...]',
  summary: 'Creates an index of the hashes or JSON documents under some prefixes.',
  async run(call) {
    const { name, words, client } = call;
    const { indexes } = call.parts;
    if (client.database !== 0) throw new SearchError('Cannot create index on db != 0');
    if (name.length > NAME_BYTES_MAX) throw unsupported(`names above ${NAME_BYTES_MAX} bytes`);
    const definition = parseDefinition(words);
    call.checkRights('read', definition);
    call.checkShard(definition);
    if (indexes.find(name) !== null) throw new SearchError(indexExists);
    const indexesMax = searchLimits.searchIndexesMax;
    if (indexes.count >= indexesMax) throw unsupported(`more than ${indexesMax} indexes`);
    if (!(await replace(call, '', storedText(words)))) throw new SearchError(indexExists);
    return (reply) => reply.ok();
  },
};

export const ftDropIndex: SearchCommand = {
  name: 'ft.dropindex',
  arity: -2,
  access: 'write',
  syntax: 'index [DD]',
  summary: 'Deletes an index, and with DD its keys too.',
  async run(call) {
    // Some releases of redis-py send an empty argument in place of DD.
    const args = new Arguments(call.words.filter((word) => word !== ''));
    const deletesKeys = args.takes('DD');
    if (args.hasMore) throw args.unknown('FT.DROPINDEX');
    const named = call.open(unknownIndex);
    // Delete the definition last, so that the command can be retried after an error.
    if (deletesKeys) await deleteKeys(call, named);
    if (!(await replace(call, named.text, ''))) throw new SearchError(unknownIndex);
    return (reply) => reply.ok();
  },
};

/**
 * Does a compare-and-set of the stored definition from `known` to `text`, where '' means that there
 * is no index. Returns false if another client has created or deleted the index in the meantime.
 */
async function replace(call: Call, known: string, text: string): Promise<boolean> {
  const words = [Buffer.from(call.name, 'latin1'), known, text];
  return (await write(call, indexSetSpec, words)) === '1';
}

async function write(call: Call, spec: KeyspaceSpec, words: readonly Word[]): Promise<string> {
  const outcome = await new LogWriter(call.parts.group, call.parts.clock).write(spec, words);
  if ('refusal' in outcome) throw new SearchError(call.refusalText(outcome.refusal));
  if (outcome.reply instanceof Error) throw new SearchError(outcome.reply.message);
  return String(outcome.reply);
}

async function deleteKeys(call: Call, named: NamedIndex): Promise<void> {
  const { index } = named;
  call.checkShard(index.definition);
  const cursor = { record: 0, end: index.keyspace().recordLimit };
  let hasDeleted = false;
  try {
    do {
      const keys = await call.parts.indexes.run(named, call, { steps: nextKeys(index, cursor) });
      call.checkRights('write', index.definition);
      if (keys.length > 0) await write(call, deleteSpec, keys);
      hasDeleted ||= keys.length > 0;
    } while (cursor.record < cursor.end);
  } catch (error) {
    if (!hasDeleted || !(error instanceof SearchError)) throw error;
    const [code] = error.message.split(' ');
    throw new SearchError(`UNCERTAIN only some keys were deleted (${code}); repeat the command`);
  }
}

function* nextKeys(index: SearchIndex, cursor: { record: number; end: number }): Steps<Word[]> {
  const keys: Uint8Array[] = [];
  yield* index.catchUp();
  for (let bytes = 0; cursor.record < cursor.end && bytes < DELETED_BYTES; cursor.record++) {
    if (endsBatch(cursor.record)) {
      yield;
      yield* index.catchUp();
    }
    if (index.records.rowOf(cursor.record) < 0) continue;
    const key = Buffer.from(keyName(index.keyspace(), cursor.record), 'latin1');
    keys.push(key);
    bytes += key.length + 64;
  }
  return keys;
}
