/** What the core refuses or drops, and that it keeps working afterwards. */
import { expect, test } from 'vitest';
import {
  ack,
  append,
  Bench,
  configurationOf,
  heartbeat,
  leaderBench,
  restoredLog,
  three,
} from './support.js';

test.each([
  ['an append', (bench: Bench) => append(bench, bench.core.term, [2, 2], [2])],
  ['a heartbeat', (bench: Bench) => heartbeat(bench, bench.core.term)],
])('a leader throws on %s from another leader of its term', (_, receive) => {
  const bench = leaderBench();
  const last = bench.core.lastLogIndex;
  expect(() => receive(bench)).toThrow('INVARIANT: two leaders in one term');
  expect([bench.core.lastLogIndex, bench.pump().sent]).toEqual([last, []]);
});

test.each([
  ['no voters', configurationOf([])],
  ['a voter that is also a learner', { ...three, learners: ['n3'] }],
  ['a voter without an address', { ...three, members: three.members.slice(1) }],
])('a configuration with %s is refused, and a valid one can follow', (_, wanted) => {
  const { core } = leaderBench();
  const last = core.lastLogIndex;
  expect(core.changeConfiguration(wanted)).toEqual({ ok: false, reason: 'illegal' });
  expect([core.lastLogIndex, core.configuration]).toEqual([last, three]);
  expect(core.changeConfiguration(configurationOf(['n1', 'n2']))).toMatchObject({ ok: true });
});

test('a leadership transfer can be requested again, but not redirected', () => {
  const bench = leaderBench();
  const accepted = ['n2', 'n3', 'n2'].map((to) => bench.core.transferLeadership(to));
  expect(accepted).toEqual([true, false, true]);
  expect(bench.pump().take('timeout-now')).toMatchObject([{ to: 'n2' }]);
});

test('a leader ignores disk reads that it did not request, and clients of unknown nodes', () => {
  const bench = leaderBench();
  bench.core.oldEntriesRead('n3', null);
  bench.core.awaitedBy('n9', bench.core.lastLogIndex);
  expect([bench.pump().snapshots, bench.sent]).toEqual([[], []]);
  bench.core.propose(Uint8Array.of(1));
  const last = bench.core.lastLogIndex;
  expect(ack(bench.sync(), 'n3', last).applied.at(-1)!.index).toBe(last);
});

test('a follower whose disk hangs keeps only its newest 4096 responses', () => {
  const bench = new Bench('n1', restoredLog({ configuration: three, terms: [2], commit: 1 }));
  // The new term isn't durable yet, so none of these appends can be rejected until it is.
  for (let index = 10; index < 5010; index++) append(bench, 3, [3, index], []);
  expect(bench.sent).toEqual([]);
  const indexes = bench
    .sync()
    .take('append-response')
    .map(({ index }) => index);
  // The first response belongs to the write that was already in flight.
  expect(indexes).toEqual([10, ...Array.from({ length: 4096 }, (_, at) => 5010 - 4096 + at)]);
});
