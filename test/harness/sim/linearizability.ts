/**
 * Checks whether some order of the operations on one key explains all of their results, by running
 * jepsen-lite's search with the simulator's model (operations.ts). Clients send pipelines, so the
 * operations of one process must also keep their order.
 */
import { noLookahead, Search, type SearchStep } from '../../../jepsen-lite/search.js';
import { absent, none, StateTable } from '../../../jepsen-lite/states.js';
import { type Operation, stepOf } from './operations.js';

export type Verdict = 'linearizable' | 'not linearizable' | 'undecided';

const verdicts = { yes: 'linearizable', no: 'not linearizable', unknown: 'undecided' } as const;
const stepsMax = 16_000_000;
const bytesMax = 256 * 2 ** 20;

export function checkKey(operations: readonly Operation[]): Verdict {
  const states = new StateTable();
  const known: SearchStep[] = [];
  const unknown: SearchStep[] = [];
  const lastKnown = new Map<number, SearchStep>();
  for (const [id, operation] of [...operations].sort((a, b) => a.call - b.call).entries()) {
    const { process, call, return: end } = operation;
    if (end !== null && end < call) return 'not linearizable';
    const step = searchStepOf(states, operation, id, lastKnown.get(process));
    (end === null ? unknown : known).push(step);
    if (end !== null && process >= 0) lastKnown.set(process, step);
  }
  known.sort((a, b) => a.operation.ret - b.operation.ret);
  // Steps and bytes are counted and time is ignored, so the verdict is the same on every machine.
  const budget = { stepsLeft: stepsMax, bytesMax, isOver: () => false };
  return verdicts[new Search(states, { init: absent, known, unknown }, budget, noLookahead).run()];
}

function searchStepOf(
  states: StateTable,
  operation: Operation,
  id: number,
  after: SearchStep | undefined,
): SearchStep {
  const { kind, call, return: end, value, expected } = operation;
  // Known operations are never interchangeable, because the rest of a pipeline may wait for one.
  const effect = end === null ? JSON.stringify([kind, value, expected]) : String(id);
  return {
    operation: { call, ret: end ?? Number.POSITIVE_INFINITY },
    after,
    step: (state) => {
      const next = stepOf(states.stringOf(state), operation);
      return next === undefined ? none : states.ofString(next);
    },
    need: none,
    makes: none,
    pure: kind === 'read' || kind === 'late-read',
    blind: kind === 'write',
    effect,
    kind: effect,
  };
}
