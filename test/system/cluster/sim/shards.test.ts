/** Runs seeds of shards: some as a system test, many in `npm run soak`. */
import { expect, it } from 'vitest';
import { howMany } from '../../../harness/full.js';
import { movingShards } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';

const covered = testSeeds(1, howMany(8, 200), movingShards);

it('the seeds have moved slots, with faults during hand-overs', () => {
  const names = ['takenSteps', 'abandonedSteps', 'faultsInHandOvers', 'repeatedNumbers', 'jobs'];
  names.push('evictingSteps', 'cachedValues', 'restoredShards', 'repairedSlots');
  for (const name of names) expect(covered()[name], name).toBeGreaterThan(0);
});
