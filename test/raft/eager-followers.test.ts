/** Entries go at once to as many followers as a commit needs, to the others with a tick. */
import { expect, test } from 'vitest';
import { ack, type Bench, bytes, configurationOf, leaderBench } from './support.js';

/** Both followers have shown that they keep up; ticks carry heartbeats, which are left out. */
function settled(ids = ['n1', 'n2', 'n3']): Bench {
  return leaderBench(configurationOf(ids), { heartbeatTicks: 1000 }).tick(2).forget();
}

function write(bench: Bench, text: string): number {
  bench.core.propose(bytes(text));
  bench.sync();
  return bench.core.lastLogIndex;
}

/** To whom entries went since the last look, with how many. */
function sentTo(bench: Bench): string[] {
  const sent = bench.take('append-request').map(({ to, entries }) => `${to}:${entries.length}`);
  bench.forget();
  return sent.sort();
}

test('a third node gets what gathered, with the next tick', () => {
  const bench = settled();
  for (const text of ['a', 'b', 'c']) {
    ack(bench, 'n2', write(bench, text));
    expect(sentTo(bench)).toEqual(['n2:1']);
  }
  expect(bench.core.commitIndex).toBe(bench.core.lastLogIndex);
  expect(sentTo(bench.tick())).toEqual(['n3:3']);
  expect(sentTo(bench.tick())).toEqual([]);
});

test('of five nodes two get them at once', () => {
  const bench = settled(['n1', 'n2', 'n3', 'n4', 'n5']);
  write(bench, 'a');
  expect(sentTo(bench)).toEqual(['n2:1', 'n3:1']);
  expect(sentTo(bench.tick())).toEqual(['n4:1', 'n5:1']);
});

test('who has not written by one tick what was there at the one before is replaced', () => {
  const bench = settled();
  const index = write(bench, 'a');
  expect(sentTo(bench)).toEqual(['n2:1']);
  expect(sentTo(bench.tick())).toEqual(['n3:1']);
  ack(bench, 'n3', index);
  bench.tick();
  write(bench, 'b');
  expect(sentTo(bench)).toEqual(['n3:1']);
});

test('when the connection of one breaks the others get what is there at once', () => {
  const bench = settled();
  write(bench, 'a');
  sentTo(bench);
  bench.core.unreachable('n2');
  expect(sentTo(bench.pump())).toEqual(['n3:1']);
});

test('whoever waits for the others gets them at once: hurry, a read there, a transfer', () => {
  const ways: ((bench: Bench) => void)[] = [
    ({ core }) => core.replicateNow(),
    (bench) => {
      const { term } = bench.core;
      bench.step({ kind: 'read-index-request', from: 'n3', term, token: 1 });
    },
    ({ core }) => core.transferLeadership('n3'),
  ];
  for (const way of ways) {
    const bench = settled();
    ack(bench, 'n2', write(bench, 'a'));
    expect(sentTo(bench)).toEqual(['n2:1']);
    way(bench);
    expect(sentTo(bench.pump())).toEqual(['n3:1']);
  }
});

test('a follower whose clients wait gets the entry and its commit at once, not another one', () => {
  const bench = settled();
  bench.core.propose(bytes('a'));
  const index = bench.core.lastLogIndex;
  bench.core.awaitedBy('n3', index);
  bench.sync();
  expect(sentTo(bench)).toEqual(['n3:1']);
  ack(bench, 'n3', index);
  const sent = bench
    .pump()
    .take('heartbeat-request')
    .map(({ to, leaderCommit }) => [to, leaderCommit]);
  expect(sent).toEqual([['n3', index]]);
  expect(sentTo(bench.tick())).toEqual(['n2:1']);
});

test('hurry also tells at once what is committed', () => {
  const bench = settled();
  ack(bench, 'n2', write(bench, 'a'));
  bench.forget();
  bench.core.replicateNow();
  const { commitIndex } = bench.core;
  const told = bench.pump().take('heartbeat-request');
  expect(told).toEqual([expect.objectContaining({ to: 'n2', leaderCommit: commitIndex })]);
  expect(bench.take('append-request')).toEqual([
    expect.objectContaining({ to: 'n3', leaderCommit: commitIndex }),
  ]);
});

test('while two configurations hold, all get entries at once', () => {
  const bench = settled();
  bench.core.changeConfiguration(configurationOf(['n1', 'n4', 'n5']));
  bench.sync();
  expect(sentTo(bench).map((each) => each.slice(0, 2))).toEqual(['n2', 'n3', 'n4', 'n5']);
  write(bench.tick(3), 'a');
  expect(sentTo(bench)).toContain('n3:1');
});
