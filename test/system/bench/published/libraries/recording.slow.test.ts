/** The entries of real libraries have the same results as in the last release. */
import { expect, it } from 'vitest';
import { record } from '../../../../../bench/published/libraries/recording.js';
import { workloads } from '../../../../../bench/published/libraries/workloads.js';
import { byTier } from '../../../../harness/tiers/by-tier.js';
import { releaseFolder } from '../../../cluster/upgrade/releases.js';
import { twinMachines } from '../../../cluster/upgrade/twin-machines.js';

it.for(workloads)('replaying $name gives the same replies and state', async (workload) => {
  // BullMQ starts to remove completed jobs after the first thousand.
  const units = byTier({ usual: 1500, full: 15_000 });
  const released = releaseFolder();
  const { entries } = await record(workload, units, `${released}/dist`);
  const twins = await twinMachines();
  let replyBytes = 0;
  for (const [at, entry] of entries.entries()) {
    replyBytes += twins.apply(entry, `entry ${at + 1}`).length;
    if (at % 100 === 0) twins.compareStates(`entry ${at + 1}`);
  }
  twins.compareStates('the last entry');
  expect(replyBytes).toBeGreaterThan(4 * units);
});
