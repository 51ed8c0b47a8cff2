/** Faults at chosen times, for orders of events that seeds seldom have. */
import { describe, it } from 'vitest';
import type { Fault, FaultKind } from '../../../harness/sim/faults.js';
import type { Profile } from '../../../harness/sim/profile.js';
import { simulate } from '../../../harness/sim/simulation.js';

function fault(atMs: number, kind: FaultKind, changes: Partial<Fault> = {}): Fault {
  return { number: 0, atMs, kind, node: 0, other: 0, forMs: 0, amount: 0, ...changes };
}

describe('a process', () => {
  it('that receives SIGTERM while it starts stops when the start is complete', async () => {
    for (let atMs = 6; atMs <= 20; atMs++) {
      const faults = [fault(atMs, 'stop', { node: 2 })];
      const change = (profile: Profile) => ({
        ...profile,
        workloads: [],
        diskMs: 10,
        faultsMs: 400,
        faults,
      });
      await simulate(2, { change });
    }
  });
});

describe('a bare promotion', () => {
  const faults = [
    fault(700, 'wipe', { node: 1, forMs: 50 }),
    fault(900, 'operator-remove'),
    fault(1000, 'add', { node: 1, amount: 1 }),
    fault(1040, 'add', { node: 1, amount: 1 }),
    fault(1046, 'crash-leader', { forMs: 100, amount: 1 }),
  ];

  it('waits until the new directory is a member and has a vote', async () => {
    const change = (profile: Profile): Profile => ({
      ...profile,
      voters: 3,
      spares: 0,
      olderNodes: 0,
      calm: false,
      healAll: true,
      evicting: false,
      faults,
      loss: 0,
      delayMaxMs: 19,
      diskMs: 6,
      snapshotBytes: 100_000,
      faultsMs: 1500,
      settings: { 'election-timeout-ms': '100', 'heartbeat-interval-ms': '20' },
      limits: { ...profile.limits, appendBytesMax: 64, inflightAppendsMax: 1 },
    });
    for (let seed = 1; seed <= 12; seed++) await simulate(seed, { change });
  });
});
