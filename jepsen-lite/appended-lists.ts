/**
 * Prunes the search for keys that hold lists. If each element is appended only once, a read reveals
 * the order of the appends: reading [a, b] shows that b was appended to [a], and a to the empty
 * list. Each append is tied to that state, so the search doesn't have to try every order.
 */

import { absent, none, type StateId, type StateTable } from './states.js';
import type { Prefix, Step } from './steps.js';

/** What the reads of a key reveal about how its states (its values) came about. */
export interface Traces {
  /** The states whose origin is known, so that only steps with that `makes` can produce them. */
  readonly exact: Set<StateId>;
  /** False if no order of the operations explains the results. */
  possible: boolean;
}

/**
 * Records that `step` happened, and that it changed `before` to `after`. The step then needs the
 * state `before`, makes the state `after`, and must be in every valid order.
 */
export function tie(step: Step, before: StateId, after: StateId, traces: Traces): void {
  if (step.need !== none && step.need !== before) traces.possible = false;
  step.need = before;
  step.makes = after;
  step.must = true;
  traces.exact.add(after);
}

/**
 * Maps each appended element or suffix to the step that adds it, or to null if several steps do.
 */
export function byAddition(steps: readonly Step[], f: 'append' | 'sappend') {
  const adding = new Map<string, Step | null>();
  for (const step of steps) {
    const { action } = step.operation;
    if (action.f === f) adding.set(action.value, adding.has(action.value) ? null : step);
  }
  return adding;
}

/** Walks back through each list that was read, and ties every element to the step that added it. */
export function traceLists(states: StateTable, prefix: Prefix, traces: Traces): void {
  const appending = byAddition([...prefix.known, ...prefix.unknown], 'append');
  const seen = new Set<StateId>([absent]);
  for (const { operation, need } of prefix.known) {
    if (operation.action.f !== 'lread') continue;
    for (let list = need; !seen.has(list); list = states.listOf(list)!.before) {
      seen.add(list);
      const { before, element } = states.listOf(list)!;
      const step = appending.get(element);
      if (step === undefined) traces.possible = false;
      else if (step !== null) tie(step, before, list, traces);
    }
  }
}
