/**
 * Tests of the tests (requirement 66): the simulator finds each planted bug. Which seed finds it
 * changes with the program, so the test tries one after the other.
 */
import { it } from 'vitest';
import { aims } from '../../../harness/sim/planted/aims.js';
import { aimAt, type BugName, bugNames, findWith } from '../../../harness/sim/planted/bugs.js';

/** A bug that one of four seeds finds is missed by this many in one of thirty million cases. */
const seedsMax = 60;
/** The runs that have passed without a bug, by aim and seed. */
const passed = new Set<string>();

/** The gate plants one bug each in durability, commitment, reads, replication and elections. */
const gateBugs: readonly BugName[] = [
  'ack before fsync',
  'old-term commit by count',
  'read without a round',
  'truncate on any append',
  'last term ignored',
];
const otherBugs = bugNames.filter((name) => !gateBugs.includes(name));

it.each(gateBugs)('finds the planted bug: %s', expectFound);
it.each(otherBugs)('finds the planted bug: %s', { tags: 'release' }, expectFound);

async function expectFound(name: BugName): Promise<void> {
  const aim = aimAt[name];
  for (let seed = 1; seed <= seedsMax; seed++) {
    if ((await findWith(name, seed)) === null) continue;
    // The bug must be the reason for the failure.
    if (!passed.has(`${aim} ${seed}`)) await aims[aim](seed);
    passed.add(`${aim} ${seed}`);
    return;
  }
  throw new Error(`none of ${seedsMax} seeds of "${aim}" finds it: see test/harness/sim/README.md`);
}
