/** A node that is throttled, or applies one slow entry after another, still votes in time. */
import { describe, expect, test } from 'vitest';
import { awake, Bench, heartbeat, restoredLog, three } from './support.js';

const electionTicks = 10;
const slowEntryTicks = 20;
const graceTicks = 4 * slowEntryTicks;

const preVote = {
  kind: 'vote-request',
  preVote: true,
  transfer: false,
  from: 'n3',
  term: 1,
  lastLogIndex: 9,
  lastLogTerm: 9,
} as const;

/** A follower of n2 in term 1. */
function follower(): Bench {
  const bench = awake(new Bench('n1', restoredLog({ configuration: three, commit: 1 })));
  return heartbeat(bench, 1).forget();
}

/** A follower that has just applied a slow entry. */
function busyFollower(): Bench {
  const bench = follower();
  bench.core.applyTook(slowEntryTicks);
  return bench;
}

function withBacklog(): Bench {
  const bench = busyFollower();
  bench.core.hasBacklog = true;
  return bench;
}

const answers = (bench: Bench) => bench.pump().take('vote-response');

describe('a follower with a backlog', () => {
  test('requirement 18: answers a pre-vote once its leader was silent for a timeout', () => {
    const bench = withBacklog().tick(2);
    bench.step(preVote);
    bench.core.paused(electionTicks - 3);
    expect(answers(bench)).toEqual([]);
    bench.core.paused(1);
    expect(answers(bench)).toMatchObject([{ to: 'n3', granted: true }]);
  });

  test('requirement 18: ignores a pre-vote that arrived along with a heartbeat', () => {
    const bench = withBacklog().tick(2);
    bench.step(preVote);
    heartbeat(bench, 1, 2)
      .tick()
      .core.paused(5 * electionTicks);
    bench.step(preVote);
    expect(answers(bench)).toEqual([]);
    heartbeat(bench, 1, 3).tick(2 * electionTicks);
    expect(answers(bench)).toEqual([]);
  });

  test("doesn't campaign during its grace period, because the leader may be busy", () => {
    const bench = withBacklog().tick(2);
    bench.core.paused(5 * electionTicks);
    expect(bench.tick(3 * electionTicks).core.role).toBe('follower');
  });

  test('campaigns soon if the candidate lacks entries', () => {
    const bench = withBacklog().tick(electionTicks);
    bench.step({ ...preVote, lastLogIndex: 0, lastLogTerm: 0 });
    expect(bench.core.hasSeenShorterLog).toBe(true);
    expect(bench.tick(electionTicks - 1).core.role).toBe('pre-candidate');
    expect(heartbeat(bench, 1, 2).core.hasSeenShorterLog).toBe(false);
  });
});

describe('a follower that is short of CPU time', () => {
  test('requirement 18: answers a pre-vote once its leader was silent for a timeout', () => {
    const bench = follower().tick(2);
    bench.core.paused(electionTicks - 3);
    expect(answers(bench.step(preVote))).toEqual([]);
    bench.core.paused(1);
    expect(answers(bench)).toMatchObject([{ to: 'n3', granted: true }]);
  });

  test('forgets a pre-vote once it has voted, and gives that election its full time', () => {
    const log = restoredLog({ configuration: three, commit: 1 });
    const bench = heartbeat(new Bench('n1', log, { electionTicks: 100 }), 1).tick(2);
    bench.core.paused(90);
    bench.step({ ...preVote, lastLogIndex: 0, lastLogTerm: 0 });
    bench.step({ ...preVote, preVote: false, transfer: true, term: 2 }).pump();
    expect(bench.tick(99).core.role).toBe('follower');
  });

  test("requirement 18: doesn't count a pause that ended with a heartbeat", () => {
    const bench = heartbeat(follower().tick(2), 1, 2).tick();
    bench.core.paused(5 * electionTicks);
    expect(answers(bench.step(preVote))).toEqual([]);
  });
});

describe('a follower in its grace period', () => {
  test('requirement 18: ignores other candidates until that time has really passed', () => {
    const bench = busyFollower().tick(2);
    bench.core.paused(slowEntryTicks);
    bench.core.paused(graceTicks - 3);
    expect(answers(bench.step(preVote))).toEqual([]);
    bench.core.paused(1);
    expect(answers(bench)).toMatchObject([{ to: 'n3', granted: true }]);
  });

  test('answers its own leader, which must have stepped down', () => {
    const bench = busyFollower().step({ ...preVote, from: 'n2' });
    expect(answers(bench)).toMatchObject([{ to: 'n2', granted: true }]);
  });

  test('keeps its leader if a request from before that election arrives late', () => {
    const bench = busyFollower();
    bench.step({ ...preVote, from: 'n2', term: 0 });
    bench.step({ ...preVote, from: 'n2', preVote: false });
    expect(bench.core.recentLeaderContact).toBe(true);
  });
});

test("a voter's part in an election that stalls is over after an election timeout", () => {
  const bench = busyFollower();
  expect(bench.core.isChangingLeader).toBe(false);
  bench.step({ ...preVote, preVote: false, transfer: true, term: 2 });
  expect(bench.tick(electionTicks - 1).core.isChangingLeader).toBe(true);
  expect(bench.tick().core.isChangingLeader).toBe(false);
});
