/** DELIFEQ, DELEX, MSETEX and DIGEST, for compare-and-set and compare-and-delete without WATCH. */

import { firstLevel, Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { invalidateAbsent, removeKey, wrongType } from '../../specs/key-access.js';
import {
  noCheck,
  oneKey,
  readSpec,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { checkExpire, dueOf } from '../../values/expire-time.js';
import { checkPosition, isUnchangedSince } from './guarded-fills.js';
import { setExpiring } from './set.js';
import { type StringOptions, storingOf, stringOptions } from './string-options.js';
import { findString, isString, peekString } from './string-values.js';
import { conditionAt, digestOfValue, valueConditionHolds, valueIs } from './value-condition.js';

const int32Max = 2 ** 31 - 1;

function deleteIfEqual(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = peekString(context, args, 1, reply);
  if (record === null) return;
  if (record === ABSENT) invalidateAbsent(context, args, 1);
  const equal = record !== ABSENT && valueIs(context, record, args, 2);
  if (equal) removeKey(context, args, 1, record);
  reply.integer(equal ? 1 : 0);
}

const invalidCondition = 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE';
const notString = 'ERR Key should be of string type if conditions are specified';

const isGuarded = (args: Args) => args.count === 4 && args.is(2, 'IFUNCHANGED');

function checkDelEx(args: Args, level: number): string | null {
  if (args.count === 2) return null;
  if (args.count !== 4) return "ERR wrong number of arguments for 'delex' command";
  if (level >= Level.guardedFills && isGuarded(args)) return checkPosition(args, 3);
  return conditionAt(args, 2) === null ? invalidCondition : null;
}

/** Without a condition, DELEX deletes keys of any type. */
function delEx(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = context.peek(args, 1);
  if (record === ABSENT) {
    if (!isGuarded(args)) invalidateAbsent(context, args, 1);
    return reply.integer(0);
  }
  if (args.count === 4) {
    if (!isString(context, record)) {
      return reply.error(context.level < Level.redis8Replies ? wrongType : notString);
    }
    const holds = isGuarded(args)
      ? isUnchangedSince(context, args, 1, 3)
      : valueConditionHolds(context, args, { word: conditionAt(args, 2)!, value: 3 }, record);
    if (typeof holds === 'string') return reply.error(holds);
    if (!holds) return reply.integer(0);
  }
  removeKey(context, args, 1, record);
  reply.integer(1);
}

/** Returns the index of the first option. */
function endOfPairs(args: Args): number {
  return 2 + 2 * Number(parseInt64(args.bytes, args.start(1), args.end(1)));
}

function checkMsetEx(args: Args): string | null {
  const pairs = parseInt64(args.bytes, args.start(1), args.end(1));
  if (pairs === null || pairs < 1 || pairs > int32Max) return 'ERR invalid numkeys value';
  if (endOfPairs(args) > args.count) return 'ERR wrong number of key-value pairs';
  const options = stringOptions(args, endOfPairs(args), 'msetex');
  if (options === null) return syntaxError;
  const { unit, expireAt } = options;
  return unit === null ? null : checkExpire(args, expireAt, unit, 'msetex', 'positive');
}

function msetEx(context: ApplyContext, args: Args, reply: ReplySink): void {
  const end = endOfPairs(args);
  const options = stringOptions(args, end, 'msetex')!;
  for (let at = 2; at < end; at += 2) {
    const exists = context.peek(args, at) !== ABSENT;
    if (options.nx && exists) return reply.integer(0);
    if (options.xx && !exists) {
      // The client wanted to update these keys, so a value that another client is still loading
      // from its database may be outdated, as with SET XX.
      for (let key = 2; key < end; key += 2) invalidateAbsent(context, args, key);
      return reply.integer(0);
    }
  }
  for (let at = 2; at < end; at += 2) setPair(context, args, at, options);
  reply.integer(1);
}

function setPair(context: ApplyContext, args: Args, at: number, options: StringOptions): void {
  const { keyspace } = context;
  const { unit, expireAt, keepTtl } = options;
  if (unit !== null) {
    return setExpiring(context, args, at, at + 1, dueOf(context, args, expireAt, unit));
  }
  const record = context.peek(args, at);
  context.putArgument(
    args,
    at,
    at + 1,
    keepTtl && record !== ABSENT ? keyspace.deadline(record) : 0,
  );
  context.notify('$', 'set', args, at);
}

function digest(context: ReadContext, args: Args, reply: ReplySink): void {
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  if (record === ABSENT) reply.nil();
  else reply.text(digestOfValue(context, record));
}

export const conditionalCommands: readonly KeyspaceSpec[] = [
  writeSpec(
    110,
    'delifeq',
    3,
    {
      keys: withKeyUses(oneKey, 'RW access delete'),
      since: '9.0.0',
      summary: 'Deletes a key only if it holds the given string.',
      syntax: 'key value',
    },
    noCheck,
    deleteIfEqual,
  ),
  writeSpec(
    111,
    'delex',
    -2,
    {
      keys: {
        ...withKeyUses(oneKey, 'RW access delete'),
        useOf: (args) => (args.count === 2 ? 'RM delete' : 'RW access delete'),
        // Unlike our own flags, Redis's don't require read permission.
        shownUseOf: (args) => (args.count === 2 ? 'RM delete' : 'RW delete'),
      },
      since: '8.4.0',
      complexity: 'O(N)',
      summary:
        'Deletes a key, optionally only if its value or digest matches or differs from yours.',
      syntax:
        'key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest | ' +
        'IFUNCHANGED position]',
      levelOf: (args) => (isGuarded(args) ? Level.guardedFills : firstLevel),
    },
    checkDelEx,
    delEx,
  ),
  writeSpec(
    112,
    'msetex',
    -4,
    {
      keys: withKeyUses({ first: 2, last: -1, step: 2, countAt: 1 }, 'OW update'),
      flags: ['denyoom', 'movablekeys'],
      storing: (args) => storingOf(stringOptions(args, endOfPairs(args), 'msetex')!),
      since: '8.4.0',
      complexity: 'O(N)',
      summary: 'Stores several strings atomically, with an optional condition and a shared TTL.',
      syntax:
        'numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | ' +
        'EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]',
    },
    checkMsetEx,
    msetEx,
  ),
  readSpec(
    113,
    'digest',
    2,
    { since: '8.4.0', complexity: 'O(N)', summary: 'Returns the XXH3 digest of a string.' },
    digest,
  ),
];
