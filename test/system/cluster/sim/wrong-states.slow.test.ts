import { expect, it } from 'vitest';
import { wrongState } from '../../../harness/sim/simulators.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

it('a changed state or file is repaired, beside all other faults', async () => {
  const outcomes = {};
  for (let seed = 1; seed <= byTier({ usual: 12, full: 500 }); seed++)
    Object.assign(outcomes, await wrongState.run(seed));
  expect(outcomes).toMatchObject({ repaired: 1, filesReplaced: 1 });
});
