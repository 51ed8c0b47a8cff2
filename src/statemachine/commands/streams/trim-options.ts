/** Parses the options of XADD and XTRIM, and trims a stream's oldest entries accordingly. */
import { Level, newestLevel } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { DropNodes } from '../../keyspace/trees/item-tree.js';
import type { StreamId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { ApplyContext } from '../../specs/command-spec.js';
import { integerAt, notAnInteger, syntaxError } from '../../specs/spec-helpers.js';
import {
  forgetBetween,
  groupSteps,
  type References,
  referencesAt,
  trimAcknowledged,
} from './references.js';
import { idAt, invalidId, newIdAt } from './stream-id-arguments.js';

/** The default LIMIT for approximate trimming with `~`, as in Redis. */
const coarseEntriesMax = 10_000;

export interface TrimOptions {
  /** The index of the first argument after the options. For XADD, that is the ID. */
  readonly end: number;
  readonly noMakeStream: boolean;
  /** Position of IDMP or IDMPAUTO, or 0. */
  readonly producerAt: number;
  readonly references: References;
  /** The thresholds of MINID and MAXLEN. At most one of them is set. */
  readonly minId: StreamId | undefined;
  readonly maxLength: number | undefined;
  /** True with `~`, which trims by whole blocks. As in Redis, it only does so under KEEPREF. */
  readonly isCoarse: boolean;
  /** The value of LIMIT or its default, or Infinity if there is no limit. */
  readonly most: number;
}

type Found = { -readonly [Name in keyof TrimOptions]: TrimOptions[Name] } & {
  limit: number | null;
};

/** Parses the options, or returns an error text. */
export function trimOptionsIn(
  args: Args,
  command: 'xadd' | 'xtrim',
  level = newestLevel(),
): TrimOptions | string {
  const isAdd = command === 'xadd';
  const found: Found = {
    end: 0,
    producerAt: 0,
    noMakeStream: false,
    references: 'keep',
    minId: undefined,
    maxLength: undefined,
    isCoarse: false,
    most: 0,
    limit: null,
  };
  let at = 2;
  for (; at < args.count; at++) {
    if (isAdd && args.is(at, '*')) break;
    const more = args.count - 1 - at;
    const references = referencesAt(args, at);
    // IDMP is followed by a producer's name and a message's name, and IDMPAUTO by just the first.
    const names = args.is(at, 'IDMP') ? 2 : args.is(at, 'IDMPAUTO') ? 1 : 0;
    if (names > 0 && more >= names && isAdd && level >= Level.streamProducers) {
      const fault = producerFault(args, at, found);
      if (fault !== null) return `ERR syntax error, ${fault}`;
      found.producerAt = at;
      at += names;
    } else if (more > 0 && (args.is(at, 'MAXLEN') || args.is(at, 'MINID'))) {
      const next = thresholdIn(args, at, found);
      if (typeof next === 'string') return next;
      at = next;
    } else if (more > 0 && args.is(at, 'LIMIT')) {
      const limit = integerAt(args, ++at);
      if (limit === null) return notAnInteger;
      if (limit < 0) return 'ERR The LIMIT argument must be >= 0.';
      found.limit = limit;
    } else if (isAdd && args.is(at, 'NOMKSTREAM')) found.noMakeStream = true;
    else if (references !== null) found.references = references;
    else if (!isAdd) return syntaxError;
    else if (newIdAt(args, at) === null) return invalidId;
    else if (found.producerAt > 0) {
      return 'ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs';
    } else break;
  }
  found.end = at;
  found.most = mostOf(found);
  return faultOf(found, isAdd) ?? found;
}

function producerFault(args: Args, at: number, { producerAt }: Found): string | null {
  const option = args.is(at, 'IDMP') ? 'IDMP' : 'IDMPAUTO';
  if (producerAt > 0) return 'IDMP/IDMPAUTO specified multiple times';
  if (args.length(at + 1) === 0) return `${option} requires a non-empty producer ID`;
  const lacksName = option === 'IDMP' && args.length(at + 2) === 0;
  return lacksName ? 'IDMP requires a non-empty idempotent ID' : null;
}

/** Parses MAXLEN or MINID at `at`. Returns the index of its last argument, or an error text. */
function thresholdIn(args: Args, at: number, found: Found): number | string {
  if (found.minId !== undefined || found.maxLength !== undefined) {
    return 'ERR syntax error, MAXLEN and MINID options at the same time are not compatible';
  }
  const hasMark = at + 2 < args.count && (args.is(at + 1, '~') || args.is(at + 1, '='));
  found.isCoarse = hasMark && args.is(at + 1, '~');
  const valueAt = at + (hasMark ? 2 : 1);
  if (args.is(at, 'MINID')) {
    const id = idAt(args, valueAt);
    if (id === null) return invalidId;
    found.minId = id;
    return valueAt;
  }
  const length = integerAt(args, valueAt);
  if (length === null) return notAnInteger;
  if (length < 0) return 'ERR The MAXLEN argument must be >= 0.';
  found.maxLength = length;
  return valueAt;
}

function faultOf({ minId, maxLength, limit, isCoarse }: Found, isAdd: boolean): string | null {
  const trims = minId !== undefined || maxLength !== undefined;
  if (limit !== null && limit > 0 && !trims) {
    return 'ERR syntax error, LIMIT cannot be used without specifying a trimming strategy';
  }
  if (!isAdd && !trims) return 'ERR syntax error, XTRIM must be called with a trimming strategy';
  if (limit === null || isCoarse) return null;
  return 'ERR syntax error, LIMIT cannot be used without the special ~ option';
}

function mostOf({ limit, isCoarse }: Found): number {
  const countMax = limit ?? (isCoarse ? coarseEntriesMax : 0);
  return countMax === 0 ? Number.POSITIVE_INFINITY : countMax;
}

/** Removes the oldest entries of an open stream. Returns their number. */
export function trim(context: ApplyContext, stream: StreamItems, options: TrimOptions): number {
  const { minId, maxLength, references, most } = options;
  if (minId === undefined && maxLength === undefined) return 0;
  const drop: DropNodes = (root, charge) => context.keyspace.dropNodes(root, charge);
  const { budget } = context.keyspace;
  if (references !== 'keep') budget.visited(groupSteps * stream.groups.count);
  if (references === 'acked') return trimAcknowledged(stream, options, drop, budget);
  const first = references === 'delete' ? stream.firstId : 0n;
  const isCoarse = options.isCoarse && references === 'keep';
  const removed = stream.trim({ minId, maxLength, isCoarse, most }, drop);
  if (references === 'delete' && removed > 0) {
    const end = stream.count === 0 ? stream.lastId + 1n : stream.firstId;
    forgetBetween(stream, first, end, drop);
  }
  return removed;
}
