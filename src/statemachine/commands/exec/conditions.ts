/**
 * EXEC's conditions IFEQ, IFNE, NX and XX. Each is encoded like a queued read, ahead of the real
 * commands. So whatever checks a transaction's commands also covers its conditions: permissions,
 * hash slots, the cluster's level and the order of a client's operations.
 */
import { assert } from '../../../errors.js';
import { Level } from '../../../levels.js';
import { Args } from '../../../resp/args.js';
import { databaseOf } from '../../entries/batch-format.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ReadContext, ReadSpec } from '../../specs/command-spec.js';
import { wrongType } from '../../specs/key-access.js';
import { readSpec } from '../../specs/spec-helpers.js';
import { stringCode } from '../strings/string-values.js';
import { valueIs } from '../strings/value-condition.js';
import { conditionOpcode, firstCommandAt, queuedCount, readQueued } from '../transaction.js';

/**
 * Returns the positions of the keys in a client's EXEC, each of which follows the name of its
 * condition. Returns null if the syntax is wrong.
 */
export function conditionKeysIn(args: Args): number[] | null {
  const keys: number[] = [];
  for (let at = 1; at < args.count; ) {
    const hasValue = args.is(at, 'IFEQ') || args.is(at, 'IFNE');
    if (!hasValue && !args.is(at, 'NX') && !args.is(at, 'XX')) return null;
    keys.push(at + 1);
    at += hasValue ? 3 : 2;
    if (at > args.count) return null;
  }
  return keys;
}

/** Returns the arguments of `conditionSpec` for one of those keys: `EXEC key condition [value]`. */
export function conditionAt(args: Args, key: number): Args {
  const condition = new Args(4);
  condition.reset(args.bytes);
  const compares = args.length(key - 1) > 'NX'.length;
  for (const at of compares ? [0, key, key - 1, key + 1] : [0, key, key - 1])
    condition.push(args.start(at), args.end(at));
  return condition;
}

/** Returns whether one condition holds, or an error text. It doesn't count as a use of the key. */
function holds(context: ReadContext, condition: Args): boolean | string {
  const { keyspace, database, nowMs } = context;
  const isHidden = keyspace.relayed.hides(condition, 1, database, nowMs);
  const record = isHidden ? ABSENT : context.peek(condition, 1);
  if (condition.count === 3) return (record === ABSENT) === condition.is(2, 'NX');
  if (record !== ABSENT && keyspace.typeOf(record) !== stringCode) return wrongType;
  const isEqual = record !== ABSENT && valueIs(context, record, condition, 3);
  return isEqual === condition.is(2, 'IFEQ');
}

/** Returns whether all conditions of an encoded transaction hold, or an error text. */
export function conditionsHold(context: ReadContext, args: Args): boolean | string {
  const end = firstCommandAt(args);
  if (end === 2) return true;
  const condition = new Args(queuedCount);
  for (let index = 2; index < end; index++) {
    context.database = databaseOf(readQueued(args, index, condition));
    const outcome = holds(context, condition);
    if (outcome !== true) return outcome;
  }
  return true;
}

/** Clients can't send this. ACL rules treat it as EXEC itself, with a key that it reads. */
export const conditionSpec: ReadSpec = {
  ...readSpec(
    conditionOpcode,
    'condition',
    -3,
    {
      group: 'transactions',
      level: Level.redis812Commands,
      summary: 'Decides whether a transaction runs.',
    },
    () => assert(false, 'a condition runs as a command'),
  ),
  container: 'exec',
  unnamed: true,
  acl: ['slow', 'transaction'],
};
