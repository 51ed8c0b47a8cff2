/**
 * Implements HEXPIRE, HTTL, HPERSIST and their variants, which manage the expiry of hash fields.
 */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { HashItems } from '../../keyspace/trees/hash-items.js';
import type {
  ApplyContext,
  KeyspaceSpec,
  ReadContext,
  ReadSpec,
  WriteSpec,
} from '../../specs/command-spec.js';
import { noCheck, oneKey, readSpec, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { dueOf, type ExpireUnit, expiryPhrases } from '../../values/expire-time.js';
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
import { type ChangedFields, changeHash, finds, openHash, shrinking } from './hash-values.js';
import { conditionsError, noFieldCount } from './option-errors.js';

const described = {
  group: 'hash',
  level: Level.hashes,
  since: '7.4.0',
  complexity: 'O(N)',
} as const;

/** The replies for each field. */
const Result = { noField: -2, noDeadline: -1, unchanged: 0, done: 1, deleted: 2 } as const;

type Condition = 'NX' | 'XX' | 'GT' | 'LT';

const form: OptionForm = { first: 3, words: ['NX', 'XX', 'GT', 'LT'], step: 1 };

function conditionOf(args: Args): Condition | null {
  for (const condition of ['NX', 'XX', 'GT', 'LT'] as const) {
    if (args.is(3, condition)) return condition;
  }
  return null;
}

/** Returns the index where FIELDS is expected. Redis 8.8 accepts a repeated condition. */
function fieldsAt(args: Args, level: number): number {
  const condition = conditionOf(args);
  if (condition === null) return 3;
  let at = 4;
  while (level >= Level.redis8Replies && at < args.count && args.is(at, condition)) at++;
  return at;
}

/** `current` is 0 if the field has no deadline. LT treats that as an infinite one. */
function allows(condition: Condition | null, current: number, due: number): boolean {
  switch (condition) {
    case 'NX':
      return current === 0;
    case 'XX':
      return current !== 0;
    case 'GT':
      return current !== 0 && due > current;
    case 'LT':
      return current === 0 || due < current;
    default:
      return true;
  }
}

function hexpire(
  context: ApplyContext,
  given: Args,
  reply: ReplySink,
  unit: ExpireUnit,
  command: string,
): void {
  const { level } = context;
  const args = withOptionsFirst(given, form, level);
  const argumentError = () =>
    timeError(args, 2, unit, command, context) ??
    (level < Level.redis8Replies
      ? fieldsError(args, fieldsAt(args, level), noFieldCount)
      : conditionsError(given, form));
  if (!isValid(context, args, reply, argumentError)) return;
  const deadline = dueOf(context, args, 2, unit);
  const condition = conditionOf(args);
  const first = fieldsAt(args, level) + 2;
  changeHash(context, args, reply, (hash, changed) => {
    // All fields get the same deadline, so they all have the same outcome.
    let outcome: ReturnType<typeof expireField> | null = null;
    reply.array(args.count - first);
    for (let at = first; at < args.count; at++) {
      if (!finds(hash, args, at)) reply.integer(Result.noField);
      else if (!allows(condition, Math.ceil(hash.deadline), Math.ceil(deadline))) {
        reply.integer(Result.unchanged);
      } else {
        outcome = expireField(context, args, at, deadline);
        changed?.push(at);
        reply.integer(outcome === 'deleted' ? Result.deleted : Result.done);
      }
    }
    if (outcome === 'deleted') return 'hdel';
    return outcome === 'updated' ? 'hexpire' : null;
  });
}

function expireSpec(opcode: number, command: string, unit: ExpireUnit, word: string): WriteSpec {
  return writeSpec(
    opcode,
    command,
    -6,
    {
      ...described,
      flags: ['denyoom', 'fast'],
      keys: withKeyUses(oneKey, 'RW update'),
      resultBytes: (context, given) => {
        const args = withOptionsFirst(given, form, context.level);
        return longestValue(context, args, fieldsAt(args, context.level) + 2);
      },
      levelOf: levelOfOrder(form),
      summary: `Makes hash fields expire ${expiryPhrases[unit]}.`,
      syntax: `key ${word} [NX | XX | GT | LT] FIELDS numfields field [field ...]`,
    },
    noCheck,
    (context, args, reply) => hexpire(context, args, reply, unit, command),
  );
}

function ttlSpec(
  opcode: number,
  name: string,
  summary: string,
  value: (context: ReadContext, dueMs: number) => number,
): ReadSpec {
  // These commands all date from Redis 7.4.
  const described74 = {
    ...described,
    summary,
    syntax: 'key FIELDS numfields field [field ...]',
  };
  return readSpec(opcode, name, -5, described74, (context, args, reply) => {
    const hash = openHash(context, args, reply);
    if (hash === undefined) return;
    const error = fieldsError(args, 2);
    if (error !== null) return reply.error(error);
    reply.array(args.count - 4);
    for (let at = 4; at < args.count; at++) {
      if (!finds(hash, args, at)) reply.integer(Result.noField);
      else if (hash.deadline === 0) reply.integer(Result.noDeadline);
      else reply.integer(value(context, Math.ceil(hash.deadline)));
    }
  });
}

/** Returns the milliseconds that remain until a deadline. */
const left = ({ clockMs }: ReadContext, dueMs: number) => Math.max(0, dueMs - clockMs);
/** Converts a deadline on the log's clock to Unix milliseconds. */
const wallOf = ({ keyspace }: ReadContext, dueMs: number) => dueMs + keyspace.wallAheadMs;
/** Redis rounds a field's TTL up, although it rounds a key's TTL to the nearest second. */
const seconds = (ms: number) => Math.ceil(ms / 1000);

function hpersist(context: ApplyContext, args: Args, reply: ReplySink): void {
  if (!isValid(context, args, reply, () => fieldsError(args, 2))) return;
  const persist = (hash: HashItems, changed: ChangedFields) => {
    let isChanged = false;
    reply.array(args.count - 4);
    for (let at = 4; at < args.count; at++) {
      if (!finds(hash, args, at)) reply.integer(Result.noField);
      else if (hash.deadline === 0) reply.integer(Result.noDeadline);
      else {
        hash.setDeadline(args.bytes, args.start(at), args.end(at), 0);
        reply.integer(Result.done);
        isChanged = true;
        changed?.push(at);
      }
    }
    return isChanged ? 'hpersist' : null;
  };
  changeHash(context, args, reply, persist, shrinking);
}

export const fieldExpiry: readonly KeyspaceSpec[] = [
  expireSpec(350, 'hexpire', 'EX', 'seconds'),
  expireSpec(351, 'hpexpire', 'PX', 'milliseconds'),
  expireSpec(352, 'hexpireat', 'EXAT', 'unix-time-seconds'),
  expireSpec(353, 'hpexpireat', 'PXAT', 'unix-time-milliseconds'),
  ttlSpec(354, 'httl', "Returns hash fields' remaining TTLs, in seconds.", (context, due) =>
    seconds(left(context, due)),
  ),
  ttlSpec(355, 'hpttl', "Returns hash fields' remaining TTLs, in milliseconds.", left),
  ttlSpec(
    356,
    'hexpiretime',
    'Returns the Unix time at which hash fields expire, in seconds.',
    (context, due) => seconds(wallOf(context, due)),
  ),
  ttlSpec(
    357,
    'hpexpiretime',
    'Returns the Unix time at which hash fields expire, in milliseconds.',
    wallOf,
  ),
  writeSpec(
    358,
    'hpersist',
    -5,
    {
      ...described,
      keys: withKeyUses(oneKey, 'RW update'),
      resultBytes: (context, args) => longestValue(context, args, 4),
      summary: 'Stops hash fields from expiring.',
      syntax: 'key FIELDS numfields field [field ...]',
    },
    noCheck,
    hpersist,
  ),
];
