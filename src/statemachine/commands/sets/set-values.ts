/** Shared helpers that the set commands use to open, read and change a set. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { type Int64, parseInt64 } from '../../bytes/numbers.js';
import { SET_CODE, SetEncoding, SetItems } from '../../keyspace/trees/set-items.js';
import type { ReadContext } from '../../specs/command-spec.js';
import { ofType } from '../../specs/key-access.js';
import { openTree, type TreeKind } from '../../values/tree-access.js';
import { admitsKeys, admitsOperands } from './merge-costs.js';
import { type Operand, type Operands, type Operation, operandAt } from './operands.js';
import { areLarge, stepsOfSearches } from './set-algebra.js';

/** The code of the type, as stored in the keyspace. */
export const setCode = SET_CODE;

export const growing: TreeKind = { code: setCode, event: 's', grows: true };
export const shrinking: TreeKind = { ...growing, grows: false };

/** The defaults of Redis for set-max-intset-entries, set-max-listpack-entries and -value. */
const intsMax = 512;
const listpackMembersMax = 128;
const listpackStringMax = 64;
/** Maximum length of a 64-bit integer with its sign. */
const integerBytesMax = 20;

/** Calls openTree() for the set in argument 1. */
export function openSet(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
): SetItems | null | undefined {
  return openTree(context, args, reply, setCode, context.keyspace.collection(SetItems));
}

/**
 * Returns the sets in arguments `first` to `end`, with null for missing keys. If a key has another
 * type or the budget refuses the operation, sends an error reply and returns null.
 */
export function findSets(
  context: ReadContext,
  args: Args,
  first: number,
  end: number,
  reply: ReplySink,
  operation: Operation,
  result: 'reply' | 'store' = 'reply',
): Operands | null {
  const { keyspace } = context;
  if (!admitsKeys(keyspace.budget, end - first, reply)) return null;
  const sets: (Operand | null)[] = [];
  for (let index = first; index < end; index++) {
    const record = ofType(setCode, context, context.find(args, index), reply);
    if (record === null) return null;
    sets.push(operandAt(keyspace, record));
  }
  const { budget } = keyspace;
  if (!admitsOperands(budget, operation, sets, result === 'store', reply)) return null;
  // Small sets are combined by looking up each member, which is charged here.
  if (!budget.countsRealCost || areLarge(operation, sets)) return sets;
  return budget.admits(stepsOfSearches(operation, sets), 0, reply) ? sets : null;
}

/** Adds a member and chooses the encoding as Redis does. Returns true if the member is new. */
export function addMember(set: SetItems, bytes: Uint8Array, from: number, to: number): boolean {
  const length = to - from;
  if (set.hasInts) {
    const integer = length > integerBytesMax ? null : parseInt64(bytes, from, to);
    if (integer !== null) set.encoding = Math.max(set.encoding, widthOf(integer));
    else {
      const isShort = set.count < listpackMembersMax && length <= listpackStringMax;
      set.encoding = isShort ? SetEncoding.listpack : SetEncoding.hashtable;
    }
  }
  if (!set.add(bytes, from, to)) return false;
  chooseEncoding(set, length);
  return true;
}

/** Call after adding a member of this length. */
function chooseEncoding(set: SetItems, length: number): void {
  const isLong = set.hasInts
    ? set.count > intsMax
    : set.count > listpackMembersMax || length > listpackStringMax;
  if (isLong)
    set.encoding = set.hasHadDeadlines ? SetEncoding.timedHashtable : SetEncoding.hashtable;
}

/** Call before a member gets a deadline. */
export function allowDeadlines(set: SetItems): void {
  const isLong = set.isHashtable || set.count > listpackMembersMax;
  set.encoding = isLong ? SetEncoding.timedHashtable : SetEncoding.listpackex;
}

/**
 * Like addMember(), but also gives the member a deadline (deadline.ts). If that is 0, a member that
 * already exists keeps its own.
 */
export function addUntil(
  set: SetItems,
  bytes: Uint8Array,
  from: number,
  to: number,
  deadline: number,
): boolean {
  if (deadline === 0) return addMember(set, bytes, from, to);
  allowDeadlines(set);
  if (!set.setUntil(bytes, from, to, bytes, 0, 0, deadline)) return false;
  chooseEncoding(set, to - from);
  return true;
}

function widthOf(integer: Int64): number {
  if (typeof integer === 'bigint' || integer !== (integer | 0)) return SetEncoding.ints8;
  return integer === (integer << 16) >> 16 ? SetEncoding.ints2 : SetEncoding.ints4;
}
