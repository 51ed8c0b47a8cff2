/** A spare replaces a member that stays away, while all checks of the simulator run. */
import { expect, it } from 'vitest';
import type { Profile } from '../../../harness/sim/profile.js';
import { simulate } from '../../../harness/sim/simulation.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const seeds = Array.from({ length: byTier({ usual: 1, full: 100 }) }, (_, at) => at + 1);

/** One of the three voters is down for longer than `replace-after`. */
function withLostMember(profile: Profile): Profile {
  const { seed, settings } = profile;
  const lost = {
    number: 0,
    atMs: 500,
    kind: 'crash',
    node: seed % 3,
    other: 0,
    amount: 0,
  } as const;
  return {
    ...profile,
    voters: 3,
    spares: 1,
    joinAsSpares: true,
    olderNodes: 0,
    healAll: true,
    calm: false,
    wildWalls: false,
    loss: 0,
    delayMaxMs: 5,
    faultsMs: 4000,
    faults: [{ ...lost, forMs: 3500 }],
    // With the smallest limits a spare may never catch up.
    snapshotBytes: 100_000,
    limits: {},
    settings: { ...settings, 'replace-after': '1' },
  };
}

it.each(seeds)('and the member returns as a spare: seed %i', async (seed) => {
  const lost = `n${(seed % 3) + 1}`;
  const { voters } = await simulate(seed, { change: withLostMember });
  expect(voters).toBe(['n1', 'n2', 'n3', 'n4'].filter((id) => id !== lost).join());
});
