/** A cache's write that takes several commands never claims to have had no effect if it had one. */
import { expect, it } from 'vitest';
import { Level } from '../../src/levels.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { startMixed } from '../harness/scenario/situations.js';
import { cacheAt, outcomeOf } from './application.js';
import { refuseWrites } from './connect/refusals.js';

it.each(['set', 'update'])('%s is UNCERTAIN if its value overtakes a refusal', async (method) => {
  hostApplications();
  // In an ordered session, the value would wait for the refused command.
  const { leader: node } = await startMixed(Level.orderedSessions - 1);
  const cache = await cacheAt(node);
  refuseWrites(node, 'del');
  const call = method === 'set' ? cache.set('k', 1) : cache.update('k', () => 1);
  expect([await outcomeOf(call), await node.command('EXISTS', 'p:k')]).toEqual(['UNCERTAIN', 1]);
});
