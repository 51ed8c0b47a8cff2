/**
 * The digest of a node is a hash of its memory. While a member runs the last release, each entry
 * must put every byte where that release puts it.
 */

import { expect, it } from 'vitest';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { LogMaker } from '../../../statemachine/log-maker.js';
import { apply, digestOf, machineOf } from './released-machine.js';
import { lastRelease, releaseFolder } from './releases.js';

const digestEvery = 50;

it('each entry changes the state as in the last release', async () => {
  const { level } = lastRelease;
  const folder = releaseFolder();
  for (let seed = 1; seed <= byTier({ usual: 2, full: 30 }); seed++) {
    const maker = new LogMaker(level, seed, digestEvery);
    maker.make();
    const machine = await machineOf(folder);
    const digests: string[] = [];
    for (const entry of maker.machine.entries) {
      apply(machine, entry);
      if (machine.appliedIndex % digestEvery === 0) digests.push(digestOf(machine));
    }
    const differs = maker.digests.findIndex((digest, at) => digest !== digests[at]);
    expect(differs, `seed ${seed}: the first ${digestEvery} entries with another state`).toBe(-1);
    expect(digests.length).toBe(maker.digests.length);
  }
});
