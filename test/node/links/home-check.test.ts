/** When the first leader after a stop of all nodes accepts writes of linked keys. */
import { beforeEach, expect, it } from 'vitest';
import { HomeCheck } from '../../../src/node/operations/home-check.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { argsOf, specOf } from '../../statemachine/words.js';

const args = argsOf('SET', 'k:1', 'x');
const other = argsOf('SET', 'other', 'x');
const home = (name: string) =>
  ['link-home:k:', JSON.stringify({ home: name, epoch: 1, via: [] })] as const;

let state: { machine: StateMachine };
let check: HomeCheck;
let timers: (() => void)[];
let ends: number;

const withHome = (name: string) =>
  new StateMachine(undefined, 0, [['link-name', 'us'], home(name)]);
const holds = (words = args) => check.holds(specOf('set'), words);

beforeEach(() => {
  timers = [];
  ends = 0;
  state = { machine: withHome('eu') };
  const clock = {
    after: (_: number, run: () => void) => {
      timers.push(run);
      return () => {};
    },
  };
  check = new HomeCheck({ clock, state, onEnd: () => void ends++ });
});

it('waits for the log, which may say that this cluster is the home', () => {
  check.begin({ lastLogIndex: 9, lastApplied: 5 });
  expect([holds(), holds(other), check.holdsUnseen]).toEqual([true, true, true]);
  check.end();
  expect(check.appliedThrough(8)).toBe(false);
  expect([holds(), timers.length]).toEqual([true, 0]);
  state.machine = withHome('us');
  expect(check.appliedThrough(9)).toBe(true);
  expect([holds(), holds(other)]).toEqual([true, false]);
  check.end();
  expect([holds(), ends]).toEqual([false, 1]);
});

it('ends after some time although nobody answers', () => {
  state.machine = withHome('us');
  check.begin({ lastLogIndex: 9, lastApplied: 9 });
  expect(holds()).toBe(true);
  timers[0]!();
  expect([holds(), check.isActive]).toEqual([false, false]);
});
