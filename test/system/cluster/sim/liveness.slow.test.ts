/** The liveness mode of the simulator, in which a minority stays sick for ever. */
import { expect, it } from 'vitest';
import { LeaderTransfers } from '../../../../src/node/members/leader-transfers.js';
import {
  livenessProfileOf,
  simulateLiveness,
} from '../../../harness/sim/liveness/liveness-simulation.js';
import { replace } from '../../../harness/sim/planted/plant.js';
import { lastingFaults } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

testSeeds(1, byTier({ usual: 8, full: 1000 }), lastingFaults(false));

it.each(['hung-disk', 'slow-disk', 'pauses'] as const)(
  'finds a leader with %s that stays',
  async (kind) => {
    const faults = [{ number: 0, kind, shard: 0, atMs: 500, hitsLeader: true, ms: 600 }];
    const run = () => simulateLiveness(1, new Set(), { ...livenessProfileOf(1), faults });
    expect(await run()).toMatchObject({ handOvers: 1 });
    const undo = replace(LeaderTransfers, 'check', () => () => {})();
    await expect(run().finally(undo)).rejects.toMatchObject({ checker: 'liveness' });
  },
);
