/** The seeded check of caching. */
import { expect, it } from 'vitest';
import { checkCaching } from '../../harness/caching/check.js';
import { seeds } from '../../harness/caching/seeds.js';

it.each(seeds)('seed %i', async (seed) => {
  expect(await checkCaching(seed)).toEqual([]);
});
