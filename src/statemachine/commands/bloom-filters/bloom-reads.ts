/** Implements the Bloom filter reads: BF.EXISTS, BF.MEXISTS, BF.CARD, BF.INFO and BF.DEBUG. */
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { general } from '../../lua/numbers.js';
import type { KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { readSpec } from '../../specs/spec-helpers.js';
import { BloomFilter, bloomCode } from './bloom-filter.js';
import { described, notFound, openFilter, tooManyProbes, wrongCount } from './filter-access.js';
import { Option, type Shape, sumOf } from './layers.js';

/** As in Redis, a key of another type is treated as an empty filter rather than as an error. */
function exists(context: ReadContext, args: Args, reply: ReplySink, isMultiple: boolean): void {
  const { keyspace } = context;
  const record = context.find(args, 1);
  const isFilter = record !== ABSENT && keyspace.typeOf(record) === bloomCode;
  const filter = isFilter ? keyspace.collection(BloomFilter) : null;
  if (filter !== null) keyspace.openTree(record, filter);
  const results: boolean[] = [];
  for (let at = 2; at < args.count; at++) {
    if (filter?.isExhausted(args.count - 2)) break;
    results.push(filter?.has(args.bytes, args.start(at), args.end(at)) ?? false);
  }
  reply.worked?.(filter?.steps ?? 0);
  if (results.length < args.count - 2)
    return reply.error(context.keyspace.budget.noteLimit(tooManyProbes));
  if (isMultiple) reply.array(results.length);
  for (const result of results) reply.boolean(result);
}

function card(context: ReadContext, args: Args, reply: ReplySink): void {
  const filter = openFilter(context, args, reply);
  if (filter !== undefined) reply.integer(filter === null ? 0 : sumOf(filter, 'members'));
}

/** The memory that Redis needs for a filter and for each layer, in addition to the bits. */
const [filterOverheadBytes, layerOverheadBytes] = [32, 64];

const sizeOf = (shape: Shape) =>
  filterOverheadBytes + layerOverheadBytes * shape.layers.length + sumOf(shape, 'bytes');

/** The fields of BF.INFO: the option that selects each one, its label, and its value. */
const facts: readonly (readonly [string, string, (shape: Shape) => number | null])[] = [
  ['CAPACITY', 'Capacity', (shape) => sumOf(shape, 'capacity')],
  ['SIZE', 'Size', sizeOf],
  ['FILTERS', 'Number of filters', ({ layers }) => layers.length],
  ['ITEMS', 'Number of items inserted', (shape) => sumOf(shape, 'members')],
  ['EXPANSION', 'Expansion rate', (it) => (it.options & Option.nonScaling ? null : it.expansion)],
];

function info(context: ReadContext, args: Args, reply: ReplySink): void {
  if (args.count > 3) return reply.error(wrongCount('bf.info'));
  const filter = openFilter(context, args, reply);
  if (filter === undefined) return;
  if (filter === null) return reply.error(notFound);
  const isAll = args.count === 2;
  const chosen = facts.filter(([word]) => isAll || args.is(2, word));
  if (chosen.length === 0) return reply.error('Invalid information value');
  const found = chosen.map(([, name, valueIn]) => [name, valueIn(filter)] as const);
  reply.byProtocol((sink, protocol) => {
    const hasNames = isAll || protocol === 3;
    if (hasNames) sink.map(found.length);
    else sink.array(found.length);
    for (const [name, value] of found) {
      if (hasNames) sink.simple(name);
      if (value === null) sink.nil();
      else sink.integer(value);
    }
  });
}

/** Implements BF.DEBUG. */
function debug(context: ReadContext, args: Args, reply: ReplySink): void {
  const filter = openFilter(context, args, reply);
  if (filter === undefined) return;
  if (filter === null) return reply.error(notFound);
  const width = filter.options & Option.wideHashes ? 64 : 32;
  reply.array(1 + filter.layers.length);
  reply.text(`size:${sumOf(filter, 'members')}`);
  for (const { bytes, hashes, capacity, members, errorRate } of filter.layers) {
    reply.text(
      `bytes:${bytes} bits:${bytes * 8} hashes:${hashes} hashwidth:${width} ` +
        `capacity:${capacity} size:${members} ratio:${general(errorRate, 6)}`,
    );
  }
}

const testing = {
  ...described,
  complexity: 'O(K) for each item and layer, where K is the number of hashes',
} as const;

export const bloomReads: readonly KeyspaceSpec[] = [
  readSpec(
    444,
    'bf.exists',
    3,
    { ...testing, summary: 'Tests if a Bloom filter may contain an item.', syntax: 'key item' },
    (context, args, reply) => exists(context, args, reply, false),
  ),
  readSpec(
    445,
    'bf.mexists',
    -3,
    {
      ...testing,
      summary: 'Tests which items a Bloom filter may contain.',
      syntax: 'key item [item ...]',
    },
    (context, args, reply) => exists(context, args, reply, true),
  ),
  readSpec(
    446,
    'bf.card',
    2,
    { ...described, summary: 'Returns the number of items that were added to a Bloom filter.' },
    card,
  ),
  readSpec(
    447,
    'bf.info',
    -2,
    {
      ...described,
      summary: 'Describes a Bloom filter, including its capacity in items and its size in bytes.',
      syntax: 'key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]',
    },
    info,
  ),
  readSpec(
    448,
    'bf.debug',
    2,
    { ...described, summary: 'Describes each layer of a Bloom filter.' },
    debug,
  ),
];
