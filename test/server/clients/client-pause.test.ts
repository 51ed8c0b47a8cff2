/** A second CLIENT PAUSE neither shortens nor weakens one that is in force. */
import { expect, it } from 'vitest';
import { now, startNode } from '../../harness/scenario/index.js';

it.each([
  [[1000, 'ALL'], [200, 'WRITE'], 1000],
  [[1000, 'ALL'], [2000, 'WRITE'], 2000],
  [[1000, 'WRITE'], [200, 'ALL'], 1000],
  [[1000, 'WRITE'], [2000, 'WRITE'], 0],
])('after %j and %j a read waits for %i ms', async (first, second, waitMs) => {
  const client = await (await startNode()).connect();
  const beganMs = now();
  // A pause of all commands would hold the second one back, unless both are in one transaction.
  await client.pipeline([
    ['MULTI'],
    ['CLIENT', 'PAUSE', ...first],
    ['CLIENT', 'PAUSE', ...second],
    ['EXEC'],
  ]);
  expect(await client.call('GET', 'k')).toBe(null);
  expect(now() - beganMs).toBeCloseTo(waitMs, -1);
});
