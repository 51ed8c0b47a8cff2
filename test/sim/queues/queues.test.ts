/** Runs seeds of workers and their jobs: one in `npm test`, many in `npm run soak`. */
import { howMany } from '../../full.js';
import { waitingWorkers } from '../simulators.js';
import { testSeeds } from '../test-seeds.js';

testSeeds(1, howMany(1, 100), waitingWorkers);
