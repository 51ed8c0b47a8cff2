/** TGCACHE GET, which returns values with their log position. */
import type { Redis } from 'ioredis';
import { beforeAll, describe, expect, it } from 'vitest';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';

let node: ScenarioNode;
let redis: Redis;

beforeAll(async () => {
  node = await startNode();
  redis = node.ioredis();
});

describe('TGCACHE GET', () => {
  it('says behind which entry the values were read', async () => {
    await redis.mset('a', '1', 'b', '2');
    const at = node.group.appliedIndex;
    expect(await redis.call('TGCACHE', 'GET', 'a', 'none', 'b')).toEqual([`${at}`, '1', null, '2']);
    await redis.set('a', '3');
    expect(await redis.call('TGCACHE', 'GET', 'a')).toEqual([`${at + 1}`, '3']);
  });

  it('reads in the database of the client, and only what its user may read', async () => {
    await redis.set('mine:a', '0');
    const other = node.ioredis({ db: 1 });
    try {
      expect(await other.call('TGCACHE', 'GET', 'mine:a')).toEqual([expect.any(String), null]);
      await redis.call('ACL', 'SETUSER', 'ann', 'on', '>pw', '~mine:*', '+tgcache|get');
      await redis.auth('ann', 'pw');
      expect(await redis.call('TGCACHE', 'GET', 'mine:a')).toEqual([expect.any(String), '0']);
      await expect(redis.call('TGCACHE', 'GET', 'mine:a', 'b')).rejects.toThrow(/^NOPERM/);
    } finally {
      other.disconnect();
    }
  });
});
