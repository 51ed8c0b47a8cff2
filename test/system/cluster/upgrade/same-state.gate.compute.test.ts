/**
 * The digest of a node is a hash of its memory. While a member runs an older release, each entry
 * must put every byte where that release puts it.
 */

import { expect, it } from 'vitest';
import { execSpec } from '../../../../src/statemachine/api/commands.js';
import { encodeLevel, encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { neededLevel } from '../../../../src/statemachine/specs/command-spec.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../../statemachine/command-machine.js';
import {
  drawCommands,
  drawLimits,
  transactionOf,
} from '../../../statemachine/commands/exec/random-transactions.js';
import { LogMaker } from '../../../statemachine/log-maker.js';
import { Draw } from '../../../statemachine/write-samples.js';
import { apply, digestOf, machineOf } from './released-machine.js';
import { releaseFolder, releases } from './releases.js';

const digestEvery = 50;

const title = 'each entry changes the state as in release %s';
it.for(releases)(title, async ([release, level]) => {
  const folder = releaseFolder(release);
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

it('under low limits, transactions of level 9 have the results of release 0.8.0', async () => {
  for (let seed = 1; seed <= byTier({ usual: 2, full: 30 }); seed++) {
    const draw = new Draw(seed);
    const ours = new CommandMachine();
    const released = new CommandMachine([], await machineOf(releaseFolder('0.8.0')));
    const replay = (entry: Uint8Array) => [ours.replay(entry), released.replay(entry)];
    replay(encodeLevel(ours.nowMs, 1, 9));
    replay(encodeSettings(ours.nowMs, 2, [['maxmemory-policy', 'allkeys-tlru']]));
    for (let round = 0; round < 500; round++) {
      replay(encodeSettings(ours.nowMs, round, drawLimits(draw)));
      const transaction = transactionOf(drawCommands(draw, ours.nowMs));
      if (neededLevel(execSpec, transaction) > 9) continue;
      const reply = ours.exec(transaction);
      expect(reply === released.replay(ours.entries.at(-1)!), `${seed}: ${round}`).toBe(true);
      if (round % digestEvery === digestEvery - 1)
        expect(digestOf(ours.machine)).toBe(digestOf(released.machine));
    }
  }
});
