/** GET /v1/keys/{key} names the permission that a user lacks for a value with members. */

import { beforeAll, describe, expect, it } from 'vitest';
import type { ScenarioNode } from '../../harness/scenario/index.js';
import { waysToNode } from './through-shard.js';

describe.each(waysToNode)('$way', ({ start }) => {
  let node: ScenarioNode;
  const values = {
    hash: ['HSET', 'hash', 'f', 'v'],
    set: ['SADD', 'set', 'm'],
    zset: ['ZADD', 'zset', '1', 'm'],
    list: ['RPUSH', 'list', 'e'],
    stream: ['XADD', 'stream', '1-1', 'f', 'v'],
  };
  const reader = ['on', '>pw', '~*', '+get', '+strlen', '+@hash', '+@set', '+@sortedset', '+@list'];

  beforeAll(async () => {
    node = await start();
    const commands = [
      ...Object.values(values),
      ['SET', 'string', 'text'],
      ['ACL', 'SETUSER', 'ann', ...reader, '+@stream'],
      ['ACL', 'SETUSER', 'bob', ...reader, '+dump'],
      ['ACL', 'SETUSER', 'eve', ...reader, '(+dump ~other)'],
    ];
    for (const words of commands) {
      expect((await node.http('POST', '/', { body: JSON.stringify(words) })).status).toBe(200);
    }
  });

  async function read(user: string, key: string, method = 'GET', more = {}) {
    const authorization = `Basic ${Buffer.from(`${user}:pw`).toString('base64')}`;
    const headers = { authorization, ...more };
    const { status, body } = await node.http(method, `/v1/keys/${key}`, { headers });
    return [status, body.toString()] as const;
  }

  it.each(Object.keys(values))(
    'a %s needs DUMP on its key, and the refusal says so',
    async (type) => {
      const refusal = [403, expect.stringMatching('NOPERM .* permission to run DUMP')];
      expect(await read('ann', type)).toEqual(refusal);
      expect(await read('eve', type)).toEqual(refusal);
      expect(await read('ann', type, 'HEAD')).toEqual([403, '']);
      const [status, body] = await read('bob', type);
      expect([status, JSON.parse(body).type]).toEqual([200, type]);
    },
  );

  it('a client that accepts only bytes gets WRONGTYPE, since DUMP would not help', async () => {
    const answer = await read('ann', 'hash', 'GET', { accept: 'application/octet-stream' });
    expect(answer).toEqual([409, expect.stringMatching('WRONGTYPE')]);
  });

  it('a string and a missing key need no DUMP', async () => {
    expect(await read('ann', 'string')).toEqual([200, 'text']);
    expect((await read('ann', 'none'))[0]).toBe(404);
  });
});
