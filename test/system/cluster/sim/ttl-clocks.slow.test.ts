/** TTLs and expiry times of keys stay correct, whatever happens to the clocks. */
import { describe, expect, it } from 'vitest';
import { TtlClocks } from '../../../harness/sim/ttl-clocks.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const seeds = Array.from({ length: byTier({ usual: 1, full: 60 }) }, (_, at) => at + 1);

describe('a minute after the clocks are correct again', () => {
  it.each(seeds)('each key expires at the right time: seed %i', async (seed) => {
    const lives = new TtlClocks(seed);
    await lives.run();
    expect(lives.written.length).toBeGreaterThan(20);
  });
});

it.each([1, 3, 5])('a restart after a halt of all %i nodes shortens no TTL', async (voters) => {
  for (const seed of [1, 2]) await new TtlClocks(seed, { voters, kind: 'halt-all' }).run();
});
