/** The commands that change hashes: HSET, HDEL, HINCRBY and others. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import {
  addLongDoubles,
  formatLongDouble,
  type LongDouble,
  parseLongDouble,
} from '../../bytes/long-double.js';
import { addInt64, type Int64, parseInt64 } from '../../bytes/numbers.js';
import type { HashItems } from '../../keyspace/trees/hash-items.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { noCheck, notAnInteger, oneKey, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { hashImportSpec } from './hash-import.js';
import { type ChangedFields, changeHash, setField, shrinking, updateField } from './hash-values.js';

const described = { group: 'hash', level: Level.hashes, flags: ['denyoom', 'fast'] } as const;
const updates = withKeyUses(oneKey, 'RW update');
const zero: LongDouble = { mantissa: 0n, exponent: 0 };

function checkPairs(name: string): WriteSpec['check'] {
  return (args) =>
    args.count % 2 === 0 ? null : `ERR wrong number of arguments for '${name}' command`;
}

/** Returns the number of new fields, or null after an error reply. */
function setFields(context: ApplyContext, args: Args, reply: ReplySink): number | null {
  let added: number | null = null;
  changeHash(context, args, reply, (hash, changed) => {
    added = 0;
    for (let at = 2; at < args.count; at += 2) {
      if (setField(hash, args, at, args.bytes, args.start(at + 1), args.end(at + 1))) added++;
      changed?.push(at);
    }
    return 'hset';
  });
  return added;
}

function hset(context: ApplyContext, args: Args, reply: ReplySink): void {
  const added = setFields(context, args, reply);
  if (added !== null) reply.integer(added);
}

function hmset(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (setFields(context, args, reply) !== null) reply.ok();
}

function hsetnx(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeHash(context, args, reply, (hash, changed) => {
    const isHeld = hash.find(args.bytes, args.start(2), args.end(2));
    reply.integer(isHeld ? 0 : 1);
    if (isHeld) return null;
    setField(hash, args, 2, args.bytes, args.start(3), args.end(3));
    changed?.push(2);
    return 'hset';
  });
}

function hdel(context: ApplyContext, args: Args, reply: ReplySink): void {
  const deleteFields = (hash: HashItems, changed: ChangedFields) => {
    let deleted = 0;
    for (let at = 2; at < args.count && hash.count > 0; at++) {
      if (!hash.delete(args.bytes, args.start(at), args.end(at))) continue;
      deleted++;
      changed?.push(at);
    }
    reply.integer(deleted);
    return deleted > 0 ? 'hdel' : null;
  };
  changeHash(context, args, reply, deleteFields, shrinking);
}

/** Returns a copy of the value of the field in argument 2, or null if there is no such field. */
function heldValue(hash: HashItems, args: Args): Uint8Array | null {
  if (!hash.find(args.bytes, args.start(2), args.end(2))) return null;
  hash.readValue();
  const { bytes, start, end } = hash.tree.nodes;
  return bytes.slice(start, end);
}

function storeNumber(hash: HashItems, args: Args, text: string): void {
  const bytes = latin1Bytes(text);
  updateField(hash, args, 2, bytes, 0, bytes.length);
}

const delta = (args: Args) => parseInt64(args.bytes, args.start(3), args.end(3));

function hincrby(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeHash(context, args, reply, (hash, changed) => {
    const held = heldValue(hash, args);
    const value: Int64 | null = held === null ? 0 : parseInt64(held, 0, held.length);
    const sum = value === null ? null : addInt64(value, delta(args)!);
    if (value === null) reply.error('ERR hash value is not an integer');
    else if (sum === null) reply.error('ERR increment or decrement would overflow');
    if (sum === null) return null;
    storeNumber(hash, args, String(sum));
    reply.integer(sum);
    changed?.push(2);
    return 'hincrby';
  });
}

function checkFloat(args: Args): string | null {
  const by = parseLongDouble(args.view(3));
  if (by === null) return 'ERR value is not a valid float';
  return by === 'infinite' ? 'ERR value is NaN or Infinity' : null;
}

function hincrbyfloat(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeHash(context, args, reply, (hash, changed) => {
    const held = heldValue(hash, args);
    const value = held === null ? zero : parseLongDouble(held);
    const by = parseLongDouble(args.view(3)) as LongDouble;
    if (value === null) {
      reply.error('ERR hash value is not a float');
      return null;
    }
    const sum = value === 'infinite' ? value : addLongDoubles(value, by);
    if (sum === 'infinite') {
      reply.error('ERR increment would produce NaN or Infinity');
      return null;
    }
    const text = formatLongDouble(sum);
    storeNumber(hash, args, text);
    reply.text(text);
    changed?.push(2);
    return 'hincrbyfloat';
  });
}

export const hashWrites: readonly WriteSpec[] = [
  hashImportSpec,
  writeSpec(
    200,
    'hset',
    -4,
    {
      ...described,
      keys: updates,
      since: '2.0.0',
      complexity: 'O(N)',
      summary: 'Stores hash fields, and counts how many were new.',
      syntax: 'key field value [field value ...]',
    },
    checkPairs('hset'),
    hset,
  ),
  writeSpec(
    201,
    'hmset',
    -4,
    {
      ...described,
      keys: updates,
      since: '2.0.0',
      complexity: 'O(N)',
      summary: 'Like HSET, but replies OK instead of a count.',
      syntax: 'key field value [field value ...]',
    },
    checkPairs('hmset'),
    hmset,
  ),
  writeSpec(
    202,
    'hsetnx',
    4,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW insert'),
      since: '2.0.0',
      summary: 'Stores a hash field, unless the field exists.',
      syntax: 'key field value',
    },
    noCheck,
    hsetnx,
  ),
  writeSpec(
    203,
    'hdel',
    -3,
    {
      ...described,
      flags: ['fast'],
      keys: withKeyUses(oneKey, 'RW delete'),
      since: '2.0.0',
      complexity: 'O(N)',
      summary: 'Deletes fields of a hash.',
      syntax: 'key field [field ...]',
    },
    noCheck,
    hdel,
  ),
  writeSpec(
    204,
    'hincrby',
    4,
    {
      ...described,
      since: '2.0.0',
      summary: 'Adds an integer to a hash field.',
      syntax: 'key field increment',
    },
    (args) => (delta(args) === null ? notAnInteger : null),
    hincrby,
  ),
  writeSpec(
    205,
    'hincrbyfloat',
    4,
    {
      ...described,
      since: '2.6.0',
      summary: 'Adds a decimal number to a hash field.',
      syntax: 'key field increment',
    },
    checkFloat,
    hincrbyfloat,
  ),
];
