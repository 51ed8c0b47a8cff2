/**
 * Checks a history. Keys are checked one by one, because a history of independent keys is
 * linearizable if the history of each key is (Herlihy and Wing). This is a pure function: the same
 * history and limits give the same result, unless the caller's time limit ends it.
 */
import { checkKey, type Failure, failureOf, type KeyAnswer } from './check-key.js';
import type { History, Operation } from './history.js';
import type { Budget } from './search.js';
import { StateTable } from './states.js';
import type { KeyHistory } from './steps.js';

export type Verdict = 'linearizable' | 'not linearizable' | 'unknown';

export interface Bounds {
  /** Maximum number of operations to try for one key. */
  readonly stepsMax: number;
  /** Approximate maximum memory in bytes for the search of one key. */
  readonly bytesMax: number;
  /** Called regularly. The check ends when it returns true. */
  readonly isOver: () => boolean;
}

export const defaultBounds: Bounds = {
  stepsMax: 1_000_000_000,
  bytesMax: 512 * 1024 * 1024,
  isOver: () => false,
};

/**
 * The step limit for a first, quick pass over all keys. It keeps one hard key from using up the
 * time before a violation on another key is found.
 */
const firstStepsMax = 200_000;

export interface Report {
  readonly verdict: Verdict;
  readonly operations: number;
  readonly keys: number;
  readonly undecidedKeys: readonly string[];
  /** The number of operations that were tried for all keys. */
  readonly steps: number;
  /** The earliest failure if the verdict is `not linearizable`, otherwise null. */
  readonly failure: Failure | null;
}

function splitByKey({ init, operations }: History): KeyHistory[] {
  const byKey = new Map<string, Operation[]>();
  for (const operation of operations) {
    if (operation.outcome === 'fail') continue;
    const before = byKey.get(operation.key);
    if (before === undefined) byKey.set(operation.key, [operation]);
    else before.push(operation);
  }
  return [...byKey].map(([key, all]) => ({
    key,
    init,
    known: all.filter(({ outcome }) => outcome === 'ok').sort((a, b) => a.ret - b.ret),
    unknown: all.filter(({ outcome }) => outcome === 'unknown').sort((a, b) => a.call - b.call),
  }));
}

class Check {
  steps = 0;

  constructor(private readonly bounds: Bounds) {}

  /** Runs `work` with a new state table and budget. */
  private spend<T>(stepsMax: number, work: (states: StateTable, budget: Budget) => T): T {
    const { bytesMax, isOver } = this.bounds;
    const budget: Budget = { stepsLeft: stepsMax, bytesMax, isOver };
    const result = work(new StateTable(), budget);
    this.steps += stepsMax - Math.max(0, budget.stepsLeft);
    return result;
  }

  answer(history: KeyHistory, stepsMax: number): KeyAnswer {
    return this.spend(stepsMax, (states, budget) => checkKey(states, history, budget));
  }

  answers(keys: readonly KeyHistory[]): KeyAnswer[] {
    const { stepsMax } = this.bounds;
    const firstMax = Math.min(firstStepsMax, stepsMax);
    const first = keys.map((key) => this.answer(key, firstMax));
    if (firstMax === stepsMax || first.some(({ answer }) => answer === 'no')) return first;
    return first.map((each) =>
      each.answer === 'unknown' ? this.answer(each.history, stepsMax) : each,
    );
  }

  /** Returns the failure of the key that failed first. */
  failure(answers: readonly KeyAnswer[]): Failure | null {
    const failures = answers
      .filter(({ answer }) => answer === 'no')
      .map((each) =>
        this.spend(this.bounds.stepsMax, (states, budget) => failureOf(states, each, budget)),
      )
      .sort((a, b) => a.offending.ret - b.offending.ret);
    return failures[0] ?? null;
  }
}

export function check(history: History, bounds: Bounds = defaultBounds): Report {
  const keys = splitByKey(history);
  const run = new Check(bounds);
  const answers = run.answers(keys);
  const failure = run.failure(answers);
  const undecidedKeys = answers
    .filter(({ answer }) => answer === 'unknown')
    .map((each) => each.history.key);
  const decided = undecidedKeys.length === 0;
  return {
    verdict: failure ? 'not linearizable' : decided ? 'linearizable' : 'unknown',
    operations: history.operations.length,
    keys: keys.length,
    undecidedKeys,
    steps: run.steps,
    failure: failure && { ...failure, isShortest: failure.isShortest && decided },
  };
}
