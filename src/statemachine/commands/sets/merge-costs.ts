/**
 * Checks a union, intersection or difference against the budget before it starts. Since
 * `Level.realCosts`, little is charged up front, because the merge counts its work as it goes.
 */
import type { ReplySink } from '../../../resp/reply-sink.js';
import { type Budget, comparedBytesPerStep } from '../../bytes/budget.js';
import type { Operand, Operands, Operation } from './operands.js';
import { mainPart } from './set-algebra.js';

/** Memory of an open set with its position. */
const openSetBytes = 4000;
/** Memory of a member of a small set, which a merge sorts first. */
const sortedMemberBytes = 200;
/** Steps for opening a set, and for a member of the result. */
const openSteps = 100;
const resultSteps = 12;

/** The work for finding a key, and the memory of an operand. */
const keySteps = 4;
const operandBytes = 100;

/** Call before the keys are opened. Returns false after an error reply. */
export function admitsKeys(budget: Budget, count: number, reply: ReplySink): boolean {
  if (budget.countsRealCost) return budget.admits(count * keySteps, 0, reply);
  return budget.admits(0, count * openSetBytes, reply);
}

/**
 * Returns false after an error reply. A null in `sets` is a missing key. `isCopied` is true if the
 * result may start as a copy of a set that the others only change slightly.
 */
export function admitsOperands(
  budget: Budget,
  operation: Operation,
  sets: Operands,
  isCopied: boolean,
  reply: ReplySink,
): boolean {
  if (!budget.countsRealCost) return budget.admits(...estimate(operation, sets, isCopied), reply);
  const held = sets.filter((set) => set !== null);
  const main = isCopied ? mainPart(operation, sets) : null;
  const changes = main === null ? [] : held.filter((set) => set !== main);
  const steps = changes.reduce(
    (sum, { count, charge }) => sum + count * resultSteps + charge / comparedBytesPerStep,
    0,
  );
  return budget.admits(steps, held.length * operandBytes, reply);
}

/** Returns the steps for one member of the result. */
export function stepsPerResult(budget: Budget, operation: Operation, sets: Operands): number {
  if (budget.countsRealCost || operation !== 'union') return resultSteps;
  // At older levels, each member of a union also costs half a step per set.
  return resultSteps + sets.filter((set) => set !== null).length / 2;
}

/**
 * Estimates the worst-case cost, excluding the cost of the result. Clusters below `Level.realCosts`
 * charge all of this up front.
 */
function estimate(
  operation: Operation,
  sets: Operands,
  isCopied: boolean,
): readonly [steps: number, bytes: number] {
  const main = isCopied ? mainPart(operation, sets) : null;
  const held = sets.filter((set) => set !== null);
  const sum = (measure: (set: Operand) => number) =>
    held.reduce((total, set) => (set === main ? total : total + measure(set)), 0);
  // Reading a set costs a step per member, plus a quarter of the steps for comparing its bytes.
  const stepsOf = (set: Operand | null) =>
    set === null ? 0 : set.count + set.charge / comparedBytesPerStep / 4;
  let read = sum(stepsOf);
  if (operation === 'inter')
    read = sets.reduce((least, set) => Math.min(least, stepsOf(set)), read);
  else if (operation === 'diff' && main === null) read = stepsOf(sets[0]!);
  const sorted = sum((set) => (set.isSorted ? 0 : set.count));
  // A union reads each member once. Other operations look it up in every set.
  const perMember = operation === 'union' && main === null ? 2 : 2 * held.length;
  return [
    held.length * openSteps + sorted * resultSteps + read * perMember,
    held.length * openSetBytes + sorted * sortedMemberBytes,
  ];
}
