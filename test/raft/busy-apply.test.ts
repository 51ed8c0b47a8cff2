/** All nodes apply an entry that takes long: nobody hears from anybody, and the leader stays. */
import { describe, expect, test } from 'vitest';
import { append, awake, Bench, heartbeat, leaderBench, restoredLog, three } from './support.js';

/** configFor(): elections after 10 ticks of silence, this node's after 19. */
const electionTicks = 10;

const preVote = { kind: 'vote-request', preVote: true, transfer: false, from: 'n3' } as const;

/** A follower of n2 that has answered round 1. */
function follower(): Bench {
  const bench = awake(new Bench('n1', restoredLog({ configuration: three, commit: 1 })));
  return heartbeat(bench, 1).forget();
}

describe('a follower that was busy with an entry', () => {
  test('stands by its leader for four times as long, and then stands for election', () => {
    const bench = follower();
    bench.core.applyTook(20);
    expect(bench.tick(79).core.leader).toBe('n2');
    bench.step({ ...preVote, term: 1, lastLogIndex: 9, lastLogTerm: 9 });
    expect(bench.take('vote-response')).toEqual([]);
    expect(bench.tick().core.role).toBe('pre-candidate');
  });

  test('waits for ten election timeouts at most', () => {
    const bench = follower();
    bench.core.applyTook(1_000_000);
    expect(bench.tick(10 * electionTicks - 1).core.role).toBe('follower');
    expect(bench.tick().core.role).toBe('pre-candidate');
  });

  test('waits no longer than usual once the leader has heard from it since', () => {
    const bench = follower();
    bench.core.applyTook(20);
    // Round 2 may have left before the leader was busy too; an answer to it reached it after that.
    heartbeat(bench, 1, 2, 0, 'n2', 0, 1);
    expect(bench.core.peersMayBeBusy).toBe(true);
    heartbeat(bench, 1, 3, 0, 'n2', 0, 2);
    expect(bench.core.peersMayBeBusy).toBe(false);
    expect(bench.tick(18).core.role).toBe('follower');
    expect(bench.tick().core.role).toBe('pre-candidate');
  });

  test('does not wait for a leader whose connection broke', () => {
    const bench = follower();
    bench.core.applyTook(20);
    bench.core.peerConnectionLost('n2');
    expect(bench.tick(12).core.role).toBe('pre-candidate');
  });

  test('waits as usual when messages to its leader were dropped', () => {
    const bench = follower();
    bench.core.applyTook(20);
    bench.core.unreachable('n3');
    expect(bench.core.peersMayBeBusy).toBe(true);
    bench.core.unreachable('n2');
    expect([bench.core.peersMayBeBusy, bench.core.recentLeaderContact]).toEqual([false, true]);
    expect(bench.tick(18).core.role).toBe('follower');
    expect(bench.tick().core.role).toBe('pre-candidate');
  });

  test('waits for nobody while none leads, nor after less than a heartbeat interval', () => {
    const alone = awake(new Bench('n1', restoredLog({ configuration: three, commit: 1 })));
    alone.core.applyTook(20);
    const quick = follower();
    quick.core.applyTook(1);
    expect([alone.core.peersMayBeBusy, quick.core.peersMayBeBusy]).toEqual([false, false]);
  });

  test('has another leader: the time was for the one before', () => {
    const bench = follower();
    bench.core.applyTook(20);
    heartbeat(bench, 2, 1, 0, 'n3');
    expect(bench.core.peersMayBeBusy).toBe(false);
  });
});

describe('a leader that was busy with an entry', () => {
  const answer = (bench: Bench, round: number) =>
    bench.step({ kind: 'heartbeat-response', from: 'n2', term: bench.core.term, round });

  test('is heard at once, and stays leader while the others are busy', () => {
    const bench = leaderBench();
    bench.core.applyTook(20);
    expect(bench.pump().take('heartbeat-request').length).toBe(2);
    expect(bench.tick(79).core.role).toBe('leader');
    expect(bench.tick().core.role).toBe('follower');
  });

  test('needs answers as always when a majority has answered since', () => {
    const bench = leaderBench();
    bench.core.applyTook(20);
    bench.pump().tick(2);
    answer(bench, bench.take('heartbeat-request').at(-1)!.round);
    expect(bench.tick(electionTicks - 1).core.role).toBe('leader');
    expect(bench.tick().core.role).toBe('follower');
  });

  test('does not count that time as answered', () => {
    const bench = leaderBench();
    bench.tick(2);
    answer(bench, bench.take('heartbeat-request').at(-1)!.round);
    const before = bench.core.answeredAgeTicks;
    bench.core.applyTook(20);
    expect(bench.tick(30).core.answeredAgeTicks).toBe(before + 30);
  });
});

test('all followers hear of the commit before a long entry is applied', () => {
  const bench = leaderBench();
  const proposal = bench.core.propose(new Uint8Array(1));
  const index = proposal.ok ? proposal.index : 0;
  // All get the entry, and n2 alone has said that it has it.
  bench.sync().tick().sync().forget();
  const { term } = bench.core;
  bench.step({
    kind: 'append-response',
    from: 'n2',
    term,
    success: true,
    index,
    hintIndex: 0,
    hintTerm: 0,
  });
  expect(bench.core.commitIndex).toBe(index);
  bench.forget().core.applyMayTakeLong();
  bench.pump();
  const told = [...bench.take('heartbeat-request'), ...bench.take('append-request')];
  expect(new Map(told.map((one) => [one.to, one.leaderCommit]))).toEqual(
    new Map([
      ['n2', index],
      ['n3', index],
    ]),
  );
  const other = new Bench('n3', restoredLog({ configuration: three, commit: 1 }));
  append(other, term, [1, 1], [term, term], 1, 'n1').sync();
  other.step(told.find((one) => one.to === 'n3')!);
  expect(other.core.commitIndex).toBe(index);
});
