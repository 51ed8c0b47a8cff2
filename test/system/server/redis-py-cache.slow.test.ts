/** The cache of a redis-py that is newer than Debian's. */
import { expect, it, onTestFinished } from 'vitest';
import { redisPyCached } from '../../harness/clients/redis-py-kinds.js';
import { startRealNode } from '../../harness/scenario/real-node.js';

it('redis-py caches values until they change', async () => {
  const node = await startRealNode();
  onTestFinished(() => node.stop());
  const python = redisPyCached({ host: '127.0.0.1', port: node.port });
  const other = node.ioredis();
  await other.set('a', '1');
  expect([await python.get('a'), await python.get('a')]).toEqual(['1', '1']);
  expect(await other.info('commandstats')).toContain('cmdstat_get:calls=1,');
  await other.set('a', '2');
  expect(await python.get('a')).toBe('2');
  python.close();
});
