/** SET and its variants: GETSET, SETNX, SETEX, PSETEX, MSET, MSETNX. */

import { firstLevel, Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, KeySpec, WriteSpec } from '../../specs/command-spec.js';
import { invalidateAbsent } from '../../specs/key-access.js';
import {
  noCheck,
  oneKey,
  pairKeys,
  storesPlainly,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { checkExpire, dueOf, type ExpireUnit, unitAt } from '../../values/expire-time.js';
import {
  checkPosition,
  guardsHold,
  isRelayed,
  isUnchangedSince,
  positionOfFill,
} from './guarded-fills.js';
import { type StringOptions, storingOf, stringOptions } from './string-options.js';
import { isString, peekString, replyString } from './string-values.js';
import { conditionAt, valueConditionHolds } from './value-condition.js';

const setKeys: KeySpec = {
  ...withKeyUses(oneKey, 'RW access update'),
  useOf: (args) => (returnsOldValue(args) ? 'RW access update' : 'OW update'),
  // GUARD requires IFUNCHANGED and its position, so a SET with a guard has at least 8 arguments.
  guardsAt: (args) => (args.count < 8 ? null : (stringOptions(args, 3, 'set')?.guardsAt ?? null)),
  shownUseOf: (args) => {
    for (let at = 3; at < args.count; at++) if (args.is(at, 'GET')) return 'RW access update';
    return returnsOldValue(args) ? 'RW update' : 'OW update';
  },
};

/**
 * Returns true if the reply depends on the old value, because of GET or a condition. Like
 * setGetKeys in Redis, this runs before the syntax is checked and ignores the position of the
 * words.
 */
function returnsOldValue(args: Args): boolean {
  for (let at = 3; at < args.count; at++) {
    if (args.is(at, 'GET') || conditionAt(args, at) !== null) return true;
  }
  return false;
}

const denyoom = ['denyoom'] as const;
const denyoomFast = ['denyoom', 'fast'] as const;

/** Sets the key in argument `key` to the value in argument `value`, and sends the notification. */
function setPair(
  context: ApplyContext,
  args: Args,
  key: number,
  value: number,
  dueMs: number,
  isReloadable = false,
): void {
  context.putArgument(args, key, value, dueMs, isReloadable);
  context.notify('$', 'set', args, key);
}

/**
 * Sets a key with a deadline. If the deadline has already passed, the key isn't stored. Redis would
 * store it and expire it on the next access, so we send those same notifications.
 */
export function setExpiring(
  context: ApplyContext,
  args: Args,
  key: number,
  value: number,
  dueMs: number,
  isReloadable = false,
): void {
  const { keyspace, nowMs } = context;
  const expired = dueMs <= nowMs;
  if (expired) {
    keyspace.expiry.countPast('expired');
    const record = context.peek(args, key);
    if (record === ABSENT) {
      invalidateAbsent(context, args, key);
      context.notify('n', 'new', args, key);
    } else {
      keyspace.listener?.overwritten?.(
        args.view(key),
        context.database,
        !isString(context, record),
      );
      keyspace.remove(record);
    }
  } else context.putArgument(args, key, value, dueMs, isReloadable);
  context.notify('$', 'set', args, key);
  context.notify('g', 'expire', args, key);
  if (expired) context.notify('x', 'expired', args, key);
}

/**
 * Returns the cluster level that SET's options need. RELAYED is left out, so that it fails instead
 * of raising the level. Applications send it without anyone having decided to end an upgrade.
 */
function levelOfOptions({ positionAt, noEvict, reloadable, retain }: StringOptions): number {
  if (reloadable || retain) return Level.reloadableKeys;
  return positionAt !== 0 || noEvict ? Level.guardedFills : firstLevel;
}

function levelOfSet(args: Args): number {
  // The usual forms, with at most a TTL, need not be parsed.
  if (args.count === 3 || (args.count === 5 && unitAt(args, 3) !== null)) return firstLevel;
  const options = stringOptions(args, 3, 'set');
  return options === null ? firstLevel : levelOfOptions(options);
}

function checkSet(args: Args, level: number): string | null {
  if (args.count === 3) return null;
  const options = stringOptions(args, 3, 'set');
  if (options === null || level < levelOfOptions(options)) return syntaxError;
  if (options.relayed && level < Level.pairedRelays) return syntaxError;
  const error = options.positionAt === 0 ? null : checkPosition(args, options.positionAt);
  if (error !== null) return error;
  return options.unit === null
    ? null
    : checkExpire(args, options.expireAt, options.unit, 'set', 'positive');
}

function applySet(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (args.count === 3) {
    setPair(context, args, 1, 2, 0);
    return reply.ok();
  }
  const options = stringOptions(args, 3, 'set')!;
  const looks = options.get || options.condition !== null || options.positionAt !== 0;
  const record = looks ? peekString(context, args, 1, reply) : context.peek(args, 1);
  if (record === null) return;
  const allowed = allowsSet(context, args, options, record);
  if (typeof allowed === 'string') return reply.error(allowed);
  if (options.get) {
    replyString(context.keyspace, record, reply);
    if (record === ABSENT) context.missed(args, 1);
  }
  if (allowed) storeSet(context, args, options, record);
  // A failed SET XX still has newer data than any load in progress, so refuse those fills.
  else if (options.xx) invalidateAbsent(context, args, 1);
  else if (options.positionAt !== 0 && record === ABSENT) {
    const { keyspace, database } = context;
    keyspace.uses.misses?.fillRefused(keyspace.uses.hashOf(args, 1, database));
  } else if (options.retain && context.keyspace.isMarkedReloadable(record)) {
    context.keyspace.retain(record);
    context.notify('g', 'retain', args, 1);
  }
  if (options.get) return;
  if (!allowed) reply.nil();
  else if (options.withPosition) reply.text(positionOfFill(context, args));
  else reply.ok();
}

/** Returns an error text if the condition is invalid. */
function allowsSet(
  context: ApplyContext,
  args: Args,
  { nx, xx, condition, positionAt, guardsAt, relayed }: StringOptions,
  record: number,
): boolean | string {
  if (relayed && !isRelayed(context, args)) return false;
  if (guardsAt !== null && !guardsHold(context, args, guardsAt)) return false;
  if (positionAt !== 0) return isUnchangedSince(context, args, 1, positionAt);
  if (nx) return record === ABSENT;
  if (xx) return record !== ABSENT;
  return condition === null || valueConditionHolds(context, args, condition, record);
}

function storeSet(context: ApplyContext, args: Args, options: StringOptions, record: number): void {
  const { keyspace } = context;
  const { unit, expireAt, keepTtl } = options;
  const isReloadable =
    options.reloadable || (options.positionAt !== 0 && context.level >= Level.reloadableKeys);
  if (unit !== null) {
    setExpiring(context, args, 1, 2, dueOf(context, args, expireAt, unit), isReloadable);
  } else {
    const dueMs = keepTtl && record !== ABSENT ? keyspace.deadline(record) : 0;
    setPair(context, args, 1, 2, dueMs, isReloadable);
  }
  if (options.positionAt !== 0 && record === ABSENT) keyspace.listener?.filled?.();
  const stored = options.noEvict ? context.peek(args, 1) : ABSENT;
  if (stored !== ABSENT) keyspace.protections.protectUntilDue(stored);
}

function setWithTtl(opcode: number, name: string, unit: ExpireUnit, word: string): WriteSpec {
  const described = {
    keys: withKeyUses(oneKey, 'OW update'),
    flags: denyoom,
    storing: storesPlainly,
    since: unit === 'EX' ? '2.0.0' : '2.6.0',
    summary: `Stores a string with a TTL in ${word}.`,
    syntax: `key ${word} value`,
  };
  return writeSpec(
    opcode,
    name,
    4,
    described,
    (args) => checkExpire(args, 2, unit, name, 'positive'),
    (context, args, reply) => {
      setExpiring(context, args, 1, 3, dueOf(context, args, 2, unit));
      reply.ok();
    },
  );
}

function checkPairs(name: string): WriteSpec['check'] {
  return (args) =>
    args.count % 2 === 1 ? null : `ERR wrong number of arguments for '${name}' command`;
}

function putPairs(context: ApplyContext, args: Args): void {
  for (let at = 1; at < args.count; at += 2) setPair(context, args, at, at + 1, 0);
}

export const setCommands: readonly WriteSpec[] = [
  writeSpec(
    1,
    'set',
    -3,
    {
      keys: setKeys,
      levelOf: levelOfSet,
      storing: (args) => storingOf(stringOptions(args, 3, 'set')!),
      flags: denyoom,
      summary: 'Stores a string, replacing any existing value.',
      syntax:
        'key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | ' +
        'IFDNE ifdne-digest | IFUNCHANGED position] [GET] [EX seconds | PX milliseconds | ' +
        'EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] ' +
        '[GUARD guard-key guard-value [GUARD guard-key guard-value ...]] [WITHPOSITION] ' +
        '[RELAYED] [NOEVICT] [RELOADABLE | RETAIN]',
    },
    checkSet,
    applySet,
  ),
  writeSpec(
    2,
    'getset',
    3,
    {
      flags: denyoomFast,
      summary: 'Stores a string, and returns the one that it replaced.',
      syntax: 'key value',
    },
    noCheck,
    (context, args, reply) => {
      const record = peekString(context, args, 1, reply);
      if (record === null) return;
      replyString(context.keyspace, record, reply);
      if (record === ABSENT) context.missed(args, 1);
      setPair(context, args, 1, 2, 0);
    },
  ),
  writeSpec(
    3,
    'setnx',
    3,
    {
      keys: withKeyUses(oneKey, 'OW insert'),
      flags: denyoomFast,
      summary: 'Stores a string, unless the key exists.',
      syntax: 'key value',
    },
    noCheck,
    (context, args, reply) => {
      const absent = context.peek(args, 1) === ABSENT;
      if (absent) setPair(context, args, 1, 2, 0);
      reply.integer(absent ? 1 : 0);
    },
  ),
  setWithTtl(4, 'setex', 'EX', 'seconds'),
  setWithTtl(5, 'psetex', 'PX', 'milliseconds'),
  writeSpec(
    6,
    'mset',
    -3,
    {
      flags: denyoom,
      keys: withKeyUses(pairKeys, 'OW update'),
      storing: storesPlainly,
      since: '1.0.1',
      complexity: 'O(N)',
      summary: 'Stores several strings atomically.',
      syntax: 'key value [key value ...]',
    },
    checkPairs('mset'),
    (context, args, reply) => {
      putPairs(context, args);
      reply.ok();
    },
  ),
  writeSpec(
    7,
    'msetnx',
    -3,
    {
      flags: denyoom,
      keys: withKeyUses(pairKeys, 'OW insert'),
      since: '1.0.1',
      complexity: 'O(N)',
      summary: 'Stores several strings, unless any of the keys exists.',
      syntax: 'key value [key value ...]',
    },
    checkPairs('msetnx'),
    (context, args, reply) => {
      let absent = true;
      for (let at = 1; at < args.count; at += 2) {
        if (context.peek(args, at) !== ABSENT) absent = false;
      }
      if (absent) putPairs(context, args);
      reply.integer(absent ? 1 : 0);
    },
  ),
];
