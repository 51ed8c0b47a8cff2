/** Shared helpers that the Bloom filter commands use to open, change and grow a filter. */
import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { fullText, largerThanMemory } from '../../specs/apply-write.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { changeTree, openTree, type TreeKind } from '../../values/tree-access.js';
import { BloomFilter, blockBytes, bloomCode, chargeOfLayer } from './bloom-filter.js';
import { type Layer, sumOf } from './layers.js';

export const notFound = 'ERR not found';
export const tooManyProbes =
  'ERR the command looks at too many bits of this filter: send fewer items at once';
const tooLarge =
  `ERR a Bloom filter has at most ${agreedLimits.bloomBytesMax / 2 ** 20} MB: ` +
  'choose a smaller capacity or a higher error rate, or divide the items among several keys';

export const wrongCount = (name: string) => `ERR wrong number of arguments for '${name}' command`;

export const described = { group: 'bf', level: Level.bloomFilters, since: '8.0.0' } as const;
export const describedWrite = {
  ...described,
  flags: ['denyoom'],
  // In the worst case, each bit that a member sets allocates a whole new block.
  // The final 1 allows for the size of the arguments on top of those blocks.
  unpackedGrowth: (_context: ReadContext, args: Args) =>
    Math.min(agreedLimits.bloomBytesMax, args.count * agreedLimits.bloomHashesMax * blockBytes) /
      args.byteLength +
    1,
} as const;

/** The commands check the memory themselves, with growthRefusal(), so the kind doesn't grow. */
const kind: TreeKind = { code: bloomCode, event: 'd', grows: false };

/** Returns null if there is no such key, or undefined after an error reply. */
export function openFilter(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
): BloomFilter | null | undefined {
  const unopened = context.keyspace.collection(BloomFilter);
  const filter = openTree(context, args, reply, bloomCode, unopened);
  if (filter) reply.worked?.(filter.steps);
  return filter;
}

/**
 * Changes the filter in argument 1, which has no layers if the key does not exist. `change` returns
 * true if it has changed anything; then `event` is reported.
 */
export function changeFilter(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  event: string,
  change: (filter: BloomFilter) => boolean,
): void {
  changeTree(context, args, reply, kind, context.keyspace.collection(BloomFilter), (filter) => {
    // The listener normally receives the byte ranges that change, so that links only send those.
    // For a new filter we report none, which makes links send the whole value.
    if (filter.layers.length === 0) filter.listener = null;
    const isChanged = change(filter);
    reply.worked?.(filter.steps);
    if (!isChanged) return null;
    filter.reportChanges();
    return event;
  });
}

/** Returns an error text if adding these layers would exceed a size or memory limit, or null. */
export function growthRefusal(
  { keyspace, isFinishingScript }: ApplyContext,
  filter: BloomFilter,
  layers: readonly Layer[],
): string | null {
  const bytes = layers.reduce((sum, layer) => sum + layer.bytes, sumOf(filter, 'bytes'));
  if (bytes > agreedLimits.bloomBytesMax) return keyspace.budget.noteLimit(tooLarge);
  const { maxmemory, protectedBytes, eviction } = keyspace;
  const more = layers.reduce((sum, layer) => sum + chargeOfLayer(layer), 0);
  if (maxmemory === 0 || more === 0) return null;
  if (filter.tree.charge + more > maxmemory) return keyspace.budget.noteLimit(largerThanMemory);
  if (eviction.scope === 'none' || isFinishingScript) return null;
  return protectedBytes + more > maxmemory ? fullText(keyspace) : null;
}
