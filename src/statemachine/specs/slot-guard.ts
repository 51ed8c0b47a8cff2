/**
 * Refuses commands on keys that this shard doesn't serve. The check runs at the moment a command is
 * applied or read, so no ordering of messages can let two shards serve the same key.
 */

import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { slotOf, slotOfPrefix } from '../bytes/hash-slot.js';
import type { StreamedView } from '../keyspace/keyspace-view.js';
import { SlotUse, type SlotUses } from '../keyspace/state/served-slots.js';
import type { ReadContext, ReadSpec, SpecBase } from './command-spec.js';
import { keyPositions } from './key-arguments.js';

/** Stand-ins for the hash slot of a command with no keys, or with keys in several slots. */
export const NO_SLOT = -1;
export const MANY_SLOTS = -2;

/** Redis's exact error texts. */
const crossSlot = "CROSSSLOT Keys in request don't hash to the same slot";
const foreignInScript = 'ERR Script attempted to access a non local key in a cluster node';

/** Combines the hash slots of two groups of keys. The result is MANY_SLOTS if they differ. */
export function commonSlot(one: number, other: number): number {
  if (one === NO_SLOT || one === other) return other;
  return other === NO_SLOT ? one : MANY_SLOTS;
}

export function slotOfKeys(spec: Pick<SpecBase, 'keys'>, args: Args): number {
  const { first, last, storedAt, isFree, countAt } = spec.keys;
  if (first === 0) return NO_SLOT;
  const isPlain = storedAt === undefined && isFree === undefined && countAt === undefined;
  if (first === 1 && last === 1 && isPlain) return slotOf(args.bytes, args.start(1), args.end(1));
  let slot = NO_SLOT;
  for (const at of keyPositions(spec, args)) {
    if (isFree?.(args, at)) continue;
    slot = commonSlot(slot, slotOf(args.bytes, args.start(at), args.end(at)));
  }
  return slot;
}

/** Returns the error for a result of slotOfKeys(), or null. */
export function refusalOfSlot(shard: SlotUses, slot: number): string | null {
  if (slot < 0) return slot === MANY_SLOTS ? crossSlot : null;
  return shard.uses[slot] === SlotUse.served ? null : shard.refusalFor(slot);
}

/** Returns the error for a command that this shard must not run, or null. */
export function slotRefusal(
  { slots: { shard } }: Pick<StreamedView, 'slots'>,
  spec: SpecBase,
  args: Args,
): string | null {
  // A transaction checks its commands itself.
  if (shard === null || spec.name === 'exec') return null;
  const slot = slotOfKeys(spec, args);
  if (slot === NO_SLOT) return databasesRefusal(shard, spec);
  return refusalOfSlot(shard, slot) ?? patternRefusal(spec, args, slot);
}

/** Returns the `@SHARD@EPOCH` part of a position for the key in argument `key`, if it has one. */
export function positionSuffixOf({ keyspace }: ReadContext, args: Args, key: number): string {
  return (
    keyspace.slots.shard?.positionSuffix(slotOf(args.bytes, args.start(key), args.end(key))) ?? ''
  );
}

/** Runs a read, or refuses it. */
export function readIfServed(
  context: ReadContext,
  spec: ReadSpec,
  args: Args,
  reply: ReplySink,
): void {
  const refusal = slotRefusal(context.keyspace, spec, args);
  if (refusal === null) spec.read(context, args, reply);
  else reply.error(refusal);
}

/**
 * Like slotRefusal(), but never redirects. A client would follow MOVED and run the script again,
 * repeating its earlier writes.
 */
export function slotRefusalInScript(
  keyspace: StreamedView,
  spec: SpecBase,
  args: Args,
): string | null {
  const refusal = slotRefusal(keyspace, spec, args);
  return refusal === null || refusal.startsWith('ERR ') ? refusal : foreignInScript;
}

/** Refuses SWAPDB on any shard, and flushes while hash slots are migrating. */
function databasesRefusal({ isMoving }: SlotUses, { name }: SpecBase): string | null {
  if (name === 'swapdb') return 'ERR SWAPDB is not allowed in cluster mode';
  if (!isMoving || (name !== 'flushall' && name !== 'flushdb')) return null;
  return 'ERR keys cannot be flushed while slots are being moved: wait for that, or cancel it';
}

/** SORT's patterns must stay in its key's hash slot, by having a hash tag before the `*`. */
function patternRefusal({ keys }: SpecBase, args: Args, slot: number): string | null {
  if (keys.patternAt === undefined) return null;
  for (let at = 3; at < args.count; at++) {
    const isPattern = args.is(at - 1, 'BY') || args.is(at - 1, 'GET');
    if (!isPattern || !args.text(at).includes('*')) continue;
    if (slotOfPrefix(args.text(at).split('*', 1)[0]!) === slot) continue;
    return (
      `ERR ${args.text(at - 1).toUpperCase()} option of SORT denied in Cluster mode when keys ` +
      'formed by the pattern may be in different slots.'
    );
  }
  return null;
}
