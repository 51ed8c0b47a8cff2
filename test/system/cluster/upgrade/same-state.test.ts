/**
 * The digest of a node is a hash of its memory. While a member runs an older release, each entry
 * must put every byte where that release puts it.
 */

import { expect, it } from 'vitest';
import { howMany } from '../../../harness/full.js';
import { LogMaker } from '../../../statemachine/log-maker.js';
import { apply, digestOf, machineOf } from './released-machine.js';
import { releaseFolder, releases } from './releases.js';

const digestEvery = 50;

const title = 'each entry changes the state as in release %s';
it.for(releases)(title, async ([release, level]) => {
  const folder = releaseFolder(release);
  for (let seed = 1; seed <= howMany(2, 30); seed++) {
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
