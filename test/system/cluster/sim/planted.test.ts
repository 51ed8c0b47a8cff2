/**
 * Tests of the tests (requirement 66): the simulator finds each planted bug. Which seed finds it
 * changes with the program, so the test tries one after the other.
 */
import { it } from 'vitest';
import { aims } from '../../../harness/sim/planted/aims.js';
import { aimAt, bugNames, findWith } from '../../../harness/sim/planted/bugs.js';

/** A bug that one of four seeds finds is missed by this many in one of thirty million cases. */
const seedsMax = 60;
/** The runs that have passed without a bug, by aim and seed. */
const passed = new Set<string>();

it.each(bugNames)('finds the planted bug: %s', async (name) => {
  const aim = aimAt[name];
  for (let seed = 1; seed <= seedsMax; seed++) {
    if ((await findWith(name, seed)) === null) continue;
    // The bug must be the reason for the failure.
    if (!passed.has(`${aim} ${seed}`)) await aims[aim](seed);
    passed.add(`${aim} ${seed}`);
    return;
  }
  throw new Error(`none of ${seedsMax} seeds of "${aim}" finds it: see test/harness/sim/README.md`);
});
