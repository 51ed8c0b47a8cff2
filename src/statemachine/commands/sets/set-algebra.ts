/**
 * Computes intersections, unions and differences of small sets, by looking up each candidate member
 * in the other sets. That needs no temporary table. set-merge.ts handles large sets.
 */

import { comparedBytesPerStep } from '../../bytes/budget.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import {
  forEachMember,
  hasMember,
  haveDeadlines,
  type Operand,
  type Operands,
  type Operation,
} from './operands.js';

/** The name of each operation's result, for command summaries. */
export const resultOf = {
  inter: 'the intersection',
  union: 'the union',
  diff: 'the difference',
} as const satisfies Record<Operation, string>;

/** Returns false if no further members are needed. */
export type VisitMember = (bytes: Uint8Array, start: number, end: number) => boolean;

/** The maximum number of lookups to do without a pause. This many take a few milliseconds. */
const searchesMax = 10_000;

/** Returns true if lookups would take too long, so that SetMerge should be used instead. */
export function areLarge(operation: Operation, sets: Operands): boolean {
  const counts = sets.map((set) => set?.count ?? 0);
  // A union reads each member, and looks it up in all earlier sets. The other operations read one
  // set (the smallest or the first), and look its members up in all the others.
  const searches =
    operation === 'union'
      ? counts.reduce((sum, count, at) => sum + count * (at + 1), 0)
      : counts.length *
        (operation === 'inter' ? counts.reduce((one, other) => Math.min(one, other)) : counts[0]!);
  return searches > searchesMax;
}

/** Copying isn't worthwhile for a set with fewer members than this. */
const copiedMembersMin = 1000;
/** Copying is faster if the set is at least this many times as large as all others combined. */
const copiedShare = 10;

/**
 * Returns the dominant set of a union or difference, or null if there is none. The other sets
 * change it only slightly, so the result can be built by editing a copy-on-write copy of it.
 */
export function mainPart(operation: Operation, parts: Operands): Operand | null {
  const held = parts.filter((part) => part !== null);
  if (operation === 'inter' || held.length === 0 || haveDeadlines(held)) return null;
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

/** Visits the members of `set` that are in all the `others` (if `inOthers`) or in none of them. */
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

/** Returns an upper bound on visitResult()'s steps, which is small unless members are large. */
export function stepsOfSearches(operation: Operation, sets: Operands): number {
  const held = sets.filter((set) => set !== null);
  const once = ({ count, charge }: Operand) => count * searchSteps + charge / comparedBytesPerStep;
  if (operation === 'union') return held.reduce((sum, set, at) => sum + once(set) * (at + 1), 0);
  const smaller = (one: Operand | null, other: Operand | null) =>
    one && other && (other.count < one.count ? other : one);
  const first = operation === 'inter' ? sets.reduce(smaller) : sets[0];
  return first ? once(first) * held.length : 0;
}
