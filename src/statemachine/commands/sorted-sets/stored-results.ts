/** Implements ZUNION, ZINTER and ZDIFF with their STORE and CARD variants, and ZRANGESTORE. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { comparedBytesPerStep } from '../../bytes/budget.js';
import { collectAll } from '../../bytes/capacity-error.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { hasDeadlinesIn } from '../../keyspace/trees/collection.js';
import { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import type {
  ApplyContext,
  KeySpec,
  KeyspaceSpec,
  ReadContext,
  ReadSpec,
  WriteSpec,
} from '../../specs/command-spec.js';
import { ofType, wrongType } from '../../specs/key-access.js';
import { levelOfParser, levelOfRead } from '../../specs/newer-options.js';
import { readSpec, twoKeys, withKeyUses, writeSpec } from '../../specs/spec-helpers.js';
import { sendStreamed } from '../../values/streamed-replies.js';
import { handleOf, storeTree } from '../../values/tree-access.js';
import { admitsKeys, admitsOperands } from '../sets/merge-costs.js';
import { MergedCount } from '../sets/merged-replies.js';
import {
  type Operand,
  type Operands,
  type Operation,
  openOperand,
  operandAt,
} from '../sets/operands.js';
import { mainPart, resultOf } from '../sets/set-algebra.js';
import { type Aggregate, SetMerge } from '../sets/set-merge.js';
import { setCode } from '../sets/set-values.js';
import { type WantedRange, wantedRange } from './member-ranges.js';
import { keysWanted, type MergeOptions, type MergeUse, mergeOptions } from './merge-options.js';
import { MergedScores, mergeAndSort, ScoredMembers, sorting } from './scored-members.js';
import { addMember, Encoding, growing, sortedSetCode } from './sorted-set-values.js';

/** Up to this many members, replies aren't streamed and copied ranges aren't bulk-loaded. */
const fewMembers = 1000;
const copiedMemberSteps = 12;

interface OpenedSources {
  readonly sources: Operands;
  /** The set to copy as the starting point of a stored result, or null to build it from scratch. */
  readonly copied: Operand | null;
  readonly options: MergeOptions;
}

/**
 * Finds the source sets, whose number is in argument `countAt`. Checks for errors in Redis's order:
 * that number, the keys' types, then the options. Returns null after an error reply.
 */
function openSources(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  countAt: number,
  name: string,
  operation: Operation,
  use: MergeUse,
): OpenedSources | null {
  const keyCount = keysWanted(args, countAt, name);
  if (typeof keyCount === 'string') return fail(reply, keyCount);
  const { keyspace } = context;
  const first = countAt + 1;
  const records: number[] = [];
  for (let nth = 0; nth < keyCount; nth++) {
    const record = context.find(args, first + nth);
    const isSet = record === ABSENT || [setCode, sortedSetCode].includes(keyspace.typeOf(record));
    if (!isSet) return fail(reply, wrongType);
    if (
      record !== ABSENT &&
      hasDeadlinesIn(keyspace.valueBuffer(record), keyspace.valueStart(record))
    ) {
      return fail(reply, 'ERR operation not supported on a set with member expirations');
    }
    records.push(record);
  }
  const level = levelOfRead(context);
  const options = mergeOptions(args, first + keyCount, keyCount, operation, use, level);
  if (typeof options === 'string') return fail(reply, options);
  if (!admitsKeys(keyspace.budget, keyCount, reply)) return null;
  const sources = records.map((record, nth) => {
    const hasScores = record !== ABSENT && keyspace.typeOf(record) === sortedSetCode;
    return operandAt(keyspace, record, hasScores, options.weights[nth]!);
  });
  const main = use === 'store' ? mainPart(operation, sources) : null;
  // A copy keeps its scores, so it can't be used with a weight or AGGREGATE COUNT.
  const copied = main?.hasScores && main.weight === 1 && !options.isCounted ? main : null;
  if (!admitsOperands(keyspace.budget, operation, sources, copied !== null, reply)) return null;
  return { sources, copied, options };
}

function levelOfMerge(countAt: number, operation: Operation, use: MergeUse) {
  return levelOfParser((args, level) => {
    const keyCount = keysWanted(args, countAt, '');
    if (typeof keyCount === 'string') return keyCount;
    return mergeOptions(args, countAt + 1 + keyCount, keyCount, operation, use, level);
  });
}

function fail(reply: ReplySink, error: string): null {
  reply.error(error);
  return null;
}

/** ZUNION, ZINTER, ZDIFF and ZINTERCARD. */
function combine(name: string, operation: Operation, use: 'reply' | 'count'): ReadSpec['read'] {
  return (context, args, reply) => {
    const opened = openSources(context, args, reply, 1, name, operation, use);
    if (opened === null) return;
    const { sources, options } = opened;
    const isLong = sources.reduce((sum, source) => sum + (source?.count ?? 0), 0) > fewMembers;
    const { aggregate, isCounted } = options;
    const merge = new SetMerge(context.keyspace, operation, sources, {
      isHeld: true,
      aggregate,
      isCounted,
      sorting,
    });
    const result =
      use === 'count'
        ? new MergedCount(merge, options.limit)
        : new MergedScores(merge, options.hasScores);
    sendStreamed(result, isLong, reply);
  };
}

/** ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE. */
function store(name: string, operation: Operation): WriteSpec['apply'] {
  return (context, args, reply) => {
    const opened = openSources(context, args, reply, 2, name, operation, 'store');
    if (opened === null) return;
    const sortedSets = context.keyspace.collection(SortedSetItems);
    if (!createResult(context, operation, opened, sortedSets, reply)) return;
    storeTree(context, args, reply, 1, sortedSets, growing, name);
  };
}

/** Returns false after an error reply. */
function createResult(
  { keyspace }: ApplyContext,
  operation: Operation,
  { sources, copied, options: { aggregate, isCounted } }: OpenedSources,
  result: SortedSetItems,
  reply: ReplySink,
): boolean {
  const options = { isHeld: false, aggregate, isCounted, sorting };
  if (copied !== null) {
    const others = new SetMerge(
      keyspace,
      'union',
      sources.filter((source) => source !== copied),
      options,
    );
    result.openCopy(openOperand(keyspace, copied));
    const refusal = changeCopy(operation, others, aggregate, result);
    if (refusal === null) return true;
    keyspace.dropTree(handleOf(result));
    reply.error(refusal);
    return false;
  }
  const merge = new SetMerge(keyspace, operation, sources, options);
  const members = new ScoredMembers(merge);
  const steps = mergeAndSort(merge, members);
  if (!collectAll(steps, reply)) return false;
  members.storeIn(result);
  return true;
}

/**
 * Adds the other sets to a copy of the largest one, or removes them from a copy of the first.
 * Returns the error of the budget, or null.
 */
function changeCopy(
  operation: Operation,
  others: SetMerge,
  aggregate: Aggregate,
  result: SortedSetItems,
): string | null {
  return others.visitAll(({ bytes, start, end }, score) => {
    if (operation === 'diff') {
      result.delete(bytes, start, end);
      return true;
    }
    const before = result.score(bytes, start, end);
    // Like Redis, add the largest set's score last, because the order affects rounding.
    const after = Number.isNaN(before) ? score : aggregate(score, before);
    result.put(before, after, bytes, start, end);
    return true;
  });
}

/** Only checks `numkeys`. Redis checks the options after the keys' types, so apply() does that. */
function checkKeys(name: string): WriteSpec['check'] {
  return (args) => {
    const wanted = keysWanted(args, 2, name);
    return typeof wanted === 'string' ? wanted : null;
  };
}

function zrangestore(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const wanted = wantedRange(args, 2, {}, 'store') as WantedRange;
  const record = ofType(sortedSetCode, context, context.find(args, 2), reply);
  if (record === null) return;
  const result = keyspace.collection(SortedSetItems);
  result.create();
  if (record !== ABSENT) {
    const source = new SortedSetItems(keyspace.nodes);
    keyspace.openTree(record, source);
    copyRange(source, wanted, result);
    keyspace.budget.visited(
      result.count * copiedMemberSteps + result.tree.charge / comparedBytesPerStep,
    );
  }
  storeTree(context, args, reply, 1, result, growing, 'zrangestore');
}

/** Copies the members of a range to a new set. */
function copyRange(source: SortedSetItems, wanted: WantedRange, result: SortedSetItems): void {
  const { from, count, isReversed = false } = wanted.find(source);
  const first = isReversed ? from - count + 1 : from;
  if (count > fewMembers) {
    result.copyRange(source, first, count);
    result.encoding = Encoding.skiplist;
  } else if (count > 0) {
    source.visit(first, first + count, (bytes, start, end, score) => {
      addMember(result, score, bytes, start, end);
    });
  }
}

const described = { group: 'sorted-set', level: Level.sortedSets, flags: [] } as const;
const sourceKeys: KeySpec = { first: 2, last: -1, step: 1, countAt: 1 };
const storeKeys: KeySpec = {
  first: 3,
  last: -1,
  step: 1,
  countAt: 2,
  storesFirst: true,
  uses: ['RO access'],
};
const severalKeys = 'numkeys key [key ...]';
const operations = ['union', 'inter', 'diff'] as const;
const weights = ' [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]';
const optionsOf = { union: weights, inter: weights, diff: '' } as const;
const complexity = 'O(N)+O(M*log(M))';

export const sortedSetResults: readonly KeyspaceSpec[] = [
  ...operations.map((operation, at) =>
    readSpec(
      264 + at,
      `z${operation}`,
      -3,
      {
        ...described,
        flags: ['movablekeys'],
        keys: sourceKeys,
        since: '6.2.0',
        complexity,
        summary: `Returns ${resultOf[operation]} of sorted sets.`,
        syntax: `${severalKeys}${optionsOf[operation]} [WITHSCORES]`,
        levelOf: levelOfMerge(1, operation, 'reply'),
      },
      combine(`z${operation}`, operation, 'reply'),
    ),
  ),
  readSpec(
    267,
    'zintercard',
    -3,
    {
      ...described,
      flags: ['movablekeys'],
      keys: sourceKeys,
      since: '7.0.0',
      complexity: 'O(N*K)',
      summary: 'Counts the members that all the sorted sets share.',
      syntax: `${severalKeys} [LIMIT limit]`,
    },
    combine('zintercard', 'inter', 'count'),
  ),
  ...operations.map((operation, at) => {
    const name = `z${operation}store`;
    return writeSpec(
      268 + at,
      name,
      -4,
      {
        ...described,
        flags: ['denyoom', 'movablekeys'],
        keys: storeKeys,
        since: operation === 'diff' ? '6.2.0' : '2.0.0',
        complexity,
        summary: `Stores ${resultOf[operation]} of sorted sets in a key.`,
        syntax: `destination ${severalKeys}${optionsOf[operation]}`,
        levelOf: levelOfMerge(2, operation, 'store'),
      },
      checkKeys(name),
      store(name, operation),
    );
  }),
  writeSpec(
    271,
    'zrangestore',
    -5,
    {
      ...described,
      flags: ['denyoom'],
      keys: withKeyUses(twoKeys, 'OW update', 'RO access'),
      since: '6.2.0',
      complexity: 'O(log(N)+M)',
      summary: 'Like ZRANGE, but stores the result in a key.',
      syntax: 'destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]',
    },
    (args) => {
      const wanted = wantedRange(args, 2, {}, 'store');
      return typeof wanted === 'string' ? wanted : null;
    },
    zrangestore,
  ),
];
