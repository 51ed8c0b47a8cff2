/** Which of a follower's answers count as confirmed by a leader that still had its majority. */
import { expect, test } from 'vitest';
import { Bench, configurationOf, leaderBench, restoredLog, three } from './support.js';

const five = configurationOf(['n1', 'n2', 'n3', 'n4', 'n5']);

/** Returns a function that delivers a heartbeat, and returns `[majorityAnswered, confirmed]`. */
function follower(configuration = five) {
  const bench = new Bench('n1', restoredLog({ configuration, commit: 1 }));
  return (round: number, answered: number, majorityAnswered: number) => {
    const beat = { from: 'n2', term: 1, leaderCommit: 0, committed: 1, round, answered };
    bench.step({ kind: 'heartbeat-request', ...beat, majorityAnswered });
    const contact = bench.core.contact!;
    return [contact.majorityAnswered, contact.confirmed];
  };
}

test.each([
  ['one of five voters', five],
  ['a learner', configurationOf(['n2', 'n3', 'n4'], ['n1'])],
])('%s needs a majority for a round that began after its answer', (_, configuration) => {
  const beat = follower(configuration);
  expect(beat(1, 0, 0)).toEqual([0, 0]);
  expect(beat(2, 1, 1)).toEqual([1, 0]);
  expect(beat(3, 2, 1)).toEqual([1, 0]);
  expect(beat(4, 3, 2)).toEqual([2, 1]);
  expect(beat(5, 4, 4)).toEqual([4, 3]);
});

test('a heartbeat without a round starts no proof, and a repeated one adds nothing', () => {
  const beat = follower();
  beat(1, 0, 0);
  expect(beat(0, 1, 1)).toEqual([1, 0]);
  expect(beat(2, 1, 1)).toEqual([1, 0]);
  expect(beat(2, 1, 1)).toEqual([1, 0]);
  expect(beat(0, 2, 2)).toEqual([2, 1]);
});

test('one of three voters is confirmed immediately, unless the leader knows of more voters', () => {
  const beat = follower(three);
  expect(beat(2, 1, 1)).toEqual([1, 1]);
  expect(beat(3, 2, 1)).toEqual([1, 1]);
});

test('a single voter reports a majority only for rounds that have begun', () => {
  const bench = new Bench('n1', restoredLog({ configuration: configurationOf(['n1'], ['n2']) }));
  bench.tick(19).sync().tick(4).sync();
  const { round, majorityAnswered } = bench.take('heartbeat-request').at(-1)!;
  expect(round).toBeGreaterThan(0);
  expect(majorityAnswered).toBe(round);
});

test("a leader reports the follower's answer and the majority's separately", () => {
  const bench = leaderBench(five);
  const next = () =>
    bench
      .tick(2)
      .take('heartbeat-request')
      .find(({ to }) => to === 'n2')!;
  const { round, term } = next();
  bench.step({ kind: 'heartbeat-response', from: 'n2', term, round });
  expect(next()).toMatchObject({ answered: round, majorityAnswered: 0 });
  bench.step({ kind: 'heartbeat-response', from: 'n3', term, round });
  expect(next()).toMatchObject({ answered: round, majorityAnswered: round });
});
