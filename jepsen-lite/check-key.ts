/** Checks one key and, if no order explains the results, finds the shortest prefix that fails. */
import { Demand } from './demand.js';
import type { Operation } from './history.js';
import { type Answer, type Budget, Search } from './search.js';
import type { StateTable } from './states.js';
import { type KeyHistory, type Prefix, prefixOf, type Step } from './steps.js';

/**
 * A prefix of the history that no order explains. It ends with the return of the offending
 * operation.
 */
export interface Failure {
  readonly key: string;
  readonly offending: Operation;
  readonly prefix: Prefix;
  /** An order that explains the prefix without the offending operation. */
  readonly explained: readonly Step[];
  /** False if a limit ended the search for a shorter prefix. */
  readonly isShortest: boolean;
}

export interface KeyAnswer {
  readonly history: KeyHistory;
  /** Whether the key's history is linearizable: yes, no, or unknown if a limit was hit. */
  readonly answer: Answer;
  /** How many operations, counted in order of return, the search found a valid order for. */
  readonly explained: number;
}

/** Prepares a search of the history up to the return of its first `count` known operations. */
function searchOf(states: StateTable, history: KeyHistory, count: number, budget: Budget) {
  const prefix = prefixOf(states, history, count);
  // `Demand` tracks which states the remaining steps need, so the search sees dead ends early.
  return new Search(states, prefix, budget, new Demand(states, prefix));
}

export function checkKey(states: StateTable, history: KeyHistory, budget: Budget): KeyAnswer {
  const search = searchOf(states, history, history.known.length, budget);
  // `deepest` is the largest number of returns for which the search found a valid order.
  return { history, answer: search.run(), explained: search.deepest };
}

/**
 * Finds the shortest failing prefix by galloping search: the stride doubles while prefixes pass,
 * but never goes past the midpoint of the remaining range. The offending operation may come later
 * than the point where the failed search stopped, because a search gives up as soon as it sees that
 * a later read can't be explained.
 */
export function failureOf(states: StateTable, answer: KeyAnswer, budget: Budget): Failure {
  const { history } = answer;
  let [explained, failing, stride] = [answer.explained, history.known.length, 1];
  let isShortest = true;
  while (explained + 1 < failing && isShortest) {
    const count = Math.min(explained + stride, (explained + failing) >>> 1);
    const search = searchOf(states, history, count, budget);
    const answer = search.run();
    if (answer === 'yes') [explained, stride] = [count, stride * 2];
    else if (answer === 'no') [explained, failing] = [Math.max(explained, search.deepest), count];
    else isShortest = false;
  }
  return describe(states, history, failing, isShortest, budget);
}

function describe(
  states: StateTable,
  history: KeyHistory,
  failing: number,
  isShortest: boolean,
  budget: Budget,
): Failure {
  const before = searchOf(states, history, failing - 1, budget);
  return {
    key: history.key,
    offending: history.known[failing - 1]!,
    prefix: prefixOf(states, history, failing),
    explained: before.run() === 'yes' ? before.order() : [],
    isShortest,
  };
}
