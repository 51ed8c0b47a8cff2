/** The seeded check of caching. `SEEDS=17` runs one seed, and `SEEDS=1-2000` a range. */
import { expect, it } from 'vitest';
import { checkCaching } from '../../harness/caching/check.js';
import { howMany } from '../../harness/full.js';
import { quickOr } from '../../harness/quick.js';

const range = process.env.SEEDS ?? `1-${howMany(quickOr(3, 30), 2000)}`;
const [first = 1, last = first] = range.split('-').map(Number);

it.each(Array.from({ length: last - first + 1 }, (_, nth) => first + nth))(
  'seed %i',
  async (seed) => {
    expect(await checkCaching(seed)).toEqual([]);
  },
);
