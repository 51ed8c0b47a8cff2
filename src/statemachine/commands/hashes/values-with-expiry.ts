/** Implements HSETEX, HGETEX and HGETDEL, which combine field access with expiry or deletion. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { HashItems } from '../../keyspace/trees/hash-items.js';
import type { ApplyContext, WriteSpec } from '../../specs/command-spec.js';
import { levelOfParser } from '../../specs/newer-options.js';
import { limitedWrite } from '../../specs/reply-limit.js';
import { noCheck, oneKey, syntaxError, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { dueOf, type ExpireUnit, unitAt } from '../../values/expire-time.js';
import { hashFields } from './expiring-type.js';
import {
  expireField,
  fieldsError,
  isValid,
  levelOfOrder,
  longestValue,
  type OptionForm,
  timeError,
  withOptionsFirst,
} from './field-arguments.js';
import {
  type ChangedFields,
  changeHash,
  finds,
  replyValue,
  setField,
  shrinking,
  updateField,
} from './hash-values.js';
import { optionsError } from './option-errors.js';

const described = {
  group: 'hash',
  level: Level.hashes,
  since: '8.0.0',
  complexity: 'O(N)',
} as const;

const units = ['EX', 'PX', 'EXAT', 'PXAT'];
const setForm: OptionForm = {
  type: hashFields,
  first: 2,
  words: [...units, 'KEEPTTL', 'FNX', 'FXX', 'NX', 'XX'],
  step: 2,
};
const getForm: OptionForm = { type: hashFields, first: 2, words: [...units, 'PERSIST'], step: 1 };

interface SetOptions {
  /** NX: the key must not exist. XX: it must exist. */
  ofKey: 'NX' | 'XX' | null;
  /** FNX: no field may exist. FXX: all fields must exist. */
  condition: 'FNX' | 'FXX' | null;
  keepsDeadlines: boolean;
  unit: ExpireUnit | null;
  /** Position of the time. */
  timeAt: number;
  /** Position of the first field. */
  first: number;
}

/**
 * Parses HSETEX's options, or returns an error text. Clients only see these errors below
 * `Level.redis8Replies`. From that level on, optionsError() checks the arguments first.
 */
function setOptions(args: Args, level: number): SetOptions | string {
  const found: SetOptions = {
    ofKey: null,
    condition: null,
    keepsDeadlines: false,
    unit: null,
    timeAt: 0,
    first: 0,
  };
  for (let at = 2; at < args.count; at++) {
    const ofKey = args.is(at, 'NX') ? 'NX' : args.is(at, 'XX') ? 'XX' : null;
    if (ofKey !== null && level >= Level.redis8Options) {
      if ((found.ofKey ?? ofKey) !== ofKey) return syntaxError;
      found.ofKey = ofKey;
      continue;
    }
    const error = args.is(at, 'FIELDS') ? pairsError(args, at) : readOption(args, at, found);
    if (error !== null) return error;
    if (args.is(at, 'FIELDS')) return { ...found, first: at + 2 };
    if (found.timeAt === at + 1) at++;
  }
  return syntaxError;
}

/** Parses HSETEX's options wherever they are, or returns an error text. */
const checkedSet = (args: Args, level: number) =>
  setOptions(withOptionsFirst(args, setForm, level), level);

function pairsError(args: Args, at: number): string | null {
  const arity = "ERR wrong number of arguments for 'hsetex' command";
  if (at >= args.count - 3) return arity;
  const count = parseInt64(args.bytes, args.start(at + 1), args.end(at + 1));
  if (count === null || count < 1 || count >= 2 ** 31) return 'ERR invalid number of fields';
  return Number(count) * 2 === args.count - at - 2 ? null : arity;
}

function readOption(args: Args, at: number, found: SetOptions): string | null {
  const unit = unitAt(args, at);
  if (unit !== null || args.is(at, 'KEEPTTL')) {
    if (found.unit !== null || found.keepsDeadlines) {
      return 'ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified';
    }
    found.unit = unit;
    found.keepsDeadlines = unit === null;
    if (unit === null) return null;
    found.timeAt = at + 1;
    if (at + 1 >= args.count) return 'ERR missing expire time';
    return timeError(args, at + 1, unit, 'hsetex');
  }
  const condition = args.is(at, 'FNX') ? 'FNX' : args.is(at, 'FXX') ? 'FXX' : null;
  if (condition === null) return `ERR unknown argument: ${args.printed(at)}`;
  if (found.condition !== null) return 'ERR Only one of FXX or FNX arguments can be specified';
  found.condition = condition;
  return null;
}

function hsetex(context: ApplyContext, given: Args, reply: ReplySink): void {
  const args = withOptionsFirst(given, setForm, context.level);
  const options = setOptions(args, context.level) as SetOptions;
  const { ofKey, condition, keepsDeadlines, unit, timeAt, first } = options;
  const error = unit === null ? null : timeError(args, timeAt, unit, 'hsetex', context);
  if (error !== null) return reply.error(error);
  const deadline = unit === null ? 0 : dueOf(context, args, timeAt, unit);
  const isNewKey = context.peek(args, 1) === ABSENT;
  let isEmptied = false;
  changeHash(context, args, reply, (hash, changed) => {
    if (ofKey !== null && isNewKey !== (ofKey === 'NX')) {
      reply.integer(0);
      return null;
    }
    const wanted = condition === 'FXX';
    for (let at = first; condition !== null && at < args.count; at += 2) {
      if (finds(hash, args, at) === wanted) continue;
      reply.integer(0);
      return null;
    }
    const isPast = unit !== null && deadline <= context.nowMs;
    for (let at = first; at < args.count; at += 2) {
      const value = [args.bytes, args.start(at + 1), args.end(at + 1)] as const;
      changed?.push(at);
      if (isPast) {
        hash.delete(args.bytes, args.start(at), args.end(at));
        context.keyspace.expiry.countPast('expiredMembers');
      } else if (keepsDeadlines) updateField(hash, args, at, ...value);
      else setField(hash, args, at, ...value, deadline);
    }
    reply.integer(1);
    isEmptied = hash.count === 0;
    if (isNewKey && isEmptied) context.notify('n', 'new', args, 1);
    if (unit === null) return 'hset';
    return ['hset', isPast ? 'hdel' : 'hexpire'];
  });
  // In this case Redis creates the key and deletes it again, so report the same events.
  if (isNewKey && isEmptied) context.notify('g', 'del', args, 1);
}

/** Returns the index where HGETEX's FIELDS argument is expected. */
function readFieldsAt(args: Args): number {
  if (unitAt(args, 2) !== null) return 4;
  return args.is(2, 'PERSIST') ? 3 : 2;
}

function hgetex(context: ApplyContext, given: Args, reply: ReplySink): void {
  const args = withOptionsFirst(given, getForm, context.level);
  const unit = unitAt(args, 2);
  const argumentError = () => {
    if (context.level >= Level.redis8Replies)
      return optionsError(given, getForm, 'hgetex', context);
    const ofTime = unit === null ? null : timeError(args, 3, unit, 'hgetex', context);
    return ofTime ?? fieldsError(hashFields, args, readFieldsAt(args));
  };
  if (!isValid(hashFields, context, args, reply, argumentError)) return;
  const deadline = unit === null ? 0 : dueOf(context, args, 3, unit);
  const persists = args.is(2, 'PERSIST');
  const first = readFieldsAt(args) + 2;
  const read = (hash: HashItems, changed: ChangedFields) => {
    let event: string | null = null;
    reply.array(args.count - first);
    for (let at = first; at < args.count; at++) {
      replyValue(context, hash, args, at, reply);
      if (!finds(hash, args, at)) continue;
      if (unit !== null) {
        event =
          expireField(hashFields, context, args, at, deadline) === 'deleted' ? 'hdel' : 'hexpire';
        changed?.push(at);
      } else if (persists && hash.deadline !== 0) {
        hash.setDeadline(args.bytes, args.start(at), args.end(at), 0);
        event = 'hpersist';
        changed?.push(at);
      }
    }
    return event;
  };
  changeHash(context, args, reply, read, shrinking);
}

function hgetdel(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (!isValid(hashFields, context, args, reply, () => fieldsError(hashFields, args, 2))) return;
  const take = (hash: HashItems, changed: ChangedFields) => {
    let isChanged = false;
    reply.array(args.count - 4);
    for (let at = 4; at < args.count; at++) {
      replyValue(context, hash, args, at, reply);
      if (!hash.delete(args.bytes, args.start(at), args.end(at))) continue;
      isChanged = true;
      changed?.push(at);
    }
    return isChanged ? 'hdel' : null;
  };
  changeHash(context, args, reply, take, shrinking);
}

export const valuesWithExpiry: readonly WriteSpec[] = [
  writeSpec(
    359,
    'hsetex',
    -6,
    {
      ...described,
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW update'),
      levelOf: levelOfParser(checkedSet),
      summary: 'Stores hash fields, with an optional condition and a shared TTL.',
      syntax:
        'key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
        'PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]',
    },
    (args, level) => {
      if (level >= Level.redis8Replies) return optionsError(args, setForm, 'hsetex');
      const options = checkedSet(args, level);
      return typeof options === 'string' ? options : null;
    },
    hsetex,
  ),
  writeSpec(
    360,
    'hgetex',
    -5,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW access update'),
      resultBytes: (context, given) => {
        const args = withOptionsFirst(given, getForm, context.level);
        return longestValue(context, args, readFieldsAt(args) + 2);
      },
      levelOf: levelOfOrder(getForm),
      summary: 'Reads hash fields, and optionally sets or removes their TTLs.',
      syntax:
        'key [EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
        'PXAT unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]',
    },
    noCheck,
    limitedWrite('streamedValueBytesMin', hgetex),
  ),
  writeSpec(
    361,
    'hgetdel',
    -5,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW access delete'),
      summary: 'Reads hash fields, and then deletes them.',
      syntax: 'key FIELDS numfields field [field ...]',
    },
    noCheck,
    limitedWrite('streamedValueBytesMin', hgetdel),
  ),
];
