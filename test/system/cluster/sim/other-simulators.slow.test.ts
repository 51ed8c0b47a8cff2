/** Further seeds of links and job queues, and those of tiny budgets. */
import { describe, expect, it } from 'vitest';
import { linkedProfileOf } from '../../../harness/sim/linked/linked-profile.js';
import { simulateLinks } from '../../../harness/sim/linked/linked-simulation.js';
import { linkedClusters, tinyBudgets, waitingWorkers } from '../../../harness/sim/simulators.js';
import { testSeeds } from '../../../harness/sim/test-seeds.js';

describe('job queues', () => {
  testSeeds(2, 5, waitingWorkers);
});

describe('tiny budgets', () => {
  testSeeds(1, 6, tinyBudgets);
});

describe('linked clusters', () => {
  testSeeds(3, 4, linkedClusters);

  it('a run has the same trace each time', async () => {
    const first = await simulateLinks(2);
    expect(await simulateLinks(2)).toEqual(first);
    const { number } = linkedProfileOf(2).faults[0]!;
    expect((await simulateLinks(2, new Set([number]))).trace).not.toBe(first.trace);
  });
});
