/** Commands for keys of any type: DEL, EXISTS, TYPE, RENAME, COPY, FLUSHALL ... */

import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { copiedBytesPerStep } from '../bytes/budget.js';
import { ByteRange, equalBytes } from '../bytes/byte-ranges.js';
import { ABSENT, type KeyspaceView } from '../keyspace/keyspace-view.js';
import { Protection } from '../keyspace/records/record-table.js';
import { isTree } from '../keyspace/trees/collection.js';
import { machineLimits } from '../limits.js';
import { fullText } from '../specs/apply-write.js';
import type { ApplyContext, KeyspaceSpec, ReadContext, WriteSpec } from '../specs/command-spec.js';
import { copyValue, inspectKey, lookUp, removeOrInvalidate } from '../specs/key-access.js';
import {
  allKeys,
  noCheck,
  noKeys,
  oneKey,
  readSpec,
  syntaxError,
  twoKeys,
  withKeyUses,
  writeSpec,
} from '../specs/spec-helpers.js';
import {
  checkDatabase,
  checkRange,
  databaseAt,
  outOfRange,
  sameObject,
} from './database-argument.js';
import { typeOfValue } from './value-types.js';

const recordsPerStep = 4;

const group = 'generic' as const;
const noSuchKey = 'ERR no such key';

function del(context: ApplyContext, args: Args, reply: ReplySink): void {
  let deleted = 0;
  for (let index = 1; index < args.count; index++) {
    const record = context.peek(args, index);
    removeOrInvalidate(context, args, index, record);
    if (record !== ABSENT) deleted++;
  }
  reply.integer(deleted);
}

/** Counts the keys that `find` finds. */
function countFound(find: (context: ReadContext, args: Args, index: number) => number) {
  return (context: ReadContext, args: Args, reply: ReplySink): void => {
    let found = 0;
    for (let index = 1; index < args.count; index++) {
      if (find(context, args, index) !== ABSENT) found++;
    }
    reply.integer(found);
  };
}

/**
 * As in Redis, a key can be renamed at `maxmemory`, unless its name grows by more bytes than this.
 */
const freeNameGrowthMax = 1024;

/** Returns true if this RENAME or RENAMENX can be refused in a full cache. */
export function nameNeedsSpace(level: number, args: Args): boolean {
  return level >= Level.chargedRenames && args.length(2) - args.length(1) > freeNameGrowthMax;
}

function hasSpaceForName(context: ApplyContext, args: Args, record: number): boolean {
  const growth = args.length(2) - args.length(1);
  const { keyspace, level, isAdmitted } = context;
  if (isAdmitted || !nameNeedsSpace(level, args) || context.isFinishingScript) return true;
  const { maxmemory, usedBytes, protectedBytes } = keyspace;
  if (maxmemory === 0 || usedBytes + growth <= maxmemory) return true;
  // Replacing an existing key frees more memory than the longer name needs.
  if (context.peek(args, 2) !== ABSENT) return true;
  // The bytes that eviction can't free: the protected keys, and the renamed key itself.
  const staying =
    protectedBytes +
    (keyspace.protections.reasonOf(record) === Protection.none ? keyspace.charge(record) : 0);
  return keyspace.limits.canEvict() && staying + growth <= maxmemory;
}

function rename(onlyIfAbsent: boolean): WriteSpec['apply'] {
  return (context, args, reply) => {
    const { keyspace } = context;
    const record = context.peek(args, 1);
    if (record === ABSENT) return reply.error(noSuchKey);
    const same = sameArgument(args, 1, 2);
    if (onlyIfAbsent && (same || context.peek(args, 2) !== ABSENT)) return reply.integer(0);
    if (!hasSpaceForName(context, args, record)) {
      return reply.error(keyspace.budget.noteLimit(fullText(keyspace)));
    }
    if (!same) {
      const entry = entryOf(keyspace, record);
      // A queue stays protected from eviction, because its elements are still jobs even when a
      // worker has renamed it.
      const staysProtected = keyspace.protections.reasonOf(record) === Protection.waitedFor;
      const uses = keyspace.uses.usesToCarry(record);
      keyspace.remove(record);
      keyspace.uses.addCarriedUses(
        putAs(context, args, entry, context.database, staysProtected),
        uses,
      );
      context.notify('g', 'rename_from', args, 1);
      context.notify('g', 'rename_to', args, 2);
    }
    if (onlyIfAbsent) reply.integer(1);
    else reply.ok();
  };
}

function sameArgument(args: Args, a: number, b: number): boolean {
  const length = args.length(a);
  return (
    length === args.length(b) &&
    equalBytes(args.bytes, args.start(a), args.bytes, args.start(b), length)
  );
}

function checkCopy(args: Args): string | null {
  for (let at = 3; at < args.count; at++) {
    if (args.is(at, 'REPLACE')) continue;
    if (!args.is(at, 'DB') || at + 1 >= args.count) return syntaxError;
    const error = checkDatabase(args, ++at) ?? checkRange(args, at);
    if (error !== null) return error;
  }
  return null;
}

const toSecondKey = (_args: Args, database: number) => ({ at: 2, database });

function targetOfCopy(args: Args, database: number) {
  let target = database;
  for (let at = 3; at < args.count; at++) if (args.is(at, 'DB')) target = Number(args.text(++at));
  return toSecondKey(args, target);
}

function copy(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace, database } = context;
  let replace = false;
  let target = database;
  for (let at = 3; at < args.count; at++) {
    if (args.is(at, 'REPLACE')) replace = true;
    else target = databaseAt(context, args, ++at);
    if (target < 0) return reply.error(outOfRange);
  }
  if (target === database && sameArgument(args, 1, 2)) return reply.error(sameObject);
  const record = lookUp(context, args, 1);
  if (record === ABSENT) return reply.integer(0);
  const held = keyspace.find(args.bytes, args.start(2), args.end(2), target);
  if (held !== ABSENT && !replace) return reply.integer(0);
  putAs(context, args, entryOf(keyspace, record), target);
  context.notify('g', 'copy_to', args, 2, target);
  reply.integer(1);
}

/** The parts of a key that RENAME and COPY transfer to the new key. */
interface Entry {
  readonly type: number;
  readonly value: Uint8Array;
  readonly due: number;
  /** True if the string was changed in place, which OBJECT ENCODING reports as `raw`. */
  readonly edited: boolean;
  /** True if the key was exempt from `default-ttl` and `max-ttl`. */
  readonly wasExempt: boolean;
  readonly isBlessed: boolean;
}

function entryOf(keyspace: ApplyContext['keyspace'], record: number): Entry {
  const type = keyspace.typeOf(record);
  const value = isTree(type) ? copyValue(keyspace, record) : steadyValue(keyspace, record);
  if (isTree(type)) keyspace.shareTree(value);
  keyspace.budget.visited(value.length / copiedBytesPerStep);
  return {
    type,
    value,
    due: keyspace.deadline(record),
    edited: keyspace.isEdited(record),
    wasExempt: keyspace.protections.isExempt(record),
    isBlessed: keyspace.protections.isBlessed(record),
  };
}

/**
 * Returns the value's bytes in a form that stays valid after the key is removed. A very large value
 * isn't copied, because its buffer is never reused for another value (see
 * keyspace/memory/long-memory.ts).
 */
function steadyValue(keyspace: KeyspaceView, record: number): Uint8Array {
  const buffer = keyspace.valueBuffer(record);
  if (buffer.length <= machineLimits.pooledValueBytesMax) return copyValue(keyspace, record);
  const start = keyspace.valueStart(record);
  return buffer.subarray(start, start + keyspace.valueLength(record));
}

/**
 * Stores the entry under the name in argument 2, and returns the new record. The TTL is preserved.
 * `default-ttl` and `max-ttl` are only applied if the old key was exempt and the new one isn't.
 */
function putAs(
  context: ApplyContext,
  args: Args,
  { type, value, due, edited, wasExempt, isBlessed }: Entry,
  database: number,
  staysProtected = false,
): number {
  const { keyspace } = context;
  const name = new ByteRange(args.bytes, args.start(2), args.end(2));
  // When it overwrites a key, Redis deletes it and creates a new one, so send the `new` event too.
  if (keyspace.find(name.bytes, name.start, name.end, database) !== ABSENT) {
    context.notify('n', 'new', args, 2, database);
  }
  const record = keyspace.put(name, new ByteRange(value), due, database, type);
  if (edited) keyspace.markEdited(record);
  if (staysProtected) keyspace.protections.protectKey(record);
  keyspace.protections.setBlessed(record, isBlessed);
  if (!wasExempt || keyspace.protections.isExempt(record)) return record;
  const limited = context.applyTtlSettings(due);
  if (limited !== due) keyspace.setDue(record, limited);
  return record;
}

/** Replies with the first live key at or after a random record. Visits each record at most once. */
function randomKey(context: ReadContext, _args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const { recordLimit } = keyspace;
  const from = recordLimit === 0 ? 0 : context.random() % recordLimit;
  if (keyspace.sizeOf(context.database) === 0) return reply.nil();
  for (let step = 0; step < recordLimit; step++) {
    const record = (from + step) % recordLimit;
    if (!keyspace.isLiveIn(record, context.database)) continue;
    keyspace.budget.visited(step / recordsPerStep);
    const start = keyspace.keyStart(record);
    return reply.bulk(keyspace.keyBuffer(record), start, start + keyspace.keyLength(record));
  }
  reply.nil();
}

function checkFlush(args: Args): string | null {
  const isValid =
    args.count === 1 || (args.count === 2 && (args.is(1, 'ASYNC') || args.is(1, 'SYNC')));
  return isValid ? null : syntaxError;
}

function flush(
  opcode: number,
  name: string,
  summary: string,
  run: (context: ApplyContext, args: Args) => void,
): WriteSpec {
  return writeSpec(
    opcode,
    name,
    -1,
    {
      keys: noKeys,
      acl: ['dangerous'],
      flags: [],
      group: 'generic',
      summary,
      syntax: '[ASYNC | SYNC]',
    },
    checkFlush,
    (context, args, reply) => {
      run(context, args);
      reply.ok();
    },
  );
}

export const keyCommands: readonly KeyspaceSpec[] = [
  writeSpec(
    30,
    'del',
    -2,
    {
      group,
      flags: [],
      keys: withKeyUses(allKeys, 'RM delete'),
      complexity: 'O(N)',
      summary: 'Deletes keys, and counts how many existed.',
      syntax: 'key [key ...]',
    },
    noCheck,
    del,
  ),
  writeSpec(
    31,
    'unlink',
    -2,
    {
      group,
      keys: withKeyUses(allKeys, 'RM delete'),
      since: '4.0.0',
      complexity: 'O(N)',
      summary: 'Deletes keys, exactly as DEL does.',
      syntax: 'key [key ...]',
    },
    noCheck,
    del,
  ),
  readSpec(
    32,
    'exists',
    -2,
    {
      group,
      keys: withKeyUses(allKeys, 'RO'),
      complexity: 'O(N)',
      summary: 'Counts how many of the given keys exist.',
      syntax: 'key [key ...]',
    },
    countFound(inspectKey),
  ),
  readSpec(
    33,
    'touch',
    -2,
    {
      group,
      keys: withKeyUses(allKeys, 'RO'),
      since: '3.2.1',
      complexity: 'O(N)',
      summary: 'Marks keys as used for eviction, and counts how many of them exist.',
      syntax: 'key [key ...]',
    },
    countFound((context, args, index) => context.find(args, index, 'key-only')),
  ),
  readSpec(
    34,
    'type',
    2,
    { keys: withKeyUses(oneKey, 'RO'), group, summary: 'Returns the type of a key.' },
    (context, args, reply) => {
      const record = inspectKey(context, args, 1);
      reply.simple(record === ABSENT ? 'none' : typeOfValue(context.keyspace, record).name);
    },
  ),
  writeSpec(
    35,
    'rename',
    3,
    {
      group,
      movesValue: true,
      copiesTo: toSecondKey,
      flags: [],
      keys: withKeyUses(twoKeys, 'RW access delete', 'OW update'),
      summary: 'Renames a key, replacing any key that has the new name.',
      syntax: 'key newkey',
    },
    noCheck,
    rename(false),
  ),
  writeSpec(
    36,
    'renamenx',
    3,
    {
      group,
      movesValue: true,
      copiesTo: toSecondKey,
      keys: withKeyUses(twoKeys, 'RW access delete', 'OW insert'),
      summary: 'Renames a key unless the name is taken.',
      syntax: 'key newkey',
    },
    noCheck,
    rename(true),
  ),
  writeSpec(
    37,
    'copy',
    -3,
    {
      group,
      movesValue: true,
      copiesTo: targetOfCopy,
      flags: ['denyoom'],
      keys: withKeyUses(twoKeys, 'RO access', 'OW update'),
      since: '6.2.0',
      complexity: 'O(N)',
      summary: "Copies a key's value and TTL to another key.",
      syntax: 'source destination [DB destination-db] [REPLACE]',
    },
    checkCopy,
    copy,
  ),
  readSpec(
    38,
    'randomkey',
    1,
    { group, flags: [], keys: noKeys, summary: 'Returns a random key.', syntax: '' },
    randomKey,
  ),
  readSpec(
    39,
    'dbsize',
    1,
    { group, keys: noKeys, summary: 'Counts the keys in the selected database.', syntax: '' },
    (context, _args, reply) => reply.integer(context.keyspace.sizeOf(context.database)),
  ),
  flush(40, 'flushdb', 'Removes all keys of the selected database.', (context, args) => {
    context.keyspace.databases.flush(context.database, args.count === 2 && args.is(1, 'ASYNC'));
    context.parts.flushed(context.database);
  }),
  flush(41, 'flushall', 'Removes all keys of all databases.', (context) => {
    context.keyspace.databases.flushAll();
    context.parts.flushed(null);
  }),
];
