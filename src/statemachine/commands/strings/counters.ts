/** Implements the counters, which store numbers as strings: INCR, DECR and their variants. */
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
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { copyValue } from '../../specs/key-access.js';
import { noCheck, notAnInteger, writeSpec } from '../../specs/spec-helpers.js';
import { peekString } from './string-values.js';

const flags = ['denyoom', 'fast'] as const;
const notAFloat = 'ERR value is not a valid float';
const notFinite = 'ERR increment would produce NaN or Infinity';
const zero: LongDouble = { mantissa: 0n, exponent: 0 };

/** Stores a number, and returns the key's record. An existing key keeps its TTL. */
export function storeNumber(
  context: ApplyContext,
  args: Args,
  record: number,
  text: string,
): number {
  const bytes = latin1Bytes(text);
  if (record === ABSENT) return context.put(args, 1, bytes, 0);
  context.keyspace.replaceValue(record, bytes, 0, bytes.length);
  return record;
}

/** Returns a record's value as an integer, 0 for ABSENT, or null if it isn't an integer. */
export function storedInteger({ keyspace }: ApplyContext, record: number): Int64 | null {
  if (record === ABSENT) return 0;
  const start = keyspace.valueStart(record);
  const end = start + keyspace.valueLength(record);
  return parseInt64(keyspace.valueBuffer(record), start, end);
}

function incrementBy(context: ApplyContext, args: Args, delta: Int64, reply: ReplySink): void {
  const record = peekString(context, args, 1, reply);
  if (record === null) return;
  const value = storedInteger(context, record);
  if (value === null) return reply.error(notAnInteger);
  const sum = addInt64(value, delta);
  if (sum === null) return reply.error('ERR increment or decrement would overflow');
  storeNumber(context, args, record, String(sum));
  context.notify('$', 'incrby', args, 1);
  reply.integer(sum);
}

function checkDelta(args: Args): string | null {
  return parseInt64(args.bytes, args.start(2), args.end(2)) === null ? notAnInteger : null;
}

/** The smallest integer has no positive counterpart, so it cannot be subtracted. */
function checkDecrement(args: Args): string | null {
  const delta = parseInt64(args.bytes, args.start(2), args.end(2));
  if (delta === null) return notAnInteger;
  return BigInt(delta) === -(2n ** 63n) ? 'ERR decrement would overflow' : null;
}

function delta(args: Args): Int64 {
  return parseInt64(args.bytes, args.start(2), args.end(2))!;
}

function negated(value: Int64): Int64 {
  if (typeof value === 'bigint') return -value;
  return value === 0 ? 0 : -value;
}

function checkFloat(args: Args): string | null {
  return parseLongDouble(args.view(2)) === null ? notAFloat : null;
}

function incrementByFloat(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = peekString(context, args, 1, reply);
  if (record === null) return;
  const value = record === ABSENT ? zero : parseLongDouble(copyValue(context.keyspace, record));
  if (value === null) return reply.error(notAFloat);
  const by = parseLongDouble(args.view(2))!;
  if (value === 'infinite' || by === 'infinite') return reply.error(notFinite);
  const sum = addLongDoubles(value, by);
  if (sum === 'infinite') return reply.error(notFinite);
  const text = formatLongDouble(sum);
  storeNumber(context, args, record, text);
  context.notify('$', 'incrbyfloat', args, 1);
  reply.text(text);
}

export const counterCommands: readonly WriteSpec[] = [
  writeSpec(
    20,
    'incr',
    2,
    { flags, summary: 'Adds 1 to a counter.' },
    noCheck,
    (context, args, reply) => incrementBy(context, args, 1, reply),
  ),
  writeSpec(
    21,
    'decr',
    2,
    { flags, summary: 'Subtracts 1 from a counter.' },
    noCheck,
    (context, args, reply) => incrementBy(context, args, -1, reply),
  ),
  writeSpec(
    22,
    'incrby',
    3,
    { flags, summary: 'Adds an integer to a counter.', syntax: 'key increment' },
    checkDelta,
    (context, args, reply) => incrementBy(context, args, delta(args), reply),
  ),
  writeSpec(
    23,
    'decrby',
    3,
    { flags, summary: 'Subtracts an integer from a counter.', syntax: 'key decrement' },
    checkDecrement,
    (context, args, reply) => incrementBy(context, args, negated(delta(args)), reply),
  ),
  writeSpec(
    24,
    'incrbyfloat',
    3,
    {
      flags,
      since: '2.6.0',
      summary: 'Adds a decimal number to a counter.',
      syntax: 'key increment',
    },
    checkFloat,
    incrementByFloat,
  ),
];
