/**
 * Estimates how many elements a HyperLogLog has seen, as Redis does: O. Ertl, "New cardinality
 * estimation algorithms for HyperLogLog sketches", arXiv:1702.01284, algorithm 6.
 */
import { registerCount, registerMax } from './hyperloglog.js';

/** 1 / (2 ln 2), as Redis rounds it. */
const alpha = 0.7213475204444817;

export function cardinalityOf(registers: Uint8Array): number {
  // Count how many registers hold each 6-bit value. PFADD only sets values up to `registerMax`.
  const counts = new Array<number>(64).fill(0);
  for (const value of registers) counts[value]!++;
  let sum = registerCount * tau((registerCount - counts[registerMax]!) / registerCount);
  for (let value = registerMax - 1; value >= 1; value--) sum = (sum + counts[value]!) * 0.5;
  sum += registerCount * sigma(counts[0]! / registerCount);
  // This only happens in a crafted value, where no register holds a value that PFADD can set.
  if (sum === 0) return 0;
  return Math.round((alpha * registerCount * registerCount) / sum);
}

/** Ertl's sigma function, which corrects for the fraction of registers that are still 0. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  let [power, weight, sum, before] = [share, 1, share, Number.NaN];
  while (sum !== before) {
    power *= power;
    before = sum;
    sum += power * weight;
    weight += weight;
  }
  return sum;
}

/** Ertl's tau function, which corrects for saturated registers. `share` is the unsaturated part. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  let [root, weight, sum, before] = [share, 1, 1 - share, Number.NaN];
  while (sum !== before) {
    root = Math.sqrt(root);
    before = sum;
    weight *= 0.5;
    sum -= (1 - root) ** 2 * weight;
  }
  return sum / 3;
}
