/** Runs enough seeds to meet every kind of fault and every workload. */
import { expect, it } from 'vitest';
import { testSeeds } from '../../../harness/sim/test-seeds.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const count = byTier({ usual: 60, full: 500 });
const totals = testSeeds(501, count);

it('the seeds covered every kind of fault', () => {
  const { undecided, repeated: _, ...met } = totals();
  for (const [what, times] of Object.entries(met)) expect(times, what).toBeGreaterThan(0);
  // The checker sometimes cannot decide on a key when many impatient clients leave results
  // unknown.
  expect(undecided).toBeLessThan(count / 20);
});
