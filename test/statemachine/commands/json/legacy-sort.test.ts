import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { sortAsNode24 } from '../../../../src/statemachine/commands/json/legacy-sort.js';

/** Sorts every array of three different values with up to seven items, and hashes the calls. */
function hashComparisons(sort: typeof sortAsNode24<[number, number]>) {
  const hash = createHash('sha1');
  for (let length = 0; length <= 7; length++) {
    for (let digits = 0; digits < 3 ** length; digits++) {
      const items = Array.from({ length }, (_, at): [number, number] => [
        Math.floor(digits / 3 ** at) % 3,
        at,
      ]);
      const sorted = sort(items, (one, other) => {
        hash.update(`${one[1]}${other[1]}`);
        return one[0] - other[0];
      });
      hash.update(sorted.join(' '));
    }
  }
  return hash.digest('hex');
}

it('makes the same comparisons as the sort of Node.js 24 for short arrays', () => {
  // This is the hash for `(items, compare) => items.sort(compare)` on Node.js 20 and 24.
  expect(hashComparisons(sortAsNode24)).toBe('41c9114675d81a545a09a477868ed6254bb5d24e');
});
