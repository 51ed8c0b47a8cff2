/** When the first leader after a stop of all nodes accepts writes of linked keys. */
import { beforeEach, expect, it } from 'vitest';
import { HomeCheck } from '../../../src/features/links/home-check.js';
import { AppliedState } from '../../../src/node/consensus/applied-state.js';
import { ChangeSignal } from '../../../src/node/consensus/change-signal.js';
import { Hooks } from '../../../src/node/operations/hooks.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { argsOf, specOf } from '../../statemachine/words.js';

const args = argsOf('SET', 'k:1', 'x');
const other = argsOf('SET', 'other', 'x');
const home = (name: string) =>
  ['link-home:k:', JSON.stringify({ home: name, epoch: 1, via: [] })] as const;

let state: AppliedState;
let hooks: Hooks;
let check: HomeCheck;
let timers: (() => void)[];
let signals: number;

const withHome = (name: string) =>
  new StateMachine(undefined, 0, [['link-name', 'us'], home(name)]);
const holds = (words = args) => hooks.gates.some((gate) => gate.holds(specOf('set'), words));

beforeEach(() => {
  timers = [];
  signals = 0;
  state = new AppliedState({ wallMs: () => 0 }, new ChangeSignal());
  state.machine = withHome('eu');
  hooks = new Hooks(state, { changed: () => void signals++ });
  const clock = {
    after: (_: number, run: () => void) => {
      timers.push(run);
      return () => {};
    },
  };
  check = new HomeCheck(
    {
      hooks,
      get state() {
        return state.machine;
      },
    },
    clock,
  );
});

it('waits for the log, which may say that this cluster is the home', () => {
  expect(hooks.gates).toEqual([]);
  hooks.electedFirst(9);
  expect([holds(), holds(other), check.mayHold]).toEqual([true, true, true]);
  check.end();
  state.endWaits(8);
  expect([holds(), timers.length, signals]).toEqual([true, 0, 0]);
  state.machine = withHome('us');
  state.endWaits(9);
  expect([holds(), holds(other), check.mayHold, signals]).toEqual([true, false, true, 1]);
  check.end();
  expect([hooks.gates, signals]).toEqual([[], 2]);
});

it('ends after some time although nobody answers', () => {
  state.machine = withHome('us');
  hooks.electedFirst(9);
  state.endWaits(9);
  expect(holds()).toBe(true);
  timers[0]!();
  expect([holds(), check.isActive]).toEqual([false, false]);
});

it('waits for the log of the newest election only', () => {
  hooks.electedFirst(9);
  hooks.electedFirst(12);
  state.endWaits(9);
  expect([holds(other), hooks.gates.length]).toEqual([true, 1]);
  state.endWaits(12);
  expect([holds(other), check.mayHold]).toEqual([false, false]);
});
