/** Runs seeds of shards: some as a system test, many in `npm run soak`. */
import { describe, expect, it } from 'vitest';
import { movingShards, sharingShards } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const covered = testSeeds(1, byTier({ usual: 8, full: 200 }), movingShards);

it('the seeds have moved slots, with faults during hand-overs', () => {
  const names = ['takenSteps', 'abandonedSteps', 'faultsInHandOvers', 'repeatedNumbers', 'jobs'];
  names.push('evictingSteps', 'cachedValues', 'restoredShards', 'repairedSlots');
  for (const name of names) expect(covered()[name], name).toBeGreaterThan(0);
});

describe('with shared users', () => {
  const shared = testSeeds(1, byTier({ usual: 2, full: 200 }), sharingShards);

  it('the seeds have revoked logins, while shards were removed and restored', () => {
    for (const name of ['revokedLogins', 'takenSteps', 'removedShards', 'restoredShards']) {
      expect(shared()[name], name).toBeGreaterThan(0);
    }
  });
});
