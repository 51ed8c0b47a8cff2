/** Which differences between two servers count as noise. */
import { expect, it } from 'vitest';
import { pairedRatio, ratioText } from '../../../../bench/lib/results/ratio.js';
import { generator } from '../../../raft/support.js';

/** Returns how many of 1,000 runs find a difference, if single turns vary by 10 %. */
function foundOf(factor: number): number {
  const random = generator(1);
  const turns = (rate: number) =>
    Array.from({ length: 7 }, (_, round) => rate * (1 + round) * (900 + random(200)));
  const runs = Array.from({ length: 1000 }, () => pairedRatio(turns(factor), turns(1)));
  return runs.filter(({ isNoise }) => !isNoise).length;
}

it('equal servers are equal, and others differ, although the machine drifts', () => {
  expect(foundOf(1)).toBeLessThan(10);
  expect(foundOf(0.75)).toBeGreaterThan(980);
});

it('prints the spread, and trusts no single round', () => {
  expect(ratioText(pairedRatio([19, 20, 21], [10, 10, 10]))).toBe('2.00 (1.90 to 2.10)');
  expect(ratioText(pairedRatio([2], [1]))).toMatch(/within the noise$/);
});
