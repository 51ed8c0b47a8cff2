/** Uses a command's KeySpec to find the keys among its arguments, and how each is used. */

import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import { parseInt64 } from '../bytes/numbers.js';
import type { KeySpec, KeyUse, SpecBase } from './command-spec.js';

/** Returns the positions of the keys among the arguments; the command name has position 0. */
export function keyPositions({ keys }: Pick<SpecBase, 'keys'>, args: Args): number[] {
  const { first, last, step } = keys;
  if (first === 0) return [];
  if (keys.behind !== undefined) {
    const found = keysAfterWord(keys, args, args.count);
    return Array.from({ length: found.length }, (_, nth) => found.first + nth);
  }
  const end = Math.min(last < 0 ? args.count + last : last, args.count - 1);
  const isPlain = keys.countAt === undefined && keys.storedAt === undefined && !keys.storesFirst;
  if (first === end && isPlain) return [first];
  const positions: number[] = keys.storesFirst ? [1] : [];
  const countMax = positions.length + countedKeys(keys.countAt, args);
  for (let index = first; index <= end && positions.length < countMax; index += step) {
    positions.push(index);
  }
  if (keys.allOrNone === true && positions.length < countMax) return [];
  const storedAt = keys.storedAt?.(args) ?? 0;
  if (storedAt > 0) positions.push(storedAt);
  return positions;
}

/**
 * Finds the keys after the `behind` keyword. `count` is the command's total number of arguments.
 */
function keysAfterWord({ behind, skipped }: KeySpec, args: Args, count: number) {
  for (let index = 1; index < args.count; index++) {
    if (args.is(index, behind!)) {
      return { first: index + 1, length: Math.floor((count - index - 1) / 2) };
    }
    if (skipped !== undefined && args.is(index, skipped.option)) index += skipped.names;
  }
  return { first: 0, length: 0 };
}

/**
 * Returns a spec that finds keys the way older releases did, if the cluster is still at their
 * level. Those didn't know SET's GUARD keys, and could mistake a consumer group named STREAMS for
 * that keyword. Use it only where the keys affect a logged command's state or reply, which must be
 * the same on all nodes. All other code needs the real keys.
 */
export function withKeysOfLevel<Spec extends Pick<SpecBase, 'keys'>>(
  spec: Spec,
  level: number,
): Spec {
  if (level < Level.guardedFills && spec.keys.guardsAt !== undefined) {
    const { guardsAt: _guardsAt, ...keys } = spec.keys;
    return { ...spec, keys };
  }
  if (level >= Level.exactOptionPositions || spec.keys.skipped === undefined) return spec;
  const { skipped: _skipped, ...keys } = spec.keys;
  return { ...spec, keys };
}

/** Returns the number of keys in a command of `count` arguments. `args` may be just its start. */
export function keyCount({ keys }: Pick<SpecBase, 'keys'>, args: Args, count: number): number {
  if (keys.behind !== undefined) return keysAfterWord(keys, args, count).length;
  const { first, last, step, countAt, storesFirst = false } = keys;
  const end = Math.min(last < 0 ? count + last : last, count - 1);
  const found = Math.min(Math.floor((end - first) / step) + 1, countedKeys(countAt, args));
  const stores = storesFirst || (keys.storedAt?.(args) ?? 0) > 0;
  return Number(stores) + found;
}

/**
 * Returns the value of the argument that gives the number of keys, or no limit if there is none.
 */
function countedKeys(countAt: number | undefined, args: Args): number {
  if (countAt === undefined) return Number.MAX_SAFE_INTEGER;
  return Number(parseInt64(args.bytes, args.start(countAt), args.end(countAt)) ?? 0);
}

/** Returns true if `numkeys` isn't positive, or exceeds the number of keys that follow. */
export function hasWrongKeyCount({ keys }: Pick<SpecBase, 'keys'>, args: Args): boolean {
  if (keys.countAt === undefined) return false;
  const count = countedKeys(keys.countAt, args);
  return count < 1 || keys.first + (count - 1) * keys.step >= args.count;
}

/** Returns the keys as latin1 text. */
export function keyTexts(spec: Pick<SpecBase, 'keys'>, args: Args): string[] {
  return keyPositions(spec, args).map((index) => args.text(index));
}

/** Returns how a command uses its keys by default. KeySpec.useOf may override that per call. */
export function usesOf(spec: SpecBase): readonly KeyUse[] {
  const byFlags: KeyUse = spec.flags.includes('readonly') ? 'RO access' : 'RW access update';
  return spec.keys.uses ?? [byFlags];
}

/** How a command uses the key to which it writes its result (KeySpec.storesFirst, storedAt). */
export const storedUse: KeyUse = 'OW update';

/** Returns how this call uses its nth key, counted from 0. */
export function useOfKey(spec: SpecBase, args: Args, nth: number): KeyUse {
  const uses = usesOf(spec);
  if (spec.keys.storesFirst) return nth === 0 ? storedUse : uses[0]!;
  // Commands with a STORE option have only one other key, which comes first.
  if (spec.keys.storedAt !== undefined && nth > 0) return storedUse;
  return spec.keys.useOf?.(args) ?? uses[Math.min(nth, uses.length - 1)]!;
}

/** Returns true if the command has one key, whatever its arguments are. */
export function hasOneKey({ keys }: Pick<SpecBase, 'keys'>): boolean {
  return keys.first > 0 && keys.last === keys.first && keys.storedAt === undefined;
}
