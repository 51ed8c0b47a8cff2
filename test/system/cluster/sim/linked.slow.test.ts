/** Runs seeds of linked clusters: one as a system test, many in `npm run soak`. */

import { linkedClusters } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

testSeeds(1, byTier({ usual: 1, full: 80 }), linkedClusters);
