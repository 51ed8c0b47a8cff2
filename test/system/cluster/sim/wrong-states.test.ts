import { expect, it } from 'vitest';
import { howMany } from '../../../harness/full.js';
import { wrongState } from '../../../harness/sim/simulators.js';

it('a changed state or file is repaired, beside all other faults', async () => {
  const outcomes = {};
  for (let seed = 1; seed <= howMany(12, 500); seed++)
    Object.assign(outcomes, await wrongState.run(seed));
  expect(outcomes).toMatchObject({ repaired: 1, filesReplaced: 1 });
});
