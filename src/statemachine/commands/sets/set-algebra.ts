/**
 * Intersections, unions and differences of small sets. Each member of the result is found by a
 * search in the other sets, so no table of the result is needed. For large sets see set-merge.ts.
 */

import { comparedBytesPerStep } from '../../bytes/budget.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import {
  forEachMember,
  hasMember,
  type Operand,
  type Operands,
  type Operation,
} from './operands.js';

/** What the operations return, in words. */
export const resultOf = {
  inter: 'the intersection',
  union: 'the union',
  diff: 'the difference',
} as const satisfies Record<Operation, string>;

/** Returns false if no further members are needed. */
export type VisitMember = (bytes: Uint8Array, start: number, end: number) => boolean;

/** Maximum number of members that are visited and searched for at once, which takes some ms. */
const searchesMax = 10_000;

/** Returns true if the sets are so large that they should be merged. */
export function areLarge(operation: Operation, sets: Operands): boolean {
  const counts = sets.map((set) => set?.count ?? 0);
  const searches =
    operation === 'union'
      ? counts.reduce((sum, count, at) => sum + count * (at + 1), 0)
      : counts.length *
        (operation === 'inter' ? counts.reduce((one, other) => Math.min(one, other)) : counts[0]!);
  return searches > searchesMax;
}

/** Smaller results are not worth a copy. */
const copiedMembersMin = 1000;
/** A copy takes less time if it is this many times as large as all others together. */
const copiedShare = 10;

/**
 * Returns the set to which the others only add a little, or from which they remove a little. The
 * result is then a copy of it, which shares its tree, with few changes. Returns null if there is
 * none.
 */
export function mainPart(operation: Operation, parts: Operands): Operand | null {
  const held = parts.filter((part) => part !== null);
  if (operation === 'inter' || held.length === 0) return null;
  const largest = held.reduce((one, other) => (other.count > one.count ? other : one));
  const main = operation === 'union' ? largest : parts[0]!;
  if (main === null || main.count < copiedMembersMin) return null;
  const others = held.reduce((sum, { count }) => sum + count, -main.count);
  return others * copiedShare <= main.count ? main : null;
}

/** Visits the members of the result. */
export function visitResult(
  keyspace: StreamedView,
  operation: Operation,
  sets: Operands,
  visit: VisitMember,
): void {
  const held = sets.filter((set) => set !== null);
  if (operation === 'union') {
    for (const [at, set] of held.entries())
      visitMembers(keyspace, set, held.slice(0, at), false, visit);
    return;
  }
  const inOthers = operation === 'inter';
  if (inOthers ? held.length < sets.length : sets[0] === null) return;
  if (inOthers) held.sort((one, other) => one.count - other.count);
  visitMembers(keyspace, held[0]!, held.slice(1), inOthers, visit);
}

const searchSteps = 6;

/** Visits the members that are in all other sets, or in none of them. */
function visitMembers(
  keyspace: StreamedView,
  set: Operand,
  others: readonly Operand[],
  inOthers: boolean,
  visit: VisitMember,
): void {
  forEachMember(keyspace, set, (bytes, start, end) => {
    for (const other of others)
      if (hasMember(keyspace, other, bytes, start, end) !== inOthers) return true;
    return visit(bytes, start, end);
  });
}

/** Returns the work of visitResult() at most, which is little unless members are large. */
export function stepsOfSearches(operation: Operation, sets: Operands): number {
  const held = sets.filter((set) => set !== null);
  const once = ({ count, charge }: Operand) => count * searchSteps + charge / comparedBytesPerStep;
  if (operation === 'union') return held.reduce((sum, set, at) => sum + once(set) * (at + 1), 0);
  const smaller = (one: Operand | null, other: Operand | null) =>
    one && other && (other.count < one.count ? other : one);
  const first = operation === 'inter' ? sets.reduce(smaller) : sets[0];
  return first ? once(first) * held.length : 0;
}
