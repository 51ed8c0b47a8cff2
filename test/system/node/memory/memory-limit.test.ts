/** Real nodes stay below their memory-limit. The soak does the same with gigabytes. */

import { expect, it } from 'vitest';
import { measureOverwrites, measureRefusal } from '../../../../bench/memory/limit/memory-limit.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const setup = { limit: byTier({ usual: 320, full: 2048 }), kind: 'strings' } as const;
const timeout = byTier({ usual: 180_000, full: 1_800_000 });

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
