/** One test per rule on read leases (requirement 40). The simulator has whole runs. */
import { describe, expect, test } from 'vitest';
import { ack, Bench, bytes, configurationOf, leaderBench, restoredLog, three } from './support.js';

const leaseMs = 90;
const five = configurationOf(['n1', 'n2', 'n3', 'n4', 'n5']);

function clock() {
  const time = { ms: 1000 };
  return { time, changes: { leaseMs, nowMs: () => time.ms } };
}

/** A leader whose followers have its whole log. */
function leading(configuration = three) {
  const { time, changes } = clock();
  const bench = leaderBench(configuration, changes);
  const { core } = bench;
  for (const id of configuration.voters.slice(1)) ack(bench, id, core.lastLogIndex);
  const tick = () => {
    for (const id of configuration.voters) core.peerAlive(id);
    bench.tick();
  };
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 10) {
      time.ms += 10;
      tick();
    }
  };
  const ask = (from: string, holder = 7) =>
    bench
      .forget()
      .step({ kind: 'lease-request', from, term: core.term, holder, askedMs: 5 })
      .take('lease-grant');
  /** Proposes an entry that n2 stores, and returns its index. */
  const write = () => {
    core.propose(bytes('x'));
    ack(bench.sync(), 'n2', core.lastLogIndex);
    return core.lastLogIndex;
  };
  return { bench, core, tick, pass, ask, write };
}

describe('a leader', () => {
  test('requirement 40: commits nothing that a holder lacks, and knows for whom it waited', () => {
    const { bench, core, ask, write, pass } = leading();
    expect(ask('n3')).toMatchObject([{ to: 'n3', holder: 7, askedMs: 5, index: core.commitIndex }]);
    const index = write();
    pass(20);
    expect([core.commitIndex, core.leaseHolders]).toEqual([index - 1, ['n3']]);
    ack(bench, 'n3', index);
    expect([core.commitIndex, [...core.leaseWaitsMs]]).toEqual([index, [['n3', 20]]]);
  });

  test('requirement 20: waits by the clock, not by ticks, and then refuses that node', () => {
    const { bench, core, ask, write, pass, tick } = leading();
    ask('n3');
    const index = write();
    for (let ticks = 0; ticks < 50; ticks++) tick();
    pass(leaseMs - 10);
    expect(core.commitIndex).toBe(index - 1);
    pass(10);
    expect(core.commitIndex).toBe(index);
    ack(bench, 'n3', index);
    expect(ask('n3')).toEqual([]);
    pass(10 * leaseMs);
    expect(ask('n3')).toHaveLength(1);
  });

  test('stops waiting when the process that holds the lease gives it back, and no other', () => {
    const { bench, core, ask, write } = leading();
    ask('n3');
    const index = write();
    bench.step({ kind: 'lease-return', from: 'n3', term: core.term, holder: 6 });
    expect(core.commitIndex).toBe(index - 1);
    bench.step({ kind: 'lease-return', from: 'n3', term: core.term, holder: 7 });
    expect(core.commitIndex).toBe(index);
  });

  test('grants none to a node that lags, or while the members change', () => {
    const { core, ask, write, pass } = leading();
    write();
    pass(leaseMs / 3 + 10);
    expect([ask('n3').length, ask('n2').length]).toEqual([0, 1]);
    core.changeConfiguration(configurationOf(['n1', 'n2']));
    expect(ask('n2')).toEqual([]);
  });

  test('among five, grants it after a round that binds the voters', () => {
    const { bench, core, ask } = leading(five);
    expect(ask('n5')).toEqual([]);
    const [{ round, leaseMs: boundMs }] = bench.take('heartbeat-request').slice(-1) as [never];
    expect(boundMs).toBe(leaseMs);
    for (const from of ['n2', 'n3']) {
      expect(bench.take('lease-grant')).toEqual([]);
      bench.step({ kind: 'heartbeat-response', from, term: core.term, round });
    }
    expect(bench.take('lease-grant')).toMatchObject([{ to: 'n5' }]);
  });
});

describe('a follower', () => {
  const heartbeat = { kind: 'heartbeat-request', from: 'n2', term: 1, round: 1 } as const;
  const beat = { ...heartbeat, leaderCommit: 0, committed: 0, answered: 0, majorityAnswered: 0 };
  const vote = (bench: Bench) => {
    const request = { from: 'n3', term: 9, lastLogIndex: 99, lastLogTerm: 9, transfer: true };
    bench.step({ kind: 'vote-request', preVote: false, ...request });
    return bench.sync().take('vote-response')[0]!.leaseMs;
  };
  const started = (term: number) => {
    const { time, changes } = clock();
    const log = restoredLog({ configuration: three });
    const restored = { ...log, hardState: { ...log.hardState, term } };
    return { time, bench: new Bench('n1', restored, changes) };
  };

  test('says in its vote how long leases may last that it has confirmed', () => {
    const { bench, time } = started(1);
    time.ms += 1000;
    bench.step({ ...beat, leaseMs: 50 });
    time.ms += 20;
    expect(vote(bench)).toBe(30);
  });

  test('is bound after a start, unless it has never stored a term', () => {
    expect([vote(started(1).bench), vote(started(0).bench)]).toEqual([leaseMs, undefined]);
    const { bench } = started(0);
    expect(bench.step({ ...beat, leaseMs: 50 }).take('heartbeat-response')).toEqual([]);
  });

  test('uses only a lease of its own process and term', () => {
    const { bench } = started(1);
    const { core } = bench;
    bench.step(beat);
    core.requestLease();
    const [{ holder, askedMs }] = bench.pump().take('lease-request') as [never];
    const grant = { kind: 'lease-grant', from: 'n2', term: 1, index: 9, logMs: 1 } as const;
    bench.step({ ...grant, holder: holder + 1, askedMs });
    expect(core.lease).toBeNull();
    bench.step({ ...grant, holder, askedMs });
    expect(core.lease).toMatchObject({ askedMs, index: 9 });
    bench.step({ ...beat, from: 'n3', term: 2 });
    expect(core.lease).toBeNull();
  });
});
