/**
 * Applies one write from the log, after checking its arguments, hash slot and memory. The same
 * checks apply whether the write stands alone or is part of a transaction.
 */

import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ABSENT, type StreamedView } from '../keyspace/keyspace-view.js';
import { Protection } from '../keyspace/records/record-table.js';
import { CHARGE_OVERHEAD_BYTES, chargeFor } from '../keyspace/state/keyspace-state.js';
import { isTree } from '../keyspace/trees/collection.js';
import {
  type ApplyContext,
  movesWhenFull,
  type ReadContext,
  type SpecBase,
  type WriteSpec,
} from './command-spec.js';
import { valueLengthOf } from './key-access.js';
import { keyPositions } from './key-arguments.js';
import { beginUses, endUses } from './key-uses.js';
import { dropUnguarded, hasRelayedPrefixes, relayedRefusal } from './relayed-writes.js';
import { slotRefusal } from './slot-guard.js';
import { applyWithinCapacity } from './within-capacity.js';

/** Redis's exact wording, which clients match on. */
const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'";
export const largerThanMemory = `${outOfMemory}: it is larger by itself.`;
export const noAllowanceLeft =
  `${outOfMemory}: scripts and moves have used up their allowance above the limit; delete keys, ` +
  'or raise the limit';
/** Returns the error for a write that needs memory when no key may be evicted. */
export function fullText(keyspace: StreamedView): string {
  const { protectedKeys, eviction, level, capacity, budget } = keyspace;
  const refusal = level < Level.nodeCapacities ? null : capacity.refusal;
  if (refusal !== null) return budget.noteLimit(withEvictionAdvice(keyspace, refusal));
  if (protectedKeys === 0 || eviction.scope === 'none')
    return withEvictionAdvice(keyspace, `${outOfMemory}.`);
  const kept = level < Level.guardedFills ? 'queues' : 'queues, NOEVICT';
  const blessed = keyspace.stats.blessedKeys > 0 ? ', BLESS' : '';
  const cause = `${protectedKeys} keys of ${kept}${blessed} or keep-prefixes are never evicted`;
  return budget.noteLimit(withEvictionAdvice(keyspace, `${outOfMemory}: ${cause}.`));
}

/** Tells the users of `reloadable-tlru`, who may never have chosen a policy, how to make space. */
export function withEvictionAdvice(keyspace: StreamedView, error: string): string {
  const { eviction, maxmemory, maxkeys } = keyspace;
  if (eviction.scope !== 'reloadable' || (maxmemory === 0 && maxkeys === 0)) return error;
  return (
    `${error}${error.endsWith('.') ? '' : '.'} Only reloadable keys are evicted. Add the ` +
    'prefixes of your cached data to evict-prefixes, or set maxmemory-policy allkeys-tlru if ' +
    'any key may be evicted.'
  );
}

/** Returns false if the command's result wouldn't fit in `maxmemory` even in an empty cache. */
export function resultFits(context: ReadContext, spec: SpecBase, args: Args): boolean {
  if (!mayExceedArguments(spec)) return true;
  return spec.check(args, context.level) !== null || hasRoom(context, spec, args);
}

/** Returns true if the command may produce a long value even with short arguments. */
export function mayExceedArguments(spec: SpecBase): spec is WriteSpec {
  const { resultBytes, movesValue } = spec as Partial<WriteSpec>;
  return resultBytes !== undefined || movesValue !== undefined;
}

/** Like resultFits(), for arguments that have already passed check(). */
function hasRoom(context: ReadContext, spec: WriteSpec, args: Args): boolean {
  const { maxmemory } = context.keyspace;
  if (maxmemory === 0 || (resultCharge(context, spec, args) ?? 0) <= maxmemory) return true;
  return isHarmlessRename(context, spec, args);
}

/**
 * A key may be larger than `maxmemory`, for example after that was lowered. Returns true if the
 * command renames such a key and may go ahead. That is so if the key can't be evicted under its new
 * name, or if it is a collection, such as a hash, that already exceeds `maxmemory` under its old
 * name. If the new name is much longer than the old one, RENAME separately checks that those extra
 * bytes fit.
 */
function isHarmlessRename(context: ReadContext, { name }: WriteSpec, args: Args): boolean {
  const { keyspace, level } = context;
  if (level < Level.oversizedRenames || (name !== 'rename' && name !== 'renamenx')) return false;
  const record = context.peek(args, 1);
  if (record === ABSENT) return false;
  if (keyspace.protections.isBlessed(record)) return true;
  const { eviction, maxmemory } = keyspace;
  if (eviction.scope === 'none') return true;
  if (eviction.scope === 'volatile' && keyspace.dueMs(record) === 0) return true;
  if (
    eviction.scope === 'reloadable' &&
    !keyspace.names.isReloadable(args.bytes, args.start(2), args.end(2), context.database)
  )
    return true;
  const isEvictableQueue = keyspace.names.isEvictableQueue(args.bytes, args.start(2), args.end(2));
  if (keyspace.protections.reasonOf(record) === Protection.waitedFor && !isEvictableQueue)
    return true;
  if (keyspace.names.hasPrefix(args.bytes, args.start(2), args.end(2))) return true;
  return isTree(keyspace.typeOf(record)) && keyspace.charge(record) > maxmemory;
}

/** Returns the charge of the command's result, or null if its arguments already show the size. */
function resultCharge(context: ReadContext, spec: WriteSpec, args: Args): number | null {
  const { resultBytes, treeBytes, movesValue, keys } = spec;
  if (resultBytes === undefined && movesValue === undefined) return null;
  const key = movesValue ? 2 : keys.first;
  const bytes = resultBytes?.(context, args) ?? valueLengthOf(context, args, 1);
  const inTree = treeBytes?.(context, args) ?? (movesValue ? movedTreeBytes(context, args) : 0);
  return chargeFor(args.length(key), bytes + inTree);
}

/** Returns the charge of the source key's members if the new name is longer, and otherwise 0. */
function movedTreeBytes(context: ReadContext, args: Args): number {
  if (context.level < Level.chargedRenames || args.length(2) <= args.length(1)) return 0;
  const record = context.peek(args, 1);
  if (record === ABSENT) return 0;
  const { keyspace } = context;
  return keyspace.charge(record) - chargeFor(args.length(1), keyspace.valueLength(record));
}

/** A string is large if it takes more than one part in this many of `maxmemory`. */
const largeStringsPerLimit = 100;

/**
 * Returns true if `reloadable-tlru` has to check that this write fits beside all keys that stay.
 * Other writes may exceed the limit once, as in Redis. Scripts and transactions rely on that, for
 * example to finish a job in a full cache.
 */
function isLargeStringAlone(
  keyspace: ApplyContext['keyspace'],
  spec: WriteSpec,
  args: Args,
): boolean {
  if (args.byteLength * largeStringsPerLimit <= keyspace.maxmemory) return false;
  const isAlone = !keyspace.savepoints.isUndoable;
  return isAlone && spec.group === 'string' && keyspace.eviction.scope === 'reloadable';
}

/**
 * Returns true for a move whose destination can't be evicted. Without space, any other destination
 * would be evicted immediately, along with the element.
 */
function movesToSafeKey(context: ApplyContext, spec: WriteSpec, args: Args): boolean {
  if (!movesWhenFull(spec, context.level)) return false;
  const { keyspace, database } = context;
  const key = [args.bytes, args.start(2), args.end(2)] as const;
  const record = keyspace.find(...key, database);
  if (record !== ABSENT && !keyspace.eviction.mayEvict(record)) return true;
  const { names, eviction } = keyspace;
  if (names.hasPrefix(...key)) return true;
  if (eviction.scope === 'reloadable') return !names.isReloadable(...key, database);
  if (eviction.scope === 'volatile' && record === ABSENT) return true;
  // A blocking move protects its destination.
  return (
    (spec.waiting !== undefined || names.hasName(args.text(2))) && !names.isEvictableQueue(...key)
  );
}

/**
 * Returns false if the value wouldn't fit even after evicting every unprotected key. Such a write
 * would empty the cache for nothing.
 */
export function fitsBesideProtected(context: ApplyContext, spec: WriteSpec, args: Args): boolean {
  const { keyspace, database } = context;
  const { maxmemory } = keyspace;
  if (maxmemory === 0) return true;
  const countsAll = isLargeStringAlone(keyspace, spec, args);
  const stayingBytes = countsAll ? keyspace.unevictable.bytes : keyspace.protectedBytes;
  if (stayingBytes === 0 || keyspace.eviction.scope === 'none') return true;
  const needed = resultCharge(context, spec, args) ?? args.byteLength + CHARGE_OVERHEAD_BYTES;
  const missing = needed - (maxmemory - stayingBytes);
  if (missing <= 0) return true;
  if (context.isFinishingScript || movesToSafeKey(context, spec, args)) return true;
  // Only commands that may need memory are refused. That excludes EVAL and its relatives
  // (`noscript`), because each write that a script makes is checked separately.
  if (!spec.flags.includes('denyoom') || spec.flags.includes('noscript')) return true;
  // The write may still fit if it replaces protected keys, because that frees their memory.
  const written = spec.movesValue ? [2] : keyPositions(spec, args);
  const replaced = written.map((key) => {
    const record = keyspace.find(args.bytes, args.start(key), args.end(key), database);
    if (record === ABSENT) return 0;
    const stays = countsAll
      ? !keyspace.eviction.mayEvict(record)
      : keyspace.protections.reasonOf(record) !== Protection.none;
    return stays ? keyspace.charge(record) : 0;
  });
  return missing <= replaced.reduce((sum, bytes) => sum + bytes, 0);
}

/**
 * Checks and applies one write. The leader refuses a command that doesn't fit before logging it.
 * But several commands in flight may each fit and still exceed the memory together, so we check
 * again here.
 */
export function applyWrite(
  context: ApplyContext,
  spec: WriteSpec,
  args: Args,
  reply: ReplySink,
): void {
  let error = spec.check(args, context.level);
  // Skip these checks when popped elements are put back, because they were accepted here before.
  if (!context.returnsElements) {
    error ??= slotRefusal(context.keyspace, spec, args);
    error ??= context.parts.refusal(spec, args, context.level);
  }
  const mayBeRelayed = hasRelayedPrefixes(context);
  if (mayBeRelayed) {
    const { database, scripts } = context;
    error ??= relayedRefusal(context, spec, args, { database, isDependent: scripts.isRunning });
  }
  if (error !== null) return reply.error(error);
  if (!context.isAdmitted) {
    const fits = context.level < Level.refusalAboveMaxmemory || hasRoom(context, spec, args);
    if (!fits) return reply.error(context.keyspace.budget.noteLimit(largerThanMemory));
    if (!context.returnsElements && !fitsBesideProtected(context, spec, args)) {
      return reply.error(fullText(context.keyspace));
    }
  }
  const before = beginUses(context, spec, args);
  if (context.isAdmitted || context.returnsElements || context.level < Level.nodeCapacities) {
    spec.apply(context, args, reply);
  } else applyWithinCapacity(context, spec, args, reply);
  if (before !== null) endUses(context, spec, args, before);
  if (mayBeRelayed) dropUnguarded(context, spec, args);
  context.keyspace.reclaimAfterWrite();
  context.keyspace.listener?.applied?.(spec, args);
}
