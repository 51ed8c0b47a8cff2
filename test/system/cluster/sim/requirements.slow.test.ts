/**
 * The requirements that the simulator verifies, each with runs that have only the relevant kind of
 * faults. invariants.ts and simulation.ts define what must hold in each run: safety after every
 * step, progress after the faults, equal states, and linearizable histories.
 */
import { describe, expect, it } from 'vitest';
import { noTotals, type Totals, withReport } from '../../../harness/sim/covered.js';
import { busy, simulateTrouble, type Trouble } from '../../../harness/sim/troubles.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const seedsEach = byTier({ usual: 1, full: 4 });

/** Runs seeds with only this kind of fault and sums up what they covered. */
async function meet(trouble: Trouble): Promise<Totals> {
  let totals = noTotals();
  for (let seed = 1; seed <= seedsEach; seed++) {
    try {
      totals = withReport(totals, await simulateTrouble(seed, trouble));
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
  expect(totals.operations).toBeGreaterThan(seedsEach * 100);
  return totals;
}

const settings = {
  'election-timeout-ms': '100',
  'heartbeat-interval-ms': '20',
  'max-staleness-ms': '500',
};

describe('storage', () => {
  it('requirements 1, 2: one node or all nodes lose power at any time', async () => {
    const kinds = ['crash', 'crash-all', 'crash-leader'] as const;
    const met = await meet({ kinds, amounts: [1] });
    expect(met.crashes).toBeGreaterThan(seedsEach * 12);
  });

  it('requirements 3, 42: nodes lose power at each step of writes and snapshots', async () => {
    const amounts = Array.from({ length: 13 }, (_, step) => step);
    const kinds = ['crash-point', 'crash-point', 'isolate-leader'] as const;
    const profile = { snapshotBytes: 300, clients: busy.clients };
    const met = await meet({ kinds, faults: 39, amounts, profile });
    expect(met.crashes).toBeGreaterThan(seedsEach * 20);
    expect(met.snapshots).toBeGreaterThan(seedsEach * 5);
  });

  it('requirement 4: the n-th write or fsync fails, or all of them for some time', async () => {
    const kinds = ['disk-error', 'sync-error', 'disk-full'] as const;
    const met = await meet({ kinds, faults: 18, amounts: [0, 1, 2, 3, 4, 5, 6] });
    expect(met.diskFaults).toBe(seedsEach * 18);
  });

  it('requirement 8: directories are lost, also one that is needed for a majority', async () => {
    const met = await meet({ kinds: ['betray', 'wipe'], profile: { voters: 3, spares: 0 } });
    expect(met.wipes).toBeGreaterThan(seedsEach);
  });

  it('requirement 9: disks take five election timeouts for a write', async () => {
    const met = await meet({ kinds: ['slow-disk'], amounts: [999] });
    expect(met.diskFaults).toBe(seedsEach * 12);
  });
});

describe('elections and replication', () => {
  it('requirements 16, 17: the network is cut one way, in halves or to a bridge', async () => {
    const kinds = ['cut', 'halves', 'bridge', 'isolate-leader'] as const;
    const met = await meet({ kinds, profile: { voters: 5 } });
    expect(met.partitions).toBe(seedsEach * 12);
  });

  it('requirements 21, 24: messages are lost, duplicated, delayed and reordered', async () => {
    const weather = { loss: 50, duplicate: 200, delayMaxMs: 40 };
    const met = await meet({ kinds: ['clog', 'loss', 'disconnect'], profile: weather });
    expect(met.linkFaults).toBe(seedsEach * 12);
  });

  it('requirements 28, 29: leaders lose entries that they appended', async () => {
    const kinds = ['isolate-leader', 'freeze-leader', 'crash-leader'] as const;
    const profile = { ...busy, pipelineMax: 5, patienceMs: 2500 };
    const met = await meet({ kinds, profile });
    expect(met.elections).toBeGreaterThan(seedsEach * 4);
  });

  it.each(['linearizable', 'lease'])(
    'requirements 20, 38, 40: leaders wake up late, clocks run apart: %s',
    async (consistency) => {
      const profile = { ...busy, settings: { ...settings, 'read-consistency': consistency } };
      const met = await meet({ kinds: ['freeze-leader'], faults: 6, profile });
      expect(met.pauses).toBeGreaterThan(seedsEach * 3);
    },
  );

  it('requirements 39, 40: new leaders have to apply many entries before they serve', async () => {
    const profile = {
      ...busy,
      settings: { ...settings, 'read-consistency': 'lease' },
      limits: { applyCommandsPerIterationMax: 1, committedBytesMax: 64 },
    };
    const met = await meet({ kinds: ['crash-leader', 'transfer'], faults: 16, profile });
    expect(met.elections).toBeGreaterThan(seedsEach * 8);
  });

  it('requirements 32, 33, 60: wall clocks differ by hours and jump', async () => {
    const kinds = ['wall-jump', 'wall-jump', 'crash-leader', 'transfer'] as const;
    const met = await meet({ kinds, faults: 16, profile: { wildWalls: true } });
    expect(met.wallJumps).toBeGreaterThan(seedsEach * 3);
  });
});

describe('snapshots and members', () => {
  it('requirements 45, 47: snapshots are sent while nodes crash and leaders change', async () => {
    const kinds = ['isolate', 'crash', 'isolate-leader', 'clog', 'crash-point'] as const;
    const met = await meet({ kinds, faults: 20, profile: { snapshotBytes: 300 } });
    expect(met.snapshots).toBeGreaterThan(seedsEach * 5);
  });

  it('requirements 50, 51: members change while leaders are replaced', async () => {
    const changes = ['remove', 'add', 'replace', 'operator-remove', 'operator-add'] as const;
    const kinds = [...changes, 'isolate-leader', 'crash-leader'] as const;
    const met = await meet({ kinds, faults: 20, profile: { spares: 1 } });
    expect(met.changes).toBeGreaterThan(seedsEach);
  });
});

describe('progress', () => {
  const kinds = ['crash', 'cut', 'pause', 'slow-disk', 'halves'] as const;
  const expectEachKind = (met: Totals) => {
    for (const kind of ['crashes', 'partitions', 'pauses', 'diskFaults']) {
      expect(met[kind], kind).toBeGreaterThan(0);
    }
  };

  it('requirement 57: all nodes reach the same state after all faults are healed', async () => {
    expectEachKind(await meet({ kinds, profile: { healAll: true } }));
  });

  it('requirement 64: a majority continues while the other nodes stay broken', async () => {
    expectEachKind(await meet({ kinds, profile: { healAll: false, voters: 5 } }));
  });
});
