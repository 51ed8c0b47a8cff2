/** Explores the history with tiny limits, beside a model that forgets nothing. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { ByteRange } from '../../../../src/statemachine/bytes/byte-ranges.js';
import { RemovalHistory } from '../../../../src/statemachine/keyspace/state/removal-history.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const limits = { historyEntriesMax: 3, historyRemovalsMax: 2, historyFencesMax: 1 };
const key = new ByteRange(Buffer.from('key'));
const budget = { visited: () => {} };
const steps = [
  'end',
  'remove',
  'remove other',
  'fence',
  'fence other',
  'begin',
  'keep',
  'undo',
] as const;
type Step = (typeof steps)[number];

/** Checks all positions after these steps. Returns false if their order is impossible. */
function check(taken: readonly Step[]): boolean {
  const history = new RemovalHistory(limits);
  const entries: Step[][] = [[], []];
  const savepoints: number[] = [];
  history.endEntry(0, 0, newestLevel());
  for (const step of taken) {
    const current = entries.at(-1)!;
    if (step === 'end') {
      if (savepoints.length > 0) return false;
      history.endEntry(entries.length - 1, entries.length - 1, newestLevel());
      entries.push([]);
    } else if (step === 'begin') {
      savepoints.push(current.length);
      history.beginUndoable();
    } else if (step === 'keep' || step === 'undo') {
      const length = savepoints.pop();
      if (length === undefined) return false;
      if (step === 'undo') current.length = length;
      history[`${step}Changes`]();
    } else {
      current.push(step);
      if (step.startsWith('remove')) history.removed(step === 'remove' ? 1 : 2);
      else history.fence(Buffer.from(step === 'fence' ? 'k' : 'x'));
    }
  }
  for (let index = -1; index < entries.length; index++) {
    const since = entries.slice(index + 1).flat();
    const count = (step: Step) => since.filter((each) => each === step).length;
    const age = entries.length - 2 - index;
    const mustRefuse = index < 0 || age < 0 || count('remove') + count('fence') > 0;
    const mayRefuse =
      mustRefuse ||
      age >= limits.historyEntriesMax ||
      count('remove other') > limits.historyRemovalsMax ||
      count('fence other') >= limits.historyFencesMax;
    const version = history.versionIfValid(index, key, 1, budget);
    if (version === null ? !mayRefuse : mustRefuse || version !== index) {
      throw new Error(`position ${index} gives ${version} after ${taken}`);
    }
  }
  return true;
}

it('refuses after each invalidation, and otherwise only beyond its limits, in all orders', () => {
  const visit = (taken: readonly Step[]): number => {
    if (!check(taken)) return 0;
    if (taken.length === byTier({ quick: 4, usual: 6 })) return 1;
    return steps.reduce((sum, step) => sum + visit([...taken, step]), 0);
  };
  expect(visit([])).toBeGreaterThan(1000);
});

it('refuses a position from before the versions have wrapped', () => {
  const history = new RemovalHistory();
  for (let index = 0; index <= 4; index++)
    history.endEntry(index, (index * 2 ** 30) >>> 0, newestLevel());
  expect([0, 4].map((index) => history.versionIfValid(index, key, 1, budget))).toEqual([null, 0]);
});
