/**
 * Implements the commands that create and fill filters: BF.RESERVE, BF.ADD, BF.MADD and BF.INSERT.
 */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { ApplyContext, KeyspaceSpec } from '../../specs/command-spec.js';
import { integerAt, noCheck, writeSpec } from '../../specs/spec-helpers.js';
import { parseScore } from '../sorted-sets/scores.js';
import type { BloomFilter } from './bloom-filter.js';
import {
  changeFilter,
  describedWrite,
  growthRefusal,
  notFound,
  tooManyProbes,
  wrongCount,
} from './filter-access.js';
import { newShape, nextLayer, Option } from './layers.js';

interface Options {
  capacity: number;
  errorRate: number;
  expansion: number;
  isScaling: boolean;
  mayCreate: boolean;
  /** Position of the first item. */
  itemsAt: number;
}

/** The defaults and ranges of Redis 8. */
const defaults: Readonly<Options> = {
  capacity: 100,
  errorRate: 0.01,
  expansion: 2,
  isScaling: true,
  mayCreate: true,
  itemsAt: 2,
};
const capacityMax = 2 ** 30;
const expansionMax = 32_768;
/** Higher error rates are capped at this value. */
const errorRateMax = 0.25;

const isRate = (rate: number) => rate > 0 && rate < 1;
const isCapacity = (capacity: number) => capacity >= 1 && capacity <= capacityMax;
const isExpansion = (expansion: number) => expansion >= 0 && expansion <= expansionMax;
const rateAt = (args: Args, at: number) => parseScore(args.bytes, args.start(at), args.end(at));

/** Returns the position of an option of BF.RESERVE, or -1. As in Redis, other words are ignored. */
function optionAt(args: Args, word: string): number {
  for (let at = 4; at < args.count; at++) if (args.is(at, word)) return at;
  return -1;
}

function reserveOptions(args: Args): Options | string {
  if (args.count > 7) return wrongCount('bf.reserve');
  const errorRate = rateAt(args, 2);
  if (Number.isNaN(errorRate)) return 'ERR bad error rate';
  if (!isRate(errorRate)) return 'ERR error rate must be in the range (0.000000, 1.000000)';
  const capacity = integerAt(args, 3);
  if (capacity === null) return 'ERR bad capacity';
  if (!isCapacity(capacity)) return `ERR capacity must be in the range [1, ${capacityMax}]`;
  const isScaling = optionAt(args, 'NONSCALING') < 0;
  const at = optionAt(args, 'EXPANSION');
  if (at === args.count - 1) return 'ERR no expansion';
  const expansion = at < 0 ? defaults.expansion : integerAt(args, at + 1);
  if (expansion === null) return 'ERR bad expansion';
  if (at >= 0 && expansion !== 0 && !isScaling) return 'Nonscaling filters cannot expand';
  if (!isExpansion(expansion)) return `ERR expansion must be in the range [0, ${expansionMax}]`;
  return { ...defaults, capacity, errorRate, expansion, isScaling };
}

/** As in Redis, the first letters of an option are enough. */
function insertOptions(args: Args): Options | string {
  const options = { ...defaults };
  for (let at = 2; at < args.count - 1; at++) {
    const word = args.text(at, 3).toLowerCase();
    if (word[0] === 'i') return { ...options, itemsAt: at + 1 };
    if (word[0] === 'n') options[word[2] === 'c' ? 'mayCreate' : 'isScaling'] = false;
    else if (word.startsWith('er')) {
      options.errorRate = rateAt(args, ++at);
      if (!isRate(options.errorRate)) return 'Bad error rate';
    } else if (word[0] === 'e') {
      options.expansion = integerAt(args, ++at) ?? -1;
      if (!isExpansion(options.expansion)) return 'Bad expansion';
    } else if (word[0] === 'c') {
      options.capacity = integerAt(args, ++at) ?? -1;
      if (!isCapacity(options.capacity)) return 'Bad capacity';
    } else return unknownArgument;
    if (at === args.count - 1) return wrongCount('bf.insert');
  }
  return /^[inec]/i.test(args.text(args.count - 1, 1)) ? wrongCount('bf.insert') : unknownArgument;
}

const unknownArgument = 'Unknown argument received';
const errorOf = (options: Options | string) => (typeof options === 'string' ? options : null);

/** Gives a filter its first layer. Returns the error, or null. */
function create(context: ApplyContext, filter: BloomFilter, options: Options): string | null {
  const { capacity, errorRate, expansion, isScaling } = options;
  const rate = Math.min(errorRate, errorRateMax);
  const shape = newShape(capacity, rate, expansion, isScaling && expansion > 0);
  if (shape === null) return 'ERR could not create filter';
  const refusal = growthRefusal(context, filter, shape.layers);
  if (refusal === null) filter.takeShape(shape);
  return refusal;
}

function reserve(context: ApplyContext, args: Args, reply: ReplySink): void {
  changeFilter(context, args, reply, 'bf.reserve', (filter) => {
    const isNew = filter.layers.length === 0;
    const options = reserveOptions(args) as Options;
    const error = isNew ? create(context, filter, options) : 'ERR item exists';
    if (error === null) reply.ok();
    else reply.error(error);
    return error === null;
  });
}

/** Adds a layer if the last one is full. Returns an error text, or null on success. */
function makeSpace(context: ApplyContext, filter: BloomFilter): string | null {
  const { members, capacity } = filter.layers.at(-1)!;
  if (members < capacity) return null;
  if (filter.options & Option.nonScaling) return 'ERR non scaling filter is full';
  const layer = nextLayer(filter);
  if (layer === null) return 'ERR problem inserting into filter';
  const refusal = growthRefusal(context, filter, [layer]);
  if (refusal === null) filter.addLayer(layer);
  return refusal;
}

/**
 * Adds the items, and returns whether each was new. It stops at an error, which is the last result.
 */
function addItems(
  context: ApplyContext,
  filter: BloomFilter,
  args: Args,
  from: number,
): readonly (boolean | string)[] {
  const results: (boolean | string)[] = [];
  for (let at = from; at < args.count; at++) {
    if (filter.isExhausted(args.count - from))
      return [...results, context.keyspace.budget.noteLimit(tooManyProbes)];
    const isNew = !filter.has(args.bytes, args.start(at), args.end(at));
    const error = isNew ? makeSpace(context, filter) : null;
    if (error !== null) return [...results, error];
    if (isNew) filter.addMissing();
    results.push(isNew);
  }
  return results;
}

function insert(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  options: Options,
  isMultiple: boolean,
): void {
  changeFilter(context, args, reply, 'bf.add', (filter) => {
    if (filter.layers.length === 0) {
      const error = options.mayCreate ? create(context, filter, options) : notFound;
      if (error !== null) {
        reply.error(error);
        return false;
      }
    }
    const results = addItems(context, filter, args, options.itemsAt);
    if (isMultiple) reply.array(results.length);
    for (const result of results) {
      if (typeof result === 'string') reply.error(result);
      else reply.boolean(result);
    }
    return results.includes(true);
  });
}

/** A command with at most this many arguments is fast, even with the maximum number of hashes. */
const quickArgumentsMax = 100;

const adding = {
  ...describedWrite,
  isQuick: (args: Args) => args.count <= quickArgumentsMax,
  complexity: 'O(K) for each item, where K is the number of hashes',
} as const;

export const bloomWrites: readonly KeyspaceSpec[] = [
  writeSpec(
    440,
    'bf.reserve',
    -4,
    {
      ...describedWrite,
      flags: ['denyoom', 'fast'],
      summary: 'Creates an empty Bloom filter with a given error rate and capacity in items.',
      syntax: 'key error_rate capacity [EXPANSION expansion] [NONSCALING]',
    },
    (args) => errorOf(reserveOptions(args)),
    reserve,
  ),
  writeSpec(
    441,
    'bf.add',
    3,
    { ...adding, summary: 'Adds one item to a Bloom filter.', syntax: 'key item' },
    noCheck,
    (context, args, reply) => insert(context, args, reply, defaults, false),
  ),
  writeSpec(
    442,
    'bf.madd',
    -3,
    { ...adding, summary: 'Adds several items to a Bloom filter.', syntax: 'key item [item ...]' },
    noCheck,
    (context, args, reply) => insert(context, args, reply, defaults, true),
  ),
  writeSpec(
    443,
    'bf.insert',
    -4,
    {
      ...adding,
      summary: "Like BF.MADD, but takes options for creating the filter if it doesn't exist.",
      syntax:
        'key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] ' +
        'ITEMS item [item ...]',
    },
    (args) => errorOf(insertOptions(args)),
    (context, args, reply) => insert(context, args, reply, insertOptions(args) as Options, true),
  ),
];
