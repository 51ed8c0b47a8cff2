/** Runs the first seeds. test/system/cluster/sim/seeds.test.ts runs others. */
import { expect, it } from 'vitest';
import { workloadNames } from '../../harness/sim/profile.js';
import { testSeeds } from '../../harness/sim/test-seeds.js';
import { simulateTrouble } from '../../harness/sim/troubles.js';
import { byTier } from '../../harness/tiers/by-tier.js';

testSeeds(1, byTier({ usual: 1, full: 500 }));

it('each workload gets something to check', { tags: 'release' }, async () => {
  const report = await simulateTrouble(1, {
    kinds: ['isolate', 'crash-leader'],
    faults: 2,
    profile: {
      voters: 3,
      spares: 0,
      olderNodes: 0,
      clients: 2,
      workloads: workloadNames,
      evicting: false,
      loss: 0,
      delayMaxMs: 3,
      diskMs: 2,
      limits: {},
    },
    settings: { 'follower-writes': 'auto' },
  });
  const counts: Record<string, unknown> = { ...report };
  const names = ['operations', 'jobs', 'invalidations', 'allowed', 'denied', 'fragments'];
  for (const name of [...names, 'filtered', 'documented']) {
    expect(counts[name], name).toBeGreaterThan(10);
  }
});
