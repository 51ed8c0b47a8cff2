/** The seeded check of sources, with `relay run` and readers that only the deadline protects. */
import { expect, it } from 'vitest';
import { seeds } from '../harness/caching/seeds.js';
import { checkSource } from '../harness/caching/source-check.js';
import { byTier } from '../harness/tiers/by-tier.js';

it.each(byTier({ quick: 3 }, seeds))('seed %i', async (seed) => {
  expect(await checkSource(seed, { hasPlainReaders: true })).toEqual([]);
});
