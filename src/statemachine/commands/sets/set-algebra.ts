/**
 * Intersections, unions and differences of small sets. Each member of the result is found by a
 * search in the other sets, so no table of the result is needed. For large sets see set-merge.ts.
 */

import { comparedBytesPerStep } from '../../bytes/budget.js';
import type { SetItems } from '../../keyspace/trees/set-items.js';

export type Operation = 'inter' | 'union' | 'diff';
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
export function areLarge(operation: Operation, sets: readonly (SetItems | null)[]): boolean {
  const counts = sets.map((set) => set?.count ?? 0);
  const searches =
    operation === 'union'
      ? counts.reduce((sum, count, at) => sum + count * (at + 1), 0)
      : counts.length *
        (operation === 'inter' ? counts.reduce((one, other) => Math.min(one, other)) : counts[0]!);
  return searches > searchesMax;
}

/** Memory of an open set with its position. */
export const openSetBytes = 4000;
/** Memory of a member of a small set, which a merge sorts first. */
const sortedMemberBytes = 200;
/** Steps for opening a set, and for a member of the result. */
const openSteps = 100;
const resultSteps = 12;

interface Operand {
  readonly count: number;
  readonly isSorted: boolean;
  readonly tree: { readonly charge: number };
}

/** Returns the steps for one member of the result. A union looks at all sets to find it. */
export function stepsPerResult(operation: Operation, sets: readonly unknown[]): number {
  return resultSteps + (operation === 'union' ? sets.filter((set) => set !== null).length / 2 : 0);
}

/** Returns the work and the memory of an operation, apart from its result (bytes/budget.ts). */
export function demandOf(
  operation: Operation,
  sets: readonly (Operand | null)[],
  isStored: boolean,
): readonly [steps: number, bytes: number] {
  const main = isStored ? mainPart(operation, sets) : null;
  const held = sets.filter((set) => set !== null);
  const sum = (of: (set: Operand) => number) =>
    held.reduce((total, set) => (set === main ? total : total + of(set)), 0);
  const stepsOf = (set: Operand | null) =>
    set === null ? 0 : set.count + set.tree.charge / comparedBytesPerStep / 4;
  let read = sum(stepsOf);
  if (operation === 'inter')
    read = sets.reduce((least, set) => Math.min(least, stepsOf(set)), read);
  else if (operation === 'diff' && main === null) read = stepsOf(sets[0]!);
  const sorted = sum((set) => (set.isSorted ? 0 : set.count));
  // A union reads each member once. Otherwise it is searched in every set.
  const perMember = operation === 'union' && main === null ? 2 : 2 * held.length;
  return [
    held.length * openSteps + sorted * resultSteps + read * perMember,
    held.length * openSetBytes + sorted * sortedMemberBytes,
  ];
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
export function mainPart<Part extends { readonly count: number }>(
  operation: Operation,
  parts: readonly (Part | null)[],
): Part | null {
  const held = parts.filter((part) => part !== null);
  if (operation === 'inter' || held.length === 0) return null;
  const largest = held.reduce((one, other) => (other.count > one.count ? other : one));
  const main = operation === 'union' ? largest : parts[0]!;
  if (main === null || main.count < copiedMembersMin) return null;
  const others = held.reduce((sum, { count }) => sum + count, -main.count);
  return others * copiedShare <= main.count ? main : null;
}

/** Visits the members of the result. A set is null if its key does not exist. */
export function visitResult(
  operation: Operation,
  sets: readonly (SetItems | null)[],
  visit: VisitMember,
): void {
  const held = sets.filter((set) => set !== null);
  const [first] = sets;
  if (operation === 'inter') {
    const [smallest, ...others] = held.sort((one, other) => one.count - other.count);
    if (held.length === sets.length) visitMembers(smallest!, others, true, visit);
  } else if (operation === 'diff') {
    if (first) visitMembers(first, held.slice(1), false, visit);
  } else {
    for (const [at, set] of held.entries()) visitMembers(set, held.slice(0, at), false, visit);
  }
}

/** Visits the members that are in all other sets, or in none of them. */
function visitMembers(
  set: SetItems,
  others: readonly SetItems[],
  inOthers: boolean,
  visit: VisitMember,
): void {
  const { tree } = set;
  const { nodes } = tree;
  tree.seekAt(0);
  for (let more = tree.exists(); more; more = tree.next()) {
    set.readField();
    const { bytes, start, end } = nodes;
    if (!others.every((other) => other.find(bytes, start, end) === inOthers)) continue;
    if (!visit(bytes, start, end)) return;
  }
}
