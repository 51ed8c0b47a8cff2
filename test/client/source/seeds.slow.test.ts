/** The seeded check of caches with a source. */
import { expect, it } from 'vitest';
import { seeds } from '../../harness/caching/seeds.js';
import { checkSource } from '../../harness/caching/source-check.js';

it.each(seeds)('seed %i', async (seed) => {
  expect(await checkSource(seed)).toEqual([]);
});
