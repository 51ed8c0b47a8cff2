/** Keys and values over HTTP. */

import { randomBytes } from 'node:crypto';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { Caller } from '../../../src/features/http/caller.js';
import { pass, type ScenarioNode, startCluster } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { holdAnswers, untilPending } from './requests.js';
import { waysToNode } from './through-shard.js';

describe.each(waysToNode)('$way', ({ start, isDirect }) => {
  let node: ScenarioNode;
  beforeAll(async () => {
    node = await start();
  });

  const json = (body: Buffer) => JSON.parse(body.toString());

  describe('a value', () => {
    it('is returned with the same bytes, its ETag and its TTL', async () => {
      const body = randomBytes(3000);
      const path = '/v1/keys/%00%ff%2F%20key';
      expect((await node.http('PUT', `${path}?ttl=100`, { body })).status).toBe(204);
      const got = await node.http('GET', path);
      expect(got.status).toBe(200);
      expect(got.body.equals(body)).toBe(true);
      expect(got.headers['content-type']).toBe('application/octet-stream');
      expect(got.headers.etag).toMatch(/^"[0-9a-f]+"$/);
      expect(Number(got.headers['ttl-ms'])).toBeGreaterThan(90_000);
      const head = await node.http('HEAD', path);
      expect([head.status, head.headers['content-length'], head.body.length]).toEqual([
        200,
        '3000',
        0,
      ]);
      const same = await node.http('GET', path, {
        headers: { 'if-none-match': got.headers.etag! },
      });
      expect([same.status, same.body.length]).toEqual([304, 0]);
    });

    it('may be empty, or long', { tags: 'release' }, async () => {
      for (const length of [0, 1, 300_000, 20_000_000]) {
        const body = Buffer.alloc(length, 'abcdefg');
        expect((await node.http('PUT', '/v1/keys/long', { body })).status).toBe(204);
        const got = await node.http('GET', '/v1/keys/long');
        expect([got.status, got.headers['content-length']]).toEqual([200, String(length)]);
        expect(got.body.equals(body)).toBe(true);
        expect(got.headers.etag).toBeDefined();
      }
    });

    it('is changed only if its condition holds', async () => {
      const put = (headers: Record<string, string>, body: string) =>
        node.http('PUT', '/v1/keys/c', { headers, body });
      expect((await put({ 'if-match': '*' }, 'a')).status).toBe(412);
      expect((await put({ 'if-none-match': '*' }, 'a')).status).toBe(204);
      expect((await put({ 'if-none-match': '*' }, 'b')).status).toBe(412);
      const tag = (await node.http('GET', '/v1/keys/c')).headers.etag!;
      expect((await put({ 'if-match': tag }, 'b')).status).toBe(204);
      expect((await put({ 'if-match': tag }, 'c')).status).toBe(412);
      expect((await node.http('GET', '/v1/keys/c')).body.toString()).toBe('b');
      expect(
        (await node.http('DELETE', '/v1/keys/c', { headers: { 'if-match': tag } })).status,
      ).toBe(412);
      expect((await node.http('DELETE', '/v1/keys/c')).status).toBe(204);
      expect((await node.http('DELETE', '/v1/keys/c')).status).toBe(404);
      expect((await node.http('GET', '/v1/keys/c')).status).toBe(404);
    });
  });

  describe('conditions', () => {
    const send = async (method: string, path: string, headers = {}, body = '') =>
      (await node.http(method, `/v1/keys/${path}`, { headers, body })).status;

    it('also apply to a change of the TTL', async () => {
      await send('PUT', 'life', {}, 'a');
      const { etag } = (await node.http('GET', '/v1/keys/life')).headers;
      expect(await send('POST', 'life/expire?ttl=9', { 'if-match': '"fffff"' })).toBe(412);
      expect(await send('POST', 'life/expire?ttl=9', { 'if-match': etag })).toBe(204);
      expect(await send('POST', 'life/expire?ttl=0', { 'if-match': etag })).toBe(412);
      expect(await send('POST', 'life/expire?ttl=0')).toBe(204);
      expect(await send('POST', 'life/expire?ttl=0')).toBe(204);
      expect(await send('POST', 'none/expire?ttl=0')).toBe(404);
    });

    it('may contain several tags', async () => {
      const tagNow = async () => (await node.http('GET', '/v1/keys/several')).headers.etag!;
      await send('PUT', 'several', {}, 'a');
      const first = await tagNow();
      expect(await send('PUT', 'several', { 'if-match': `"a,b", ${first}` }, 'a')).toBe(204);
      expect(await send('PUT', 'several', { 'if-match': `"a", ${first}` }, 'a')).toBe(412);
      const now = await tagNow();
      // Only If-None-Match takes a weak tag for the same.
      expect(await send('PUT', 'several', { 'if-match': `W/${now}` }, 'a')).toBe(412);
      expect(await send('PUT', 'several', { 'if-none-match': `"a", W/${now}` }, 'a')).toBe(412);
      expect(await send('PUT', 'several', { 'if-none-match': `"a", ${first}` }, 'b')).toBe(204);
      const both = { 'if-match': `"a", ${await tagNow()}`, 'if-none-match': '*' };
      expect(await send('PUT', 'several', both, 'a')).toBe(412);
      expect(await send('DELETE', 'several', { 'if-none-match': '*' })).toBe(412);
      expect(await send('DELETE', 'several', { 'if-match': `"a", ${await tagNow()}` })).toBe(204);
      expect(await send('DELETE', 'several', { 'if-none-match': '*' })).toBe(404);
      expect(await send('PUT', 'several', { 'if-none-match': first }, 'a')).toBe(204);
    });

    it.each(byTier({ quick: 1 }, [10, 3_000_000]))(
      'also apply to a GET of %i bytes',
      async (length) => {
        await send('PUT', 'read', {}, 'x'.repeat(length));
        const { etag } = (await node.http('GET', '/v1/keys/read')).headers;
        for (const method of ['GET', 'HEAD']) {
          expect(await send(method, 'read', { 'if-match': `"a", ${etag}` })).toBe(200);
          expect(await send(method, 'read', { 'if-match': '*' })).toBe(200);
          expect(await send(method, 'read', { 'if-match': '"a"' })).toBe(412);
          expect(await send(method, 'read', { 'if-match': `W/${etag}` })).toBe(412);
          expect(await send(method, 'read', { 'if-match': '*', 'if-none-match': etag })).toBe(304);
          expect(await send(method, 'none', { 'if-match': '*' })).toBe(404);
        }
      },
    );

    it('detect a change that happens in between', async () => {
      await send('PUT', 'raced', {}, 'a');
      const put = send('PUT', 'raced', { 'if-none-match': '"a"' }, 'b');
      const { ask } = Caller.prototype;
      const spy = vi.spyOn(Caller.prototype, 'ask').mockImplementation(async function (
        this: Caller,
        ...asked
      ) {
        if (asked[0].text(0, 10) !== 'MULTI') return ask.apply(this, asked);
        spy.mockRestore();
        await send('PUT', 'raced', {}, 'c');
        return ask.apply(this, asked);
      });
      // A node that forwards tries once more, and the new version satisfies the condition too.
      expect(await put).toBe(isDirect ? 503 : 204);
      expect((await node.http('GET', '/v1/keys/raced')).body.toString()).toBe(isDirect ? 'c' : 'b');
    });

    it('that require a key do not hold if it does not exist', async () => {
      expect(await send('PUT', 'absent', { 'if-match': '"0"' }, 'a')).toBe(412);
      expect(await send('GET', 'absent')).toBe(404);
    });

    it.each([10, 3_000_000])(
      'save a client that has the value of %i bytes the transfer',
      async (length) => {
        await send('PUT', 'spared', {}, 'x'.repeat(length));
        const { etag } = (await node.http('GET', '/v1/keys/spared')).headers;
        for (const none of [etag, `W/${etag}`, `"a", ${etag}`, '*']) {
          expect(await send('GET', 'spared', { 'if-none-match': none })).toBe(304);
        }
        expect(await send('GET', 'spared', { 'if-none-match': '"a"' })).toBe(200);
      },
    );
  });

  it('a part of a value cannot be set', async () => {
    await node.http('PUT', '/v1/keys/whole', { body: 'whole' });
    const headers = { 'content-range': 'bytes 0-0/5' };
    for (const path of ['/v1/keys/whole', '/set/whole']) {
      expect((await node.http('PUT', path, { headers, body: 'W' })).status).toBe(400);
    }
    expect((await node.http('GET', '/v1/keys/whole')).body.toString()).toBe('whole');
  });

  it('a TTL is kept only on request', async () => {
    const life = async () => (await node.http('GET', '/v1/keys/kept')).headers['ttl-ms'];
    await node.http('PUT', '/v1/keys/kept?ttl=100', { body: 'a' });
    await node.http('PUT', '/v1/keys/kept?keepttl=true', { body: 'a' });
    expect(await life()).toBeDefined();
    await node.http('PUT', '/v1/keys/kept?keepttl=false', { body: 'a' });
    expect(await life()).toBeUndefined();
  });

  it('keys that cannot be read now do not result in an empty answer', async () => {
    const cluster = await startCluster();
    const node = cluster.leader;
    await node.http('PUT', '/v1/keys/lost?ttl=100', { body: 'a' });
    for (const path of ['/v1/keys/lost', '/v1/keys']) {
      const release = holdAnswers(cluster);
      const asked = node.http('GET', path);
      await untilPending(node);
      for (const client of node.server.clients.values()) client.close();
      expect((await asked).status).toBe(504);
      release();
      await pass(100);
    }
  });

  it('keys are listed in pages, encoded as in paths', async () => {
    for (const key of ['p%20a', 'p%C3%A9', 'p%ff']) {
      await node.http('PUT', `/v1/keys/${key}?px=50000&db=3`, { body: 'x' });
    }
    const page = await node.http('GET', '/v1/keys?match=p*&db=3');
    const { keys, cursor } = json(page.body);
    expect(keys.map(({ key }: { key: string }) => key).sort()).toEqual([
      'p%20a',
      'p%C3%A9',
      'p%FF',
    ]);
    expect(keys[0]).toMatchObject({ type: 'string' });
    expect(cursor).toBeNull();
    expect(json((await node.http('GET', '/v1/keys?match=p*')).body).keys).toEqual([]);
  });

  it.each([
    ['GET', '/v1/keys/%zz', 400],
    ['GET', '/v1/keys?cuont=3', 400],
    ['PUT', '/v1/keys/a?ttl=1&keepttl', 400],
    ['PUT', '/v1/keys/a?ttl=0', 400],
    ['PUT', '/v1/keys/a?keepttl=maybe', 400],
    ['PUT', '/v1/keys/a?ttl=5&ttl=9', 400],
    ['PUT', '/v1/keys/a/b', 404],
    ['DELETE', '/v1/keys/a/b', 404],
    ['DELETE', '/v1/keys', 405],
  ])('%s %s is refused with the cause', async (method, path, status) => {
    const answer = await node.http(method, path);
    expect(answer.status).toBe(status);
    expect(json(answer.body).error).toMatch(/\w{3}/);
  });
});
