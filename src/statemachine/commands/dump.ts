/** Implements DUMP and RESTORE, which transfer a key's value as a payload in Redis's RDB format. */

import { agreedLimits, FAR_DUE_MAX_MS } from '../../agreed-limits.js';
import { Level, newestLevel } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { growthMax } from '../bytes/lzf.js';
import { parseInt64 } from '../bytes/numbers.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import { deadlineAtWall } from '../keyspace/records/deadline.js';
import { chargeIn, isTree } from '../keyspace/trees/collection.js';
import { isDump, kindOfDump, openDump } from '../payloads/dump-format.js';
import { bitmapKind } from '../payloads/roaring.js';
import { largerThanMemory } from '../specs/apply-write.js';
import type { ApplyContext, KeyspaceSpec, ReadContext } from '../specs/command-spec.js';
import { removeOrInvalidate } from '../specs/key-access.js';
import {
  notAnInteger,
  oneKey,
  readSpec,
  storesPlainly,
  stringBytesMax,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../specs/spec-helpers.js';
import type { ValueType } from '../values/value-type.js';
import { levelOfValue, typeOfDump, typeOfValue } from './value-types.js';

const group = 'generic' as const;

function dump(context: ReadContext, args: Args, reply: ReplySink): void {
  const record = context.find(args, 1);
  const { keyspace } = context;
  if (record === ABSENT) reply.nil();
  else typeOfValue(keyspace, record).dump(keyspace, record, reply);
}

interface RestoreOptions {
  replace: boolean;
  /** True with ABSTTL, where the TTL argument is a Unix time. */
  absolute: boolean;
}

/**
 * IDLETIME and FREQ are validated but ignored, because our eviction ranks keys differently from
 * Redis.
 */
function restoreOptions(args: Args): RestoreOptions | string {
  const found = { replace: false, absolute: false };
  // IDLETIME or FREQ, once one of them was given. They can't be combined.
  let ranked = '';
  for (let at = 4; at < args.count; at++) {
    if (args.is(at, 'REPLACE')) found.replace = true;
    else if (args.is(at, 'ABSTTL')) found.absolute = true;
    else {
      const word = args.is(at, 'IDLETIME') ? 'IDLETIME' : args.is(at, 'FREQ') ? 'FREQ' : '';
      if (word === '' || at + 1 >= args.count || (ranked !== '' && ranked !== word)) {
        return syntaxError;
      }
      const error = rankError(args, ++at, word);
      if (error !== null) return error;
      ranked = word;
    }
  }
  return found;
}

function rankError(args: Args, index: number, word: 'IDLETIME' | 'FREQ'): string | null {
  const rank = parseInt64(args.bytes, args.start(index), args.end(index));
  if (rank === null) return notAnInteger;
  if (word === 'IDLETIME') return rank < 0 ? 'ERR Invalid IDLETIME value, must be >= 0' : null;
  return rank < 0 || rank > 255 ? 'ERR Invalid FREQ value, must be >= 0 and <= 255' : null;
}

function checkRestore(args: Args): string | null {
  const options = restoreOptions(args);
  return typeof options === 'string' ? options : null;
}

const tooLong =
  `ERR the payload contains more than ${agreedLimits.unpackedBytesMax / 2 ** 20} MB of ` +
  'compressed strings: dump the value without compression, or copy its members with ' +
  'other commands';

const unsupported = (level: number) =>
  'ERR Bad data format: values of this type are not supported, such as modules and ' +
  (level < Level.memberTtls ? 'sets whose members expire' : 'arrays');

/** Checks for errors in the same order as Redis: first the key, then the TTL, then the payload. */
function restore(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { replace, absolute } = restoreOptions(args) as RestoreOptions;
  const { nowMs } = context;
  const record = context.peek(args, 1);
  if (record !== ABSENT && !replace) {
    return reply.error('BUSYKEY Target key name already exists.');
  }
  const ttl = parseInt64(args.bytes, args.start(2), args.end(2));
  if (ttl === null) return reply.error(notAnInteger);
  if (ttl < 0) return reply.error('ERR Invalid TTL value, must be >= 0');
  const payload = args.view(3);
  if (!isDump(payload)) return reply.error('ERR DUMP payload version or checksum are wrong');
  const type = knownType(context, payload);
  const { keyspace } = context;
  const reader = openDump(payload, stringBytesMax, context.level);
  // Only trees are charged to the budget while they are unpacked. A string's length has already
  // been checked.
  if (type !== null && isTree(type.code)) reader.budget = keyspace.budget;
  const value = type?.restore(reader, keyspace) ?? null;
  if (reader.isTooLong) return reply.error(keyspace.budget.noteLimit(tooLong));
  if (type === null && context.level >= Level.valkeyPayloads)
    return reply.error(unsupported(context.level));
  if (type === null || value === null) return reply.error(reader.refusal ?? 'ERR Bad data format');
  // The length of a payload says little about the memory that its members take.
  const { maxmemory } = keyspace;
  if (isTree(type.code) && maxmemory > 0 && chargeIn(value, 0) > maxmemory) {
    keyspace.dropTree(value);
    return reply.error(context.keyspace.budget.noteLimit(largerThanMemory));
  }
  // Count the work of reading the payload and building the value. Each divisor is the number of
  // bytes per step.
  keyspace.budget.visited(
    payload.length / 4 + (isTree(type.code) ? chargeIn(value, 0) / 2 : value.length / 16),
  );
  const at = dueOf(BigInt(ttl), absolute ? 0 : nowMs);
  const due = absolute && at !== 0 ? deadlineAtWall(keyspace, at) : at;
  if (ttl === 0 || due > nowMs) {
    // Redis replaces a key by deleting it and creating a new one, so send the `new` event too.
    if (record !== ABSENT) context.notify('n', 'new', args, 1);
    context.put(args, 1, value, due, type.code);
    context.notify('g', 'restore', args, 1);
  } else {
    if (isTree(type.code)) keyspace.dropTree(value);
    keyspace.expiry.countPast('expired');
    removeOrInvalidate(context, args, 1, record);
  }
  reply.ok();
}

function knownType({ level }: ReadContext, payload: Uint8Array): ValueType | null {
  const type = typeOfDump(payload, level);
  return type !== null && type.level <= level ? type : null;
}

/** Returns the level that all members need to restore the same value from a payload. */
function levelOfDump(payload: Uint8Array): number {
  const isRevised = kindOfDump(payload, newestLevel()) !== payload[0];
  return isRevised ? Level.valkeyPayloads : levelOfValue(payload);
}

/**
 * Returns the length of the value in a payload. It only measures trees if `ofTrees` is true, and
 * otherwise only strings. It returns 0 for other values and for a damaged payload, such as one that
 * claims to expand by more than the highest possible compression ratio. A sparse bitmap has no such
 * ratio.
 */
function restoredBytes(context: ReadContext, args: Args, ofTrees: boolean): number {
  const payload = args.view(3);
  const type = knownType(context, payload);
  if (type === null || isTree(type.code) !== ofTrees) return 0;
  const bytes = type.restoredBytes(openDump(payload, undefined, context.level));
  const bytesMax = payload[0] === bitmapKind ? stringBytesMax : payload.length * growthMax;
  return bytes > bytesMax ? 0 : bytes;
}

function unpackedGrowth(context: ReadContext, args: Args): number {
  const payload = args.view(3);
  const type = typeOfDump(payload, context.level);
  if (type === null || !isTree(type.code)) return 1;
  const repeated = type.repeatedBytes?.(openDump(payload, undefined, context.level)) ?? 0;
  return growthMax + repeated / args.byteLength;
}

/**
 * Returns the expiry time `fromMs + ttl` in milliseconds, or 0 for no expiry. That is a log time,
 * or a Unix time with ABSTTL, where `fromMs` is 0. Like Redis, this uses 64-bit addition, so the
 * sum may wrap around. The result is clamped to FAR_DUE_MAX_MS, the latest supported deadline.
 */
function dueOf(ttl: bigint, fromMs: number): number {
  if (ttl === 0n) return 0;
  const due = Number(BigInt.asIntN(64, ttl + BigInt(Math.floor(fromMs))));
  return Math.max(-FAR_DUE_MAX_MS, Math.min(FAR_DUE_MAX_MS, due));
}

export const dumpCommands: readonly KeyspaceSpec[] = [
  readSpec(
    115,
    'dump',
    2,
    {
      group,
      flags: [],
      since: '2.6.0',
      complexity: 'O(N)',
      summary: 'Returns the value of a key as a payload for RESTORE.',
    },
    dump,
  ),
  writeSpec(
    116,
    'restore',
    -4,
    {
      group,
      keys: withKeyUses(oneKey, 'OW update'),
      acl: ['dangerous'],
      flags: ['denyoom'],
      since: '2.6.0',
      complexity: 'O(N)',
      summary: 'Creates a key from the payload of DUMP.',
      levelOf: (args) => levelOfDump(args.view(3)),
      resultBytes: (context, args) => restoredBytes(context, args, false),
      treeBytes: (context, args) => restoredBytes(context, args, true),
      unpackedGrowth,
      storing: storesPlainly,
      syntax: 'key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]',
    },
    checkRestore,
    restore,
  ),
];
