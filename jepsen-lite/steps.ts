/**
 * Prepares a prefix of one key's history for the search, by turning each operation into a step that
 * carries its effect on the key's state.
 */
import type { Operation, Text } from './history.js';
import { transitionOf } from './model.js';
import type { SearchInput, SearchStep } from './search.js';
import type { StateId, StateTable } from './states.js';

/** The operations of one key that may have had an effect. */
export interface KeyHistory {
  readonly key: string;
  readonly init: Text;
  /** Operations with known results, in order of return. */
  readonly known: readonly Operation[];
  /** Operations with unknown results, in order of call. */
  readonly unknown: readonly Operation[];
}

export interface Step extends SearchStep {
  readonly operation: Operation;
  /** True if the step happened with a known result. Otherwise it may not have happened. */
  readonly known: boolean;
  /**
   * The only state in which the step is possible, and the only state that it can produce. Each is
   * `none` if there isn't just one. An append's states are filled in later if a read reveals them:
   * a read of [a, b] shows that the append of b needs [a] and makes [a, b].
   */
  need: StateId;
  makes: StateId;
  /** True if the step happened in every history that explains the results. */
  must: boolean;
}

function makeStep(states: StateTable, operation: Operation, known: boolean): Step | null {
  const { action } = operation;
  const transition = transitionOf(states, action, known);
  if (transition === null || (transition.pure && !known)) return null;
  const { result, ...asked } = { result: undefined, ...action };
  // `effect` identifies the function and its arguments, and `kind` also the result if it is known.
  // The search compares these strings to recognize identical operations.
  const effect = JSON.stringify(asked);
  const kind = `${effect} ${known ? JSON.stringify(result) : ''}`;
  return { ...transition, operation, known, must: known, effect, kind };
}

export type Prefix = SearchInput<Step>;

/**
 * Returns the history as it stood just after the first `count` operations had returned. Operations
 * that were still in flight are treated as having an unknown outcome.
 */
export function prefixOf(states: StateTable, history: KeyHistory, count: number): Prefix {
  const end = history.known[count - 1]?.ret ?? 0;
  const make = (known: boolean) => (operation: Operation) =>
    makeStep(states, operation, known) ?? [];
  const open = [...history.known.slice(count), ...history.unknown]
    .filter(({ call }) => call <= end)
    .sort((a, b) => a.call - b.call);
  return {
    init: states.ofString(history.init),
    known: history.known.slice(0, count).flatMap(make(true)),
    unknown: open.flatMap(make(false)),
  };
}
