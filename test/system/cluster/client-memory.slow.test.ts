/** The loads of `bench -- memory --only clients` keep a real node within its bound. */

import { expect, it } from 'vitest';
import { boundOf, measure } from '../../../bench/memory/clients/measure.js';
import { rows } from '../../../bench/memory/clients/rows.js';
import { byTier } from '../../harness/tiers/by-tier.js';

it.each([
  ['50x10mb', 1],
  ['60-readers', 0],
  ['50-subscribers', 1],
])('%s with %i I/O processes', async (name, ioProcesses) => {
  const row = rows.find((each) => each.name === name)!;
  const loadMs = byTier({ usual: 2000, full: 20_000 });
  const result = (await measure(row, { layout: 'single', ioProcesses, factor: 1, loadMs }))!;
  expect(result).toMatchObject({ endedBy: null, lost: 0, gets: { errors: 0, closed: 0 } });
  expect(result.gets.answered).toBeGreaterThan(0);
  expect(result.peaks[0]!.sum).toBeLessThan(boundOf(row));
});
