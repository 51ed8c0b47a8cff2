/** The commands of the EXPIRE and TTL families, and PERSIST. */
import { FAR_DUE_MAX_MS } from '../../agreed-limits.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import type {
  ApplyContext,
  KeyspaceSpec,
  ReadContext,
  ReadSpec,
  WriteSpec,
} from '../specs/command-spec.js';
import { inspectKey, invalidateAbsent } from '../specs/key-access.js';
import { noCheck, oneKey, readSpec, withKeyUses, writeSpec } from '../specs/spec-helpers.js';
import {
  checkExpire,
  dueOf,
  type ExpireUnit,
  expireAt,
  expiryPhrases,
  persistKey,
} from '../values/expire-time.js';

const group = 'generic' as const;

interface Conditions {
  nx: boolean;
  xx: boolean;
  gt: boolean;
  lt: boolean;
}

/** Returns the conditions, or an error text (Redis: parseExtendedExpireArgumentsOrReply). */
function conditions(args: Args): Conditions | string {
  const found: Conditions = { nx: false, xx: false, gt: false, lt: false };
  for (let at = 3; at < args.count; at++) {
    if (args.is(at, 'NX')) found.nx = true;
    else if (args.is(at, 'XX')) found.xx = true;
    else if (args.is(at, 'GT')) found.gt = true;
    else if (args.is(at, 'LT')) found.lt = true;
    else return `ERR Unsupported option ${args.printed(at)}`;
  }
  if (found.nx && (found.xx || found.gt || found.lt)) {
    return 'ERR NX and XX, GT or LT options at the same time are not compatible';
  }
  if (found.gt && found.lt) return 'ERR GT and LT options at the same time are not compatible';
  return found;
}

/** `current` is 0 if there is no TTL. GT and LT treat that as an infinite one. */
function allows({ nx, xx, gt, lt }: Conditions, current: number, due: number): boolean {
  if (nx && current !== 0) return false;
  if (xx && current === 0) return false;
  if (gt && (current === 0 || due <= current)) return false;
  return !(lt && current !== 0 && due >= current);
}

function expire(context: ApplyContext, args: Args, unit: ExpireUnit, reply: ReplySink): void {
  const record = context.peek(args, 1);
  const due = dueOf(context, args, 2, unit);
  if (record === ABSENT) {
    if (due <= context.nowMs) invalidateAbsent(context, args, 1);
    return reply.integer(0);
  }
  const current = context.keyspace.dueMs(record);
  if (!allows(conditions(args) as Conditions, current, Math.ceil(due))) return reply.integer(0);
  expireAt(context, args, record, due);
  reply.integer(1);
}

function expireSpec(opcode: number, name: string, unit: ExpireUnit, word: string): WriteSpec {
  return writeSpec(
    opcode,
    name,
    -3,
    {
      group,
      keys: withKeyUses(oneKey, 'RW update'),
      since: unit === 'EX' ? '1.0.0' : unit === 'EXAT' ? '1.2.0' : '2.6.0',
      summary: `Makes a key expire ${expiryPhrases[unit]}.`,
      syntax: `key ${word} [NX | XX | GT | LT]`,
    },
    (args) => {
      const found = conditions(args);
      return typeof found === 'string' ? found : checkExpire(args, 2, unit, name, 'any');
    },
    (context, args, reply) => expire(context, args, unit, reply),
  );
}

/** The reply is -2 if the key does not exist and -1 if it has no TTL. */
function ttlSpec(
  opcode: number,
  name: string,
  since: string,
  summary: string,
  value: (context: ReadContext, dueMs: number) => number,
): ReadSpec {
  return readSpec(opcode, name, 2, { group, since, summary }, (context, args, reply) => {
    const record = inspectKey(context, args, 1);
    if (record === ABSENT) return reply.integer(-2);
    const due = context.keyspace.dueMs(record);
    reply.integer(due === 0 ? -1 : value(context, due));
  });
}

/** Returns the milliseconds that remain until a deadline. */
const left = (context: ReadContext, due: number) => Math.max(0, due - context.clockMs);
/** Converts a deadline on the log's clock to Unix ms, capped at the latest allowed expiry time. */
const wallOf = ({ keyspace }: ReadContext, due: number) =>
  Math.min(due + keyspace.wallAheadMs, FAR_DUE_MAX_MS);
/** Redis rounds a TTL in seconds to the nearest integer. */
const seconds = (ms: number) => Math.floor((ms + 500) / 1000);

function persist(context: ApplyContext, args: Args, reply: ReplySink): void {
  const record = context.peek(args, 1);
  const has = record !== ABSENT && context.keyspace.dueMs(record) !== 0;
  if (has) persistKey(context, args, record);
  reply.integer(has ? 1 : 0);
}

export const expiryCommands: readonly KeyspaceSpec[] = [
  expireSpec(50, 'expire', 'EX', 'seconds'),
  expireSpec(51, 'pexpire', 'PX', 'milliseconds'),
  expireSpec(52, 'expireat', 'EXAT', 'unix-time-seconds'),
  expireSpec(53, 'pexpireat', 'PXAT', 'unix-time-milliseconds'),
  ttlSpec(54, 'ttl', '1.0.0', "Returns a key's remaining TTL, in seconds.", (context, due) =>
    seconds(left(context, due)),
  ),
  ttlSpec(55, 'pttl', '2.6.0', "Returns a key's remaining TTL, in milliseconds.", left),
  ttlSpec(
    56,
    'expiretime',
    '7.0.0',
    'Returns the Unix time at which a key expires, in seconds.',
    (context, due) => seconds(wallOf(context, due)),
  ),
  ttlSpec(
    57,
    'pexpiretime',
    '7.0.0',
    'Returns the Unix time at which a key expires, in milliseconds.',
    wallOf,
  ),
  writeSpec(
    58,
    'persist',
    2,
    {
      keys: withKeyUses(oneKey, 'RW update'),
      group,
      since: '2.2.0',
      summary: 'Stops a key from expiring.',
    },
    noCheck,
    persist,
  ),
];
