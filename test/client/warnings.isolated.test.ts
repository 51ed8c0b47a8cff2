/** Each warning is emitted once per process, so each case loads the library anew. */
import { beforeEach, expect, it, vi } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { startNode } from '../harness/scenario/index.js';
import { connectTo, takeWarnings } from './application.js';

beforeEach(hostApplications);

it.each(['set', 'update'])('a tagged %s without a TTL causes one warning', async (method) => {
  vi.resetModules();
  const { nearCache } = await import('../../src/client/index.js');
  const warnings = takeWarnings();
  await using cache = nearCache(await connectTo(await startNode()), { prefix: 'p:' });
  const write = (key: string, options: object) =>
    method === 'set' ? cache.set(key, 1, options) : cache.update(key, () => 1, options);
  const tags = ['t'];
  await write('untagged', {});
  await write('expiring', { tags, ttl: '1h' });
  await cache.update('expiring', () => 2, { tags });
  await cache.getOrLoad('loaded', () => 1, { tags });
  expect(warnings).toEqual([]);
  for (const key of ['a', 'b']) await write(key, { tags });
  expect(warnings).toEqual([expect.stringContaining('tags but no ttl')]);
});
