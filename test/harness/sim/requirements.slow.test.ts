/** The requirements for the simulator itself. test/system/cluster/sim has the others. */
import { describe, expect, it } from 'vitest';
import { byTier } from '../tiers/by-tier.js';
import { bugs } from './planted/bugs.js';
import { type Profile, profileOf, workloadNames } from './profile.js';
import { simulate } from './simulation.js';
import { judge } from './verdict.js';

describe('the simulator', () => {
  it('requirement 62: the same seed has the same trace', async () => {
    const change = (profile: Profile) => ({
      ...profile,
      workloads: workloadNames,
      olderNodes: 0,
      faultsMs: 1200,
      voters: 3,
      clients: 2,
      limits: {},
    });
    const first = await simulate(17, { change });
    expect(await simulate(17, { change })).toEqual(first);
    expect((await simulate(18, { change })).trace).not.toBe(first.trace);
  });

  it('requirement 65: seeds make rare paths common', () => {
    const profiles = Array.from({ length: 60 }, (_, at) => profileOf(at + 1));
    const share = (holds: (profile: Profile) => boolean) => profiles.filter(holds).length;
    expect(share(({ snapshotBytes }) => snapshotBytes <= 1000)).toBeGreaterThan(15);
    expect(share(({ limits }) => limits.batchCommandsMax === 1)).toBeGreaterThan(5);
    expect(share(({ limits }) => limits.appendBytesMax === 64)).toBeGreaterThan(5);
    expect(share(({ limits }) => limits.logTailBytes === 0)).toBeGreaterThan(5);
    expect(share(({ voters, spares }) => voters === 3 && spares === 0)).toBeGreaterThan(5);
    expect(share(({ settings: { 'election-timeout-ms': ms } }) => ms === '100')).toBe(60);
  });
});

describe('tests of the tests', () => {
  /** Sessions are not used here. A snapshot must also hold the shared settings. */
  const asked = [
    'vote not synced',
    'ack before fsync',
    'old-term commit by count',
    'read without a round',
    'round id reused',
    'truncate on any append',
    'last term ignored',
    'two changes at once',
    'snapshot without configuration',
    'TTL by local clock',
    'waiter by index only',
    'settings left out of the snapshot',
  ];

  it('requirement 66: each bug of the list is planted', () => {
    for (const name of asked) expect(Object.keys(bugs)).toContain(name);
  });

  it.each(byTier({ quick: 1 }, ['vote not synced', 'ack before fsync'] as const))(
    'requirements 63, 66, 67: %s: is found, and reported in one line that repeats it',
    async (name) => {
      const remove = bugs[name]();
      try {
        const verdict = await judge(1);
        if (verdict.ok) throw new Error('the seed saw nothing');
        expect(verdict.failure.command).toMatch(
          /^node dist\/test\/harness\/sim\/run.js --seed 1\b.*$/,
        );
      } finally {
        remove();
      }
      expect((await judge(1)).ok).toBe(true);
    },
  );
});
