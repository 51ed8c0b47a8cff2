/** No command, script or transaction takes a full node beyond its memory-limit. */
import { expect, it } from 'vitest';
import { runCases } from '../../../harness/costly/full-node.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const cases = byTier({ usual: 80, full: 1000 });

it.each(['normal', 'small'])(
  'a full node with a %s reserve survives costly cases, and starts again',
  { timeout: cases * 10_000 },
  async (reserve) => {
    const set = [`memory-reserve=${reserve}`];
    const { faults, refused, restarts } = await runCases({ firstSeed: 1, cases, set });
    expect(faults).toEqual([]);
    expect(restarts).toBeGreaterThan(0);
    expect(refused).toBeGreaterThan(cases / 10);
    expect(refused).toBeLessThan(cases * 0.7);
  },
);
