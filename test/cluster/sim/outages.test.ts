/** Keys expire by the true time after a restart of all nodes. */
import { howMany } from '../../harness/full.js';
import { quickOr } from '../../harness/quick.js';
import { restartsOfAll } from '../../harness/sim/simulators.js';
import { testSeeds } from '../../harness/sim/test-seeds.js';

testSeeds(1, howMany(quickOr(1, 3), 1000), restartsOfAll);
