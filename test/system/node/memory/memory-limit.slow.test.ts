/** Real nodes stay below their memory-limit. The soak does the same with gigabytes. */

import { describe, expect, it } from 'vitest';
import {
  measureLargestValues,
  measureOverwrites,
  measureRefusal,
} from '../../../../bench/memory/limit/memory-limit.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const setup = { limit: byTier({ usual: 320, full: 2048 }), kind: 'strings' } as const;
const timeout = byTier({ usual: 450_000, full: 1_800_000 });

it('while a full cache is overwritten, and a follower is replaced', { timeout }, async () => {
  const { peaks, used, maxmemory, snapshots } = await measureOverwrites(setup);
  expect(Math.max(...peaks)).toBeLessThan(setup.limit);
  expect(used).toBeGreaterThan(0.99 * maxmemory);
  expect(snapshots).toBeGreaterThan(0);
});

it('without maxmemory, and when they start again with all keys', { timeout }, async () => {
  const { refusal, acknowledged, keys, peaks, restartPeaks } = await measureRefusal(setup);
  expect(refusal).toMatch(/^OOM .*memory-limit/);
  expect(keys).toEqual([acknowledged, acknowledged, acknowledged]);
  expect(Math.max(...peaks, ...restartPeaks)).toBeLessThan(setup.limit);
});

describe('with a small reserve', () => {
  const small = { limit: 512, kind: 'medium-strings', set: ['memory-reserve=small'] } as const;

  it('while half of the limit is data, and a follower is replaced', { timeout }, async () => {
    const { peaks, used } = await measureOverwrites(small);
    expect(Math.max(...peaks)).toBeLessThan(small.limit);
    expect(used).toBeGreaterThan(0.99 * 256 * 2 ** 20);
  });

  it('with the largest values, and when they start again after a crash', { timeout }, async () => {
    const { bytes, peaks, restartPeaks } = await measureLargestValues(small);
    expect(bytes).toBeGreaterThan(6.9 * 2 ** 20);
    expect(Math.max(...peaks, ...restartPeaks)).toBeLessThan(small.limit);
  });
});
