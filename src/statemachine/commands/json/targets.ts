/** Orders a path's matches so that editing one never shifts another that is still to be edited. */
import { Level } from '../../../levels.js';
import { compare } from '../../keyspace/trees/nodes.js';
import { sortAsNode24 } from './legacy-sort.js';
import type { JsonLocation } from './pages.js';
import type { Reader, Step } from './reader.js';

export interface Target {
  readonly steps: readonly Step[];
  /** Its position among the selected values. */
  readonly nth: number;
}

/** Later elements come first, and members in the order of their names. */
function compareSteps(one: Step, other: Step): number {
  if (typeof one === 'number') return (other as number) - one;
  return compare(one, 0, one.length, other as Uint8Array, 0, (other as Uint8Array).length);
}

/** Compares the steps that both paths have. Returns 0 if one path is a prefix of the other. */
function compareCommon(one: Target, other: Target): number {
  const length = Math.min(one.steps.length, other.steps.length);
  for (let at = 0; at < length; at++) {
    const order = compareSteps(one.steps[at]!, other.steps[at]!);
    if (order !== 0) return order;
  }
  return 0;
}

/** A value comes before the one that contains it. */
function compareTargets(one: Target, other: Target): number {
  return compareCommon(one, other) || other.steps.length - one.steps.length;
}

export function innermostFirst(
  reader: Reader,
  locations: readonly JsonLocation[],
  level: number,
): Target[] {
  const { work } = reader;
  const targets = locations.map((location, nth) => ({ steps: reader.stepsTo(location), nth }));
  if (level < Level.fixedJsonSortCost) {
    return sortAsNode24(targets, (one, other) => {
      work.add(one.steps.length);
      return compareTargets(one, other);
    });
  }
  // This is what lower levels charge for targets that are already in order, so raising the level
  // doesn't push a command over its limit.
  for (let nth = 1; nth < targets.length; nth++) work.add(targets[nth]!.steps.length);
  return targets.sort(compareTargets);
}

/** Leaves out values that are inside of others, or selected twice. */
export function outermost(
  reader: Reader,
  locations: readonly JsonLocation[],
  level: number,
): Target[] {
  const kept: Target[] = [];
  for (const target of innermostFirst(reader, locations, level).reverse()) {
    if (kept.length === 0 || compareCommon(kept.at(-1)!, target) !== 0) kept.push(target);
  }
  return kept.reverse();
}
