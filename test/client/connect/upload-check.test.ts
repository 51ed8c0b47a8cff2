import { expect, it } from 'vitest';
import { shouldRestart } from '../../../src/client/connect/upload-check.js';

it.each([
  ['that stalled before its rate could be measured', 100, 14_000, true],
  ['that has time to finish at its rate', 1000, 1_000_000, true],
  ['that would run out of time at its rate', 1000, 140_000, false],
])('decides whether to restart an upload %s', async (_, activeMs, arrivedBytes, restarts) => {
  const upload = { bytes: 2_000_000, elapsedMs: activeMs + 3000, leftMs: 6000 };
  expect(await shouldRestart(upload, async () => ['partial', 3000, arrivedBytes])).toBe(restarts);
});
