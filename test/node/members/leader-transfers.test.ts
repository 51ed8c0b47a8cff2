/**
 * SIGTERM on a leader (requirement 59): it transfers leadership to a reachable voter or does not
 * wait.
 */
import { describe, expect, it } from 'vitest';
import type { NodeHealth } from '../../../src/group/node-reports.js';
import type { RaftDriver } from '../../../src/node/consensus/raft-driver.js';
import { type Holdable, Holds } from '../../../src/node/members/hold.js';
import { LeaderTransfers } from '../../../src/node/members/leader-transfers.js';
import { ack, type Bench, heartbeat, leaderBench } from '../../raft/support.js';
import { FakeClock } from '../fake-clock.js';

function leader(): Bench {
  const bench = leaderBench();
  bench.tick(2);
  const { round } = bench.take('heartbeat-request').at(-1)!;
  for (const from of ['n2', 'n3']) {
    bench.step({ kind: 'heartbeat-response', from, term: bench.core.term, round });
  }
  return bench.forget();
}

const healthy = { ailment: null, isStuck: false, isResting: false } as NodeHealth;
const idle: Holdable = { hold: () => {}, release: () => {}, isIdle: true };

async function run(
  bench: Bench,
  reachable: readonly string[],
  turns: (clock: FakeClock) => void,
  operations: Holdable = idle,
) {
  const clock = new FakeClock();
  const act = (action: (core: typeof bench.core) => void) => {
    action(bench.core);
    bench.pump();
  };
  const driver = { core: bench.core, stopped: false, act } as unknown as RaftDriver;
  let done = false;
  const ended = new LeaderTransfers({
    health: { of: () => healthy, ailment: null, hasBacklog: false, rest: () => {} },
    group: { status: { isStalled: false, conditions: [] } },
    driver: () => driver,
    operations,
    clock,
    isConnected: (_, id) => reachable.includes(id),
    isInLeaderZone: () => false,
    logger: { info: () => {}, warn: () => {} },
  })
    .handOver(1500)
    .then(() => {
      done = true;
    });
  for (let turn = 0; turn < 400 && !done; turn++) {
    turns(clock);
    clock.pass(10);
    clock.turn();
    await Promise.resolve();
    await Promise.resolve();
  }
  await ended;
  return clock.monotonicMs() - new FakeClock().monotonicMs();
}

describe('handOver', () => {
  it('requirement 59: asks a connected voter although another has more of the log', async () => {
    const bench = leader();
    bench.core.propose(Uint8Array.of(1));
    ack(bench.sync(), 'n2', bench.core.lastLogIndex);
    await run(bench, ['n3'], () => {
      if (bench.core.transferTarget === 'n3') ack(bench, 'n3', bench.core.lastLogIndex);
      if (bench.take('timeout-now').some((m) => m.to === 'n3')) heartbeat(bench, 9, 1, 0, 'n3');
    });
    expect(bench.core.role).toBe('follower');
  });

  it('lets operations wait, and asks nobody before all are answered', async () => {
    const bench = leader();
    let unanswered = 5;
    let released = 0;
    const operations = new Holds({
      clock: new FakeClock(),
      isIdle: () => unanswered === 0,
      onRelease: () => released++,
    });
    await run(
      bench,
      ['n2'],
      () => {
        if (bench.core.role === 'leader') expect(operations.isActive).toBe(true);
        if (unanswered > 0) {
          expect(bench.core.transferTarget).toBe(null);
          unanswered--;
        }
        if (bench.core.transferTarget === 'n2') ack(bench, 'n2', bench.core.lastLogIndex);
        if (bench.take('timeout-now').length > 0) heartbeat(bench, 9, 1, 0, 'n2');
      },
      operations,
    );
    expect(bench.core.leader).toBe('n2');
    expect([operations.isActive, released]).toEqual([false, 1]);
  });

  it('hands over all the same when a majority is too slow to answer', async () => {
    const bench = leader();
    const operations = new Holds({
      clock: new FakeClock(),
      isIdle: () => false,
      onRelease: () => {},
    });
    await run(
      bench,
      ['n2'],
      () => {
        if (bench.core.transferTarget === 'n2') ack(bench, 'n2', bench.core.lastLogIndex);
        if (bench.take('timeout-now').length > 0) heartbeat(bench, 9, 1, 0, 'n2');
      },
      operations,
    );
    expect(bench.core.role).toBe('follower');
  });

  it('does not wait when nobody can take over', async () => {
    const bench = leader();
    expect(await run(bench, [], () => {})).toBeLessThan(100);
    expect(bench.core.transferTarget).toBe(null);
  });

  it('requirement 59: does not wait for an heir whose connection breaks', async () => {
    const bench = leader();
    const reachable = ['n2'];
    const waited = await run(bench, reachable, () => {
      if (bench.core.transferTarget === 'n2') reachable.pop();
    });
    expect(waited).toBeLessThan(100);
  });
});

describe('a slow leader whose majority depends on it', () => {
  /** Returns the target of the transfer that has started after `ms`, while n3 is down. */
  function targetAfter(ms: number, inLeaderZone: string | null): string | null {
    const { core } = leader();
    const clock = new FakeClock();
    const act = (action: () => void) => action();
    const driver = { core, stopped: false, act, hasAppliedCurrentTerm: true };
    const transfers = new LeaderTransfers({
      health: { of: () => healthy, ailment: 'slow-disk', hasBacklog: false, rest: () => {} },
      // A stalled node doesn't wait for its operations, so the transfer starts immediately.
      group: { status: { isStalled: true, conditions: [] } },
      driver: () => driver as unknown as RaftDriver,
      operations: idle,
      clock,
      isConnected: (_, id) => id === 'n2',
      isInLeaderZone: (id) => id === inLeaderZone,
      logger: { info: () => {}, warn: () => {} },
    });
    transfers.check();
    clock.pass(ms);
    transfers.check();
    return core.transferTarget;
  }

  it('stays if no node is in leader-zone', () => {
    expect(targetAfter(60_000, null)).toBe(null);
  });

  it('hands over to leader-zone after the usual wait', () => {
    expect(targetAfter(5000, 'n2')).toBe(null);
    expect(targetAfter(10_000, 'n2')).toBe('n2');
  });
});
