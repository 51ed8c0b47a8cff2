/**
 * Applies a write so that it can't exhaust a fixed capacity, such as the addressable pages. What a
 * write allocates is only known afterwards, because a short command may merge large sets or copy
 * nodes that COPY shared. So unless the free pages are certainly enough, the write runs on trial.
 * If it needs one page too many, it is undone and refused, identically on every node.
 */

import { agreedLimits } from '../../agreed-limits.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { CapacityError, capacityText, noFreePage } from '../bytes/capacity-error.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import { SIZE_CLASSES } from '../keyspace/memory/header.js';
import { SLAB_PAGE_BYTES } from '../keyspace/memory/slab.js';
import {
  MEMBER_CHANGE_BYTES,
  memoryFullText,
  valueTooLargeText,
} from '../keyspace/state/capacity.js';
import { chargeIn, countIn, isTree, rootIn } from '../keyspace/trees/collection.js';
import { chargeOf } from '../keyspace/trees/item-tree.js';
import { type ApplyContext, mayTakeLong, type WriteSpec } from './command-spec.js';
import { HeldReply } from './held-reply.js';
import { valueLengthOf } from './key-access.js';
import { hasOneKey, keyPositions } from './key-arguments.js';
import { applyOnTrial } from './reply-limit.js';
import { stringBytesMax } from './spec-helpers.js';

/**
 * The maximum page bytes that a write allocates per byte of its arguments and of the values that it
 * reads. The worst case is building a sorted set from a set of short numbers.
 */
const growthMax = 32;
/**
 * The same ratio for a link's batch, where a few bytes may change a member of a tree that COPY has
 * shared. That copies tree nodes, and so allocates up to MEMBER_CHANGE_BYTES.
 */
const batchGrowthMax = MEMBER_CHANGE_BYTES / 8;
/** Spare pages for rounding: one per size class, and one for a string that grows. */
const roundingPages = SIZE_CLASSES + 1;

/** Returns true if the command belongs to a type whose values are trees. */
function hasTrees({ group }: WriteSpec): boolean {
  if (group === 'hash' || group === 'list' || group === 'stream') return true;
  if (group === 'json' || group === 'bf') return true;
  return group === 'set' || group === 'sorted-set' || group === 'geo';
}

/** Commands that may add keys or items, although they are allowed while the memory is full. */
const alsoAdding: ReadonlySet<string> = new Set([
  'smove',
  'sexpire',
  'spexpire',
  'sexpireat',
  'spexpireat',
  'xreadgroup',
  'xclaim',
  'xautoclaim',
  'xnack',
]);

/** Commands that build a value from other keys. */
const building: ReadonlySet<string> = new Set([
  'sunionstore',
  'sinterstore',
  'sdiffstore',
  'sort',
  'zunionstore',
  'zinterstore',
  'zdiffstore',
  'zrangestore',
  'geosearchstore',
  'georadius',
  'georadiusbymember',
]);

function needsMemory(spec: WriteSpec, args: Args): boolean {
  return spec.flags.includes('denyoom') && (spec.needsMemory?.(args) ?? true);
}

/** Returns true if the write may add keys or items. */
export const mayAdd = (spec: WriteSpec, args: Args) =>
  needsMemory(spec, args) || alsoAdding.has(spec.name);

export function applyWithinCapacity(
  context: ApplyContext,
  spec: WriteSpec,
  args: Args,
  reply: ReplySink,
): void {
  const refusal = memoryRefusal(context, spec, args);
  if (refusal !== null) return reply.error(context.keyspace.budget.noteLimit(refusal));
  // A write of strings allocates at most one block for each argument.
  const isPlain = spec.group === 'string' && context.keyspace.capacity.hasRoomForBlocks(args.count);
  if (isPlain) spec.apply(context, args, reply);
  else checkAndApply(context, spec, args, reply);
}

/**
 * The leader refuses writes when memory is full. But it can't see what the writes in flight will
 * allocate, which may be far more than their arguments, so this checks again.
 */
function memoryRefusal(context: ApplyContext, spec: WriteSpec, args: Args): string | null {
  const { keyspace } = context;
  const { capacity } = keyspace;
  if (capacity.isOverdrawn && needsMemory(spec, args) && !keyspace.limits.canEvict()) {
    // The writes of scripts are checked one by one.
    if (spec.group !== 'scripting') return memoryFullText;
  }
  if (spec.resultBytes === undefined || !needsMemory(spec, args)) return null;
  const bytes = spec.resultBytes(context, args);
  // Allow a result that is no longer than the key's current value.
  if (!capacity.isTooLarge(bytes) || bytes <= valueLengthOf(context, args, spec.keys.first))
    return null;
  // A string above the maximum length can never fit, so let the command report its own error.
  if (spec.group === 'string' && bytes > stringBytesMax) return null;
  return valueTooLargeText(capacity.valueBytesMax);
}

/**
 * Returns true if several writes, with `count` arguments and `bytes` bytes in total, fit within
 * every capacity. They must store nothing but their arguments. As for a single command, only the
 * state before them matters. `adds` is true if they may add keys or members.
 */
export function admitsTogether(
  { keyspace }: ApplyContext,
  count: number,
  bytes: number,
  adds: boolean,
): boolean {
  const { capacity, usedBytes } = keyspace;
  const unshared = Math.min(count * MEMBER_CHANGE_BYTES, 2 * usedBytes);
  const needed = growthMax * (bytes + count * chargeOf(0)) + unshared;
  if (needed > (capacity.pagesToGrow - roundingPages) * SLAB_PAGE_BYTES) return false;
  if (!adds) return true;
  if (capacity.isOverdrawn && !keyspace.limits.canEvict()) return false;
  // While all data together is below a tree's size limit, no single tree can have reached it.
  return capacity.hasRoomForBlocks(0) && usedBytes < capacity.limits.fullTreeBytesMin;
}

/** Returns the page limit for a write that could build a value larger than free memory, or null. */
function pagesInMemory(context: ApplyContext, spec: WriteSpec, args: Args): number | null {
  const { keyspace } = context;
  const { capacity } = keyspace;
  const isBuilding =
    spec.unpackedGrowth !== undefined || (!hasOneKey(spec) && building.has(spec.name));
  if (!isBuilding) return null;
  const free = capacity.freeMemoryBytes + capacity.overdraftBytes;
  return certainlyFits(context, spec, args, free) ? null : Math.floor(free / SLAB_PAGE_BYTES);
}

function checkAndApply(context: ApplyContext, spec: WriteSpec, args: Args, reply: ReplySink): void {
  const { capacity } = context.keyspace;
  const refusal = capacity.lastRefusal ?? treeRefusal(context, spec, args);
  if (refusal !== null && mayAdd(spec, args))
    return reply.error(context.keyspace.budget.noteLimit(refusal));
  const { pagesToGrow } = capacity;
  const inMemory = pagesInMemory(context, spec, args);
  const free = (pagesToGrow - roundingPages) * SLAB_PAGE_BYTES;
  if (inMemory === null && certainlyFits(context, spec, args, free)) {
    return spec.apply(context, args, reply);
  }
  // Writes that are allowed in a full cache, such as removals, may also use a reserve of pages.
  const addressable = needsMemory(spec, args) ? pagesToGrow : capacity.pagesToRemove;
  const pages = Math.min(addressable, inMemory ?? addressable);
  // A script or a transaction is undone as a whole.
  if (context.keyspace.savepoints.isUndoable)
    return applyWithPages(pages, context, spec, args, reply);
  const held = new HeldReply({
    budget: context.keyspace.budget,
    streamedBytesMin: agreedLimits.streamedPieceBytes + 1,
  });
  applyOnTrial(context, held, reply, () => applyWithPages(pages, context, spec, args, held));
}

/** Returns the error if a key of the command has a tree that must not grow, or null. */
function treeRefusal(context: ApplyContext, spec: WriteSpec, args: Args): string | null {
  const { keyspace } = context;
  const least = keyspace.capacity.limits.fullTreeBytesMin;
  if (keyspace.usedBytes < least || !hasTrees(spec)) return null;
  const { treeItemsMax, treeBytesMax } = agreedLimits;
  for (const record of recordsOf(context, spec, args)) {
    if (!isTree(keyspace.typeOf(record))) continue;
    // The key's value is a handle, which has the tree's charge, member count and root node.
    const [bytes, start] = [keyspace.valueBuffer(record), keyspace.valueStart(record)];
    const charge = chargeIn(bytes, start);
    if (charge < least) continue;
    const items = Math.max(countIn(bytes, start), keyspace.nodes.total(rootIn(bytes, start)));
    if (items >= treeItemsMax) return capacityText(`a value has at most ${treeItemsMax} items`);
    if (charge >= treeBytesMax) return capacityText(`a value has at most ${treeBytesMax} bytes`);
  }
  return null;
}

export function recordsOf(
  { keyspace, database }: ApplyContext,
  spec: WriteSpec,
  args: Args,
): number[] {
  return keyPositions(spec, args)
    .map((key) => keyspace.find(args.bytes, args.start(key), args.end(key), database))
    .filter((record) => record !== ABSENT);
}

/**
 * Returns true if the write cannot allocate more than `free` bytes, or must never be refused. The
 * group `cluster` includes the batches of links and slot migrations.
 */
function certainlyFits(context: ApplyContext, spec: WriteSpec, args: Args, free: number): boolean {
  const { keyspace } = context;
  const { group } = spec;
  const ofArguments = args.byteLength + args.count * chargeOf(0);
  const left = free - growthMax * ofArguments * (spec.unpackedGrowth?.(context, args) ?? 1);
  if (group === 'string') return left >= 0 || !needsMemory(spec, args);
  // A short path can match many values, so a JSON write is only bounded by its work limit.
  if (group === 'json') return agreedLimits.jsonWriteBytesMax <= left;
  if (hasTrees(spec)) {
    if (growthMax * keyspace.usedBytes <= left) return true;
    if (agreedLimits.quickWriteBytesMax <= left && changesFewMembers(context, spec, args))
      return true;
  } else if (spec.movesValue === undefined && !needsMemory(spec, args)) {
    // The write only deletes keys or changes deadlines, or it runs other commands, as EXEC does,
    // each of which gets its own check.
    return true;
  } else if (group === 'scripting') return true;
  else if (group === 'cluster') return batchGrowthMax * ofArguments <= free;
  else if (spec.unpackedGrowth !== undefined) return left >= 0;
  // SORT's patterns may read any keys, but `sortedBytesMax` limits how much they copy.
  const ofPatterns = spec.keys.patternAt === undefined ? 0 : 4 * agreedLimits.sortedBytesMax;
  // No key is larger than the whole keyspace, so this bound may save looking up the keys.
  if (growthMax * args.count * keyspace.usedBytes + ofPatterns <= left) return true;
  const ofKeys = recordsOf(context, spec, args).reduce(
    (sum, record) => sum + keyspace.charge(record),
    0,
  );
  return growthMax * ofKeys + ofPatterns <= left;
}

function changesFewMembers({ scripts }: ApplyContext, spec: WriteSpec, args: Args): boolean {
  if (mayTakeLong(spec, args, scripts)) return false;
  if (spec.group !== 'stream') return true;
  // DELREF changes every consumer group of the stream.
  for (let at = 2; at < args.count; at++) if (args.is(at, 'DELREF')) return false;
  return true;
}

/** Applies a write. @throws CapacityError if it needs more than `pages` new pages. */
function applyWithPages(
  pages: number,
  context: ApplyContext,
  spec: WriteSpec,
  args: Args,
  reply: ReplySink,
): void {
  const { blocks } = context.keyspace.nodes;
  blocks.pagesAllowed = blocks.openPages + Math.max(0, pages);
  const isForMemory = pages < context.keyspace.capacity.pagesToGrow;
  // If the limit comes from the node's free memory, apply it to separate buffers too, in which
  // large members are stored. The size of a large string was already checked by memoryRefusal().
  // This is off if commands have no memory limit.
  if (isForMemory && context.keyspace.budget.bytesMax < Number.POSITIVE_INFINITY) {
    blocks.longBytesAllowed = pages * SLAB_PAGE_BYTES;
  }
  try {
    spec.apply(context, args, reply);
  } catch (error) {
    const lacksMemory =
      isForMemory && error instanceof CapacityError && error.message === noFreePage;
    throw lacksMemory ? new CapacityError(valueTooLargeText(pages * SLAB_PAGE_BYTES)) : error;
  } finally {
    blocks.pagesAllowed = Number.POSITIVE_INFINITY;
    blocks.longBytesAllowed = Number.POSITIVE_INFINITY;
  }
}
