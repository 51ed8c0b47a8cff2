/** The seeded check of a client's order. Choose seeds with `SEEDS=17` or `SEEDS=1-200`. */
import { expect, it } from 'vitest';
import { checkOrder, writers } from '../../harness/caching/order-check.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const names = Object.keys(writers) as (keyof typeof writers)[];
const range = process.env.SEEDS ?? `1-${byTier({ usual: 4, full: 300 })}`;
const [first = 1, last = first] = range.split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, nth) => first + nth);
const cases = names.flatMap((name) => seeds.map((seed) => [seed, name] as const));

it.each(cases)('seed %i: the writes of %s stay in order', async (seed, name) => {
  expect(await checkOrder(seed, name)).toEqual([]);
});
