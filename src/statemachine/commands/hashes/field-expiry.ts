/**
 * Implements HEXPIRE, HTTL, HPERSIST and their variants, which manage the expiry of hash fields,
 * and SEXPIRE and its relatives, which do the same for set members.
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
import { openTree } from '../../values/tree-access.js';
import type { ExpiringType } from './expiring-type.js';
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
import { type ChangedFields, changeFields, finds } from './hash-values.js';
import { conditionsError, noCount } from './option-errors.js';

const described = ({ group, level, since }: ExpiringType) => ({
  group,
  level,
  since,
  complexity: 'O(N)',
});

/** Returns the name of a command or event, such as `hpersist` or `spersist`. */
const named = ({ growing }: ExpiringType, name: string) => growing.event + name;

const listSyntax = ({ keyword, noun }: ExpiringType) =>
  `${keyword} num${noun}s ${noun} [${noun} ...]`;

/** The replies for each field. */
const Result = { noField: -2, noDeadline: -1, unchanged: 0, done: 1, deleted: 2 } as const;

type Condition = 'NX' | 'XX' | 'GT' | 'LT';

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

function expire(
  context: ApplyContext,
  given: Args,
  reply: ReplySink,
  form: OptionForm,
  unit: ExpireUnit,
  command: string,
): void {
  const { level, keyspace } = context;
  const { type } = form;
  const args = withOptionsFirst(given, form, level);
  const argumentError = () =>
    timeError(args, 2, unit, command, context) ??
    (level < Level.redis8Replies
      ? fieldsError(type, args, fieldsAt(args, level), noCount(type))
      : conditionsError(given, form));
  if (!isValid(type, context, args, reply, argumentError)) return;
  const deadline = dueOf(context, args, 2, unit);
  const condition = conditionOf(args);
  const first = fieldsAt(args, level) + 2;
  const change = (items: HashItems, changed: ChangedFields) => {
    // All fields get the same deadline, so they all have the same outcome.
    let outcome: ReturnType<typeof expireField> | null = null;
    reply.array(args.count - first);
    for (let at = first; at < args.count; at++) {
      if (!finds(items, args, at)) reply.integer(Result.noField);
      else if (!allows(condition, Math.ceil(items.deadline), Math.ceil(deadline))) {
        reply.integer(Result.unchanged);
      } else {
        outcome = expireField(type, context, args, at, deadline);
        changed?.push(at);
        reply.integer(outcome === 'deleted' ? Result.deleted : Result.done);
      }
    }
    if (outcome === 'deleted') return type.removal;
    return outcome === 'updated' ? named(type, 'expire') : null;
  };
  changeFields(context, args, reply, type.growing, keyspace.collection(type.items), change);
}

function expireSpec(
  type: ExpiringType,
  opcode: number,
  name: string,
  unit: ExpireUnit,
  word: string,
): WriteSpec {
  const command = named(type, name);
  const form: OptionForm = { type, first: 3, words: ['NX', 'XX', 'GT', 'LT'], step: 1 };
  return writeSpec(
    opcode,
    command,
    -6,
    {
      ...described(type),
      flags: type.flags,
      keys: withKeyUses(oneKey, 'RW update'),
      resultBytes: (context, given) => {
        const args = withOptionsFirst(given, form, context.level);
        return longestValue(context, args, fieldsAt(args, context.level) + 2);
      },
      levelOf: levelOfOrder(form),
      summary: `Makes ${type.group} ${type.noun}s expire ${expiryPhrases[unit]}.`,
      syntax: `key ${word} [NX | XX | GT | LT] ${listSyntax(type)}`,
    },
    noCheck,
    (context, args, reply) => expire(context, args, reply, form, unit, command),
  );
}

function ttlSpec(
  type: ExpiringType,
  opcode: number,
  name: string,
  summary: string,
  value: (context: ReadContext, dueMs: number) => number,
): ReadSpec {
  const details = { ...described(type), summary, syntax: `key ${listSyntax(type)}` };
  return readSpec(opcode, named(type, name), -5, details, (context, args, reply) => {
    const collection = context.keyspace.collection(type.items);
    const items = openTree(context, args, reply, type.growing.code, collection);
    if (items === undefined) return;
    const error = fieldsError(type, args, 2);
    if (error !== null) return reply.error(error);
    reply.array(args.count - 4);
    for (let at = 4; at < args.count; at++) {
      if (!finds(items, args, at)) reply.integer(Result.noField);
      else if (items.deadline === 0) reply.integer(Result.noDeadline);
      else reply.integer(value(context, Math.ceil(items.deadline)));
    }
  });
}

/** Returns the milliseconds that remain until a deadline. */
const left = ({ clockMs }: ReadContext, dueMs: number) => Math.max(0, dueMs - clockMs);
/** Converts a deadline on the log's clock to Unix milliseconds. */
const wallOf = ({ keyspace }: ReadContext, dueMs: number) => dueMs + keyspace.wallAheadMs;
/** Redis rounds a field's TTL up, although it rounds a key's TTL to the nearest second. */
const seconds = (ms: number) => Math.ceil(ms / 1000);

function persist(type: ExpiringType, context: ApplyContext, args: Args, reply: ReplySink): void {
  if (!isValid(type, context, args, reply, () => fieldsError(type, args, 2))) return;
  const change = (items: HashItems, changed: ChangedFields) => {
    let isChanged = false;
    reply.array(args.count - 4);
    for (let at = 4; at < args.count; at++) {
      if (!finds(items, args, at)) reply.integer(Result.noField);
      else if (items.deadline === 0) reply.integer(Result.noDeadline);
      else {
        items.setDeadline(args.bytes, args.start(at), args.end(at), 0);
        reply.integer(Result.done);
        isChanged = true;
        changed?.push(at);
      }
    }
    return isChanged ? named(type, 'persist') : null;
  };
  changeFields(
    context,
    args,
    reply,
    type.shrinking,
    context.keyspace.collection(type.items),
    change,
  );
}

export function expiryCommandsOf(type: ExpiringType): readonly KeyspaceSpec[] {
  const { firstOpcode: first } = type;
  const what = `${type.group} ${type.noun}s`;
  const ofTtls = `Returns ${what}' remaining TTLs`;
  const ofTimes = `Returns the Unix time at which ${what} expire`;
  return [
    expireSpec(type, first, 'expire', 'EX', 'seconds'),
    expireSpec(type, first + 1, 'pexpire', 'PX', 'milliseconds'),
    expireSpec(type, first + 2, 'expireat', 'EXAT', 'unix-time-seconds'),
    expireSpec(type, first + 3, 'pexpireat', 'PXAT', 'unix-time-milliseconds'),
    ttlSpec(type, first + 4, 'ttl', `${ofTtls}, in seconds.`, (context, due) =>
      seconds(left(context, due)),
    ),
    ttlSpec(type, first + 5, 'pttl', `${ofTtls}, in milliseconds.`, left),
    ttlSpec(type, first + 6, 'expiretime', `${ofTimes}, in seconds.`, (context, due) =>
      seconds(wallOf(context, due)),
    ),
    ttlSpec(type, first + 7, 'pexpiretime', `${ofTimes}, in milliseconds.`, wallOf),
    writeSpec(
      first + 8,
      named(type, 'persist'),
      -5,
      {
        ...described(type),
        keys: withKeyUses(oneKey, 'RW update'),
        resultBytes: (context, args) => longestValue(context, args, 4),
        summary: `Stops ${what} from expiring.`,
        syntax: `key ${listSyntax(type)}`,
      },
      noCheck,
      (context, args, reply) => persist(type, context, args, reply),
    ),
  ];
}
