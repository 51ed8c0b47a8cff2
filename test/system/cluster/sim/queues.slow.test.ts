/** Runs seeds of workers and their jobs: one as a system test, many in `npm run soak`. */

import { waitingWorkers } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

testSeeds(1, byTier({ usual: 1, full: 100 }), waitingWorkers);
