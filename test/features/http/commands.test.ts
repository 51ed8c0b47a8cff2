/** Commands over HTTP, as the SDKs of Upstash send them. */

import { beforeAll, describe, expect, it, vi } from 'vitest';
import { httpLimits } from '../../../src/features/http/limits.js';
import type { ScenarioNode, Sent } from '../../harness/scenario/index.js';
import { waysToNode } from './through-shard.js';

describe.each(waysToNode)('$way', ({ start, isDirect }) => {
  let node: ScenarioNode;
  beforeAll(async () => {
    node = await start();
  });

  async function send(method: string, path: string, body?: unknown, headers: Sent['headers'] = {}) {
    const sent = body === undefined ? {} : { body: JSON.stringify(body) };
    const answer = await node.http(method, path, { ...sent, headers });
    return [answer.status, JSON.parse(answer.body.toString())];
  }

  it('one command, as an array or as a path', async () => {
    expect(await send('POST', '/', ['SET', 'k', 'vé'])).toEqual([200, { result: 'OK' }]);
    expect(await send('GET', '/get/k')).toEqual([200, { result: 'vé' }]);
    expect(await send('GET', '/set/a%2Fb/c%20d?EX=100&NX')).toEqual([200, { result: 'OK' }]);
    expect(await send('GET', '/get/a%2Fb')).toEqual([200, { result: 'c d' }]);
    expect(await send('GET', '/mget/k/%7Bk%7Dnone')).toEqual([200, { result: ['vé', null] }]);
    const raw = await node.http('POST', '/set/raw?PX=50000', { body: Buffer.from([0, 255]) });
    expect(raw.status).toBe(200);
    const base64 = { 'upstash-encoding': 'base64' };
    expect(await send('GET', '/get/raw', undefined, base64)).toEqual([200, { result: 'AP8=' }]);
    expect(await send('POST', '/', ['SET', 'k', 'OK'], base64)).toEqual([200, { result: 'OK' }]);
    // Only a reply that is OK as a whole is plain.
    const texts = await send('POST', '/', ['MGET', 'k', '{k}none'], base64);
    expect(texts).toEqual([200, { result: ['T0s=', null] }]);
  });

  it('several at once, and as a transaction', async () => {
    expect(await send('POST', '/pipeline', [['INCR', 'n'], ['GET'], ['INCR', 'n']])).toEqual([
      200,
      [{ result: 1 }, { error: expect.stringMatching(/^ERR wrong number/) }, { result: 2 }],
    ]);
    expect(
      await send('POST', '/multi-exec', [
        ['INCR', 'n'],
        ['GET', 'n'],
      ]),
    ).toEqual([200, [{ result: 3 }, { result: '3' }]]);
    expect(await send('POST', '/multi-exec', [['INCR', 'n'], ['GET']])).toEqual([
      400,
      { error: expect.stringMatching(/^ERR wrong number/) },
    ]);
    expect(await send('GET', '/get/n')).toEqual([200, { result: '3' }]);
  });

  it('accepts as many arguments as Redis', async () => {
    const keys = Array.from({ length: 200_000 }, () => 'k');
    expect(await send('POST', '/', ['EXISTS', ...keys])).toEqual([200, { result: keys.length }]);
  });

  it('arguments nested too deeply are refused', async () => {
    const body = `["SET","k",${'['.repeat(50_000)}${']'.repeat(50_000)}]`;
    const answer = await node.http('POST', '/', { body });
    expect([answer.status, answer.body.toString()]).toEqual([400, expect.stringMatching(/deeply/)]);
  });

  it('an argument may be nested as deeply as Node.js can convert it, up to our limit', async () => {
    const nested = (depth: number) => `${'[{"a":'.repeat(depth / 2)}1${'}]'.repeat(depth / 2)}`;
    const set = async (text: string) =>
      (await node.http('POST', '/', { body: `["SET","k",${text}]` })).status;
    const major = Number.parseInt(process.versions.node, 10);
    const deepest = nested(major >= 26 ? httpLimits.httpNestingMax : 3000);
    expect(await set(deepest)).toBe(200);
    expect(await set(`[${nested(httpLimits.httpNestingMax)}]`)).toBe(400);
    expect(await send('GET', '/get/k')).toEqual([200, { result: deepest }]);
  });

  it('a sync token that is newer than this node is resolved by another one', async () => {
    const { headers } = await node.http('GET', '/incr/token');
    const token = Number(headers['upstash-sync-token']);
    const catchUp = vi.spyOn(node.group, 'catchUp');
    await send('GET', '/get/token', undefined, { 'upstash-sync-token': String(token) });
    expect(catchUp).toHaveBeenCalledTimes(0);
    await send('GET', '/get/token', undefined, { 'upstash-sync-token': String(token + 1) });
    // With shards a token may belong to any log, and linearizable reads need none.
    expect(catchUp).toHaveBeenCalledTimes(isDirect ? 1 : 0);
  });

  it.each([
    ['/', ['SUBSCRIBE', 'a'], /needs a connection of its own/],
    ['/', ['CLIENT', 'REPLY', 'OFF'], /needs a connection of its own/],
    ['/', 'GET', /array/],
    ['/', ['SET', 'k', 2 ** 60], /exactly/],
    ['/pipeline', [['GET', 'a'], 3], /array/],
  ])('%s with %j is refused', async (path, body, error) => {
    expect(await send('POST', path, body)).toEqual([400, { error: expect.stringMatching(error) }]);
  });
});
