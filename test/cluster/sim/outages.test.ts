/** Keys expire by the true time after a restart of all nodes. */

import { restartsOfAll } from '../../harness/sim/simulators.js';
import { testSeeds } from '../../harness/sim/test-seeds.js';
import { byTier } from '../../harness/tiers/by-tier.js';

testSeeds(1, byTier({ quick: 1, usual: 3, full: 1000 }), restartsOfAll);
