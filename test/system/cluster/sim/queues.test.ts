/** Runs seeds of workers and their jobs: one as a system test, many in `npm run soak`. */
import { howMany } from '../../../harness/full.js';
import { waitingWorkers } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';

testSeeds(1, howMany(1, 100), waitingWorkers);
