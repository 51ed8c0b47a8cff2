/** Keys expire by the true time after a restart of all nodes. */
import { howMany } from '../full.js';
import { restartsOfAll } from './simulators.js';
import { testSeeds } from './test-seeds.js';

testSeeds(1, howMany(3, 1000), restartsOfAll);
