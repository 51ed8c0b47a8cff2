/**
 * Lets the search detect dead ends early. For each state (a value of the key), it counts the
 * remaining steps that need the state and those that can produce it. For example, if a remaining
 * read returned "a" and no remaining step writes "a", then overwriting "a" now can't lead to a
 * valid order. The search would discover that by itself, but only much later.
 */

import { type Traces, traceLists } from './appended-lists.js';
import { traceStrings } from './appended-strings.js';
import { isInteger } from './model.js';
import type { Lookahead } from './search.js';
import { absent, none, type StateId, type StateTable } from './states.js';
import type { Prefix, Step } from './steps.js';

export class Demand implements Lookahead<Step> {
  /** False if no operation can have caused one of the results. */
  readonly possible: boolean;
  /**
   * True if every step either overwrites the value or is possible in only one state. The `wanted`
   * counts then cover every step that could observe a value.
   */
  readonly isSimple: boolean;
  /** For each state, the number of remaining steps that need it. */
  private readonly wanted: Int32Array;
  /** Like `wanted`, but only counts the steps that are certain to have happened. */
  private readonly must: Int32Array;
  /**
   * For each state, the number of remaining steps that produce it. A step isn't counted if the
   * state that it produces is unknown, such as an append for which no read shows what it was
   * appended to.
   */
  private readonly makers: Int32Array;
  /** For each state, 1 if `makers` includes every step that could produce it. */
  private readonly exact: Uint8Array;

  constructor(states: StateTable, prefix: Prefix) {
    const traces: Traces = { exact: new Set(), possible: true };
    // Tracing works out from the reads which state each append was applied to, and "ties" it to
    // that state. `traces.exact` collects the states whose origin is then known.
    traceLists(states, prefix, traces);
    traceStrings(states, prefix, traces);
    const steps = [...prefix.known, ...prefix.unknown];
    this.wanted = new Int32Array(states.size);
    this.must = new Int32Array(states.size);
    this.makers = new Int32Array(states.size);
    this.isSimple = steps.every(isSimpleStep);
    for (const step of steps) this.count(step, 1);
    this.exact = exactStates(states, steps, traces);
    const isMissing = (count: number, state: StateId) =>
      count > 0 && this.makers[state] === 0 && this.exact[state] === 1 && state !== prefix.init;
    this.possible = traces.possible && !this.must.some(isMissing);
  }

  /** Removes a step from the counts when the search adds it to the order. */
  take(step: Step): void {
    this.count(step, -1);
  }

  /** Undoes `take` when the search backtracks. */
  giveBack(step: Step): void {
    this.count(step, 1);
  }

  /** Returns true if the state is needed and cannot be reached again once it is left. */
  isLost(state: StateId): boolean {
    // No step needs a state that was first created during the search.
    if (state >= this.must.length) return false;
    return this.must[state]! > 0 && this.makers[state] === 0 && this.exact[state] === 1;
  }

  /** Returns true if the step overwrites the value and no remaining step can observe it. */
  isUnseen(step: Step): boolean {
    return this.isSimple && step.blind && this.wanted[step.makes] === 0;
  }

  /** Returns how many remaining steps need the state. */
  wantedTimes(state: StateId): number {
    return this.wanted[state]!;
  }

  private count(step: Step, by: 1 | -1): void {
    const { need, makes } = step;
    if (need !== none) {
      this.wanted[need]! += by;
      if (step.must) this.must[need]! += by;
    }
    if (makes !== none) this.makers[makes]! += by;
  }
}

/**
 * List operations are never simple, because some steps that overwrite a string, such as GETDEL,
 * fail on a list.
 */
function isSimpleStep({ operation: { action }, need, blind }: Step): boolean {
  return action.f !== 'append' && action.f !== 'lread' && (blind || need !== none);
}

/**
 * Returns 1 for each state for which `makers` counts every step that could produce it, and
 * otherwise 0. `makers` misses steps whose resulting state isn't known in advance. So the result is
 * 0 for lists and strings that an untraced append could build, and for integers that an increment
 * with an unknown outcome could reach.
 */
function exactStates(states: StateTable, steps: readonly Step[], traces: Traces): Uint8Array {
  const grows = steps.some(({ operation }) => operation.action.f === 'sappend');
  const counted = steps.some(({ operation, known }) => operation.action.f === 'incr' && !known);
  return Uint8Array.from({ length: states.size }, (_, state) => {
    if (state === absent || traces.exact.has(state)) return 1;
    const text = states.stringOf(state);
    if (text === null || grows) return 0;
    return counted && isInteger(text) ? 0 : 1;
  });
}
