/** The time of an idle log (requirement 32). */
import { describe, expect, it } from 'vitest';
import type { Consensus } from '../../../src/node/consensus/consensus.js';
import { Pulse } from '../../../src/node/operations/pulse.js';
import type { StateMachine } from '../../../src/statemachine/state-machine.js';
import { FakeClock } from '../fake-clock.js';
import { leaderGroup } from '../leader-group.js';

function world(dueMs: number) {
  const clock = { now: 1000 };
  const machine = {
    nowMs: 1000,
    keyspace: {
      nowMs: 1000,
      expiry: { nextDeadlineMs: () => (clock.now > dueMs ? 0 : dueMs) },
      workOwed: false,
    },
  };
  const stamps: number[] = [];
  const consensus = {
    isLeader: true,
    isAhead: false,
    pulse: () => {
      stamps.push(clock.now);
      machine.nowMs = clock.now;
      machine.keyspace.nowMs = clock.now;
    },
  };
  const pulse = new Pulse({
    space: { isMajorityFull: false },
    state: { loading: false, machine: machine as unknown as StateMachine },
    consensus: consensus as unknown as Consensus,
    queue: { forming: { hasUnlogged: false } as never },
    now: () => clock.now,
  });
  const pass = (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      clock.now += 100;
      pulse.tick();
    }
  };
  return { stamps, pass };
}

describe('Pulse', () => {
  it('proposes nothing for an idle log without deadlines', () => {
    const { stamps, pass } = world(0);
    pass(100_000);
    expect(stamps).toEqual([]);
  });

  it('tells the time to nodes that joined meanwhile while a deadline lies ahead', () => {
    const { stamps, pass } = world(3_600_000);
    pass(60_000);
    expect(stamps).toHaveLength(6);
  });

  it('goes at once when a deadline has passed', () => {
    const { stamps, pass } = world(5000);
    pass(4100);
    expect(stamps).toEqual([5000]);
  });

  it('tries again after a proposal was refused', () => {
    const clock = new FakeClock();
    let free = false;
    const proposed: Uint8Array[] = [];
    const { queue, state, consensus } = leaderGroup(clock, (data) => {
      if (free) proposed.push(data);
      return free ? { ok: true, index: 1, term: 1 } : { ok: false, reason: 'transferring' };
    });
    Object.defineProperty(state.machine.keyspace, 'workOwed', { value: true });
    const now = () => clock.wallMs();
    const pulse = new Pulse({ space: { isMajorityFull: false }, state, consensus, queue, now });
    for (let tick = 0; tick < 3; tick++) {
      clock.pass(10);
      pulse.tick();
    }
    free = true;
    pulse.tick();
    expect(proposed).toHaveLength(1);
  });
});
