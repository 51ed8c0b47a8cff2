/** Keys and values as lines of JSON, and back: no byte is lost, and only what may be read told. */

import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { beforeAll, expect, it } from 'vitest';
import { encodePart } from '../../../../src/features/http/percent.js';
import { limits } from '../../../../src/limits.js';
import { responseTo } from '../../../features/http/requests.js';
import { type ScenarioNode, startNode } from '../../../harness/scenario/index.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

interface Line {
  readonly key: string;
  readonly type: string;
  readonly ttlMs: number | null;
  readonly value?: string;
  readonly base64?: string;
}

async function lines(path: string, headers = {}): Promise<readonly Line[]> {
  const { status, body } = await node.http('GET', path, { headers });
  expect(status).toBe(200);
  const text = body.toString();
  return text === ''
    ? []
    : text
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line) as Line);
}

it('contains every byte of keys and values, and their TTLs', async () => {
  const values = [
    Buffer.from('text "quoted"\n\u0000 \ufeff \u{1f600} \ufffd'),
    Buffer.from([0xff, 0, 0x80]),
    Buffer.alloc(0),
    randomBytes(3_000_001),
    Buffer.alloc(100_000, 'long text '),
  ];
  for (const [at, body] of values.entries()) {
    const life = at === 0 ? '?ttl=100' : '';
    const { status } = await node.http('PUT', `/v1/keys/%ff%0a${at}${life}`, { body });
    expect(status).toBe(204);
  }
  const all = await lines('/v1/export?match=%ff*');
  expect(all.map(({ key }) => key)).toEqual(values.map((_, at) => `%FF%0A${at}`));
  for (const [at, { value, base64, type, ttlMs }] of all.entries()) {
    const given = value === undefined ? Buffer.from(base64!, 'base64') : Buffer.from(value);
    expect([type, given.equals(values[at]!)]).toEqual(['string', true]);
    if (at === 0) expect(ttlMs).toBeGreaterThan(90_000);
    else expect(ttlMs).toBeNull();
  }
});

it('can be imported, and does not replace existing keys', async () => {
  const exported = (await node.http('GET', '/v1/export?match=%ff*')).body;
  await node.http('DELETE', '/v1/keys/%ff%0a3');
  await node.http('PUT', '/v1/keys/%ff%0a4', { body: 'newer' });
  const take = async (path: string, body: Buffer | string) =>
    JSON.parse((await node.http('POST', path, { body })).body.toString());
  const nothing = { expired: 0, refused: 0, notKnown: 0, why: null, refusals: [] };
  expect(await take('/v1/import', exported)).toEqual({ set: 1, kept: 4, ...nothing });
  expect((await node.http('GET', '/v1/keys/%ff%0a4')).body.toString()).toBe('newer');
  expect(await take('/v1/import?replace', exported)).toEqual({ set: 5, kept: 0, ...nothing });
  expect((await node.http('GET', '/v1/export?match=%ff*')).body.length).toBe(exported.length);
  const lines = [
    '{"key":"a%zz","keyEncoding":"percent","value":""}',
    '',
    'no JSON',
    '{"key":"ok","value":"v"}',
  ];
  expect(await take('/v1/import', lines.join('\n'))).toMatchObject({
    set: 1,
    refused: 2,
    why: expect.stringMatching(/^line 1: .*%25/),
  });
  const long = `{"key":"long","value":"${'x'.repeat(limits.httpJsonBytesMax)}"}\n`;
  expect(await take('/v1/import', long + lines[3])).toMatchObject({ kept: 1, refused: 1 });
});

it('contains many keys, and changed ones only once', async () => {
  const commands = Array.from({ length: 4000 }, (_, at) => ['SET', `m${at}`, 'x'.repeat(at % 300)]);
  await node.http('POST', '/pipeline', { body: JSON.stringify(commands) });
  const asked = lines('/v1/export?match=m*');
  await node.http('POST', '/pipeline', { body: JSON.stringify(commands.slice(0, 2000)) });
  const found = (await asked).map(({ key }) => key);
  expect(found.sort()).toEqual(commands.map(([, key]) => encodePart(Buffer.from(key!))).sort());
});

it('contains only keys that the user may read', async () => {
  const body = JSON.stringify(['ACL', 'SETUSER', 'some', 'on', '>pw', '+@read', '~m7*']);
  await node.http('POST', '/', { body });
  const headers = { authorization: `Basic ${Buffer.from('some:pw').toString('base64')}` };
  expect(await lines('/v1/export?match=*', headers)).toHaveLength(111);
});

it('is aborted when the user loses the permission to read', async () => {
  const value = Buffer.alloc(1_000_000, 'x');
  for (let at = 0; at < 40; at++) await node.http('PUT', `/v1/keys/long${at}`, { body: value });
  const setUser = async (...rules: string[]) => {
    const body = JSON.stringify(['ACL', 'SETUSER', 'leaving', ...rules]);
    expect((await node.http('POST', '/', { body })).status).toBe(200);
  };
  await setUser('on', '>pw', '+@read', '~*');
  const authorization = `Basic ${Buffer.from('leaving:pw').toString('base64')}`;
  // Nothing is read before the rights have changed, so most of it is still to come.
  const response = await responseTo(node, '/v1/export?match=long*', { authorization });
  expect(response.statusCode).toBe(200);
  await setUser('resetkeys', '~other:*');
  await expect(buffer(response)).rejects.toThrow('aborted');
});
