/** A cache's write that takes several commands never claims to have had no effect if it had one. */
import { expect, it } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { startNode } from '../harness/scenario/index.js';
import { cacheAt, outcomeOf } from './application.js';
import { refuseWrites } from './connect/refusals.js';

it.each(['set', 'update'])('%s is UNCERTAIN if its value overtakes a refusal', async (method) => {
  hostApplications();
  const node = await startNode();
  const cache = await cacheAt(node);
  refuseWrites(node, 'del');
  const call = method === 'set' ? cache.set('k', 1) : cache.update('k', () => 1);
  expect([await outcomeOf(call), await node.command('EXISTS', 'p:k')]).toEqual(['UNCERTAIN', 1]);
});
