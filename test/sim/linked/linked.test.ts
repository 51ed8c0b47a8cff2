/** Runs seeds of linked clusters: one in `npm test`, many in `npm run soak`. */
import { howMany } from '../../full.js';
import { linkedClusters } from '../simulators.js';
import { testSeeds } from '../test-seeds.js';

testSeeds(1, howMany(1, 80), linkedClusters);
