/** Pages of sorted keys, and folders: what is told after a look at all keys. */

import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as features from '../../../src/features/features.js';
import { decodePart } from '../../../src/features/http/percent.js';
import type { Folders, OrderedKeyPage } from '../../../src/features/http/shapes/keys.js';
import { inspectionLimits } from '../../../src/features/inspection/limits.js';
import { ByteRange } from '../../../src/statemachine/bytes/byte-ranges.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';
import { epochMs } from '../../harness/sim/sim-clock.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});

/** Straight into the keyspace, as many are needed. */
function put(key: string, length = 1, dueMs = 0, database = 0): void {
  const name = new ByteRange(Buffer.from(key, 'latin1'));
  const value = new ByteRange(Buffer.alloc(length));
  node.machine.keyspace.put(name, value, dueMs, database);
}

function remove(key: string, database = 0): void {
  const { keyspace } = node.machine;
  const bytes = Buffer.from(key, 'latin1');
  keyspace.remove(keyspace.find(bytes, 0, bytes.length, database));
}

async function get<T>(path: string, headers = {}): Promise<T> {
  const answer = await node.http('GET', path, { headers });
  expect([answer.status, answer.body.toString().slice(0, 200)]).toEqual([200, expect.anything()]);
  return JSON.parse(answer.body.toString()) as T;
}

const logIn = (name: string) => ({
  authorization: `Basic ${Buffer.from(`${name}:pw`).toString('base64')}`,
});

async function makeUser(name: string, ...rules: string[]): Promise<void> {
  const body = JSON.stringify(['ACL', 'SETUSER', name, 'on', '>pw', ...rules]);
  expect((await node.http('POST', '/', { body })).status).toBe(200);
}

describe('keys in order', () => {
  const base = epochMs + 1e7;
  const rows = Array.from({ length: 300 }, (_, at) => ({
    // Bytes of all kinds, some keys the beginning of others.
    key: `k${String.fromCharCode((at * 37) % 256)}${'x'.repeat(at % 3)}${at % 7}`,
    length: 1 + (at % 5) * 8,
    dueMs: at % 4 === 0 ? 0 : base + (at % 11) * 1000,
  }));
  const bytesOf = (key: string) => Buffer.from(key, 'latin1');
  const byKey = (a: { key: string }, b: { key: string }) =>
    Buffer.compare(bytesOf(a.key), bytesOf(b.key));
  const life = ({ dueMs }: { dueMs: number }) => dueMs || 1e300;
  const size = ({ key, length }: { key: string; length: number }) => key.length + length;
  type Row = (typeof rows)[number];
  const sorts: Readonly<Record<string, (a: Row, b: Row) => number>> = {
    key: byKey,
    '-key': (a, b) => byKey(b, a),
    bytes: (a, b) => size(a) - size(b) || byKey(a, b),
    '-bytes': (a, b) => size(b) - size(a) || byKey(a, b),
    ttl: (a, b) => life(a) - life(b) || byKey(a, b),
    '-ttl': (a, b) => life(b) - life(a) || byKey(a, b),
  };

  it.each(Object.entries(sorts))(
    '%s: page by page all of them, while others change',
    async (order, sort) => {
      const unique = [...new Map(rows.map((row) => [row.key, row])).values()];
      for (const { key, length, dueMs } of unique) put(key, length, dueMs, 2);
      const random = new Prng();
      const below = (most: number) => random.next() % most;
      const found: string[] = [];
      let cursor: string | null = null;
      const others = new Set<string>();
      do {
        const after: string = cursor === null ? '' : `&cursor=${encodeURIComponent(cursor)}`;
        const page: OrderedKeyPage = await get(`/v1/keys?db=2&order=${order}&count=17${after}`);
        expect(page.keys.length).toBeLessThanOrEqual(17);
        expect(page.found).toBe(unique.length + others.size);
        found.push(...page.keys.map(({ key }) => key));
        cursor = page.cursor;
        for (const key of [...others].slice(0, 20)) {
          remove(key, 2);
          others.delete(key);
        }
        for (let made = 0; made < 30; made++) {
          const key = `other${below(1000)}`;
          put(key, below(60), base + below(20_000), 2);
          others.add(key);
        }
      } while (cursor !== null);
      const lasting = found.filter((key) => !key.startsWith('other'));
      const wanted = unique.sort(sort).map(({ key }) => key);
      expect(lasting.map((key) => decodePart(key).toString('latin1'))).toEqual(wanted);
      for (const key of others) remove(key, 2);
    },
  );

  it('are those that fit pattern and type', async () => {
    put('fit:1', 1, 0, 3);
    put('fit:2', 1, 0, 3);
    put('not', 1, 0, 3);
    const page: OrderedKeyPage = await get('/v1/keys?db=3&order=-key&match=fit:*&type=STRING');
    expect(page.keys.map(({ key }) => key)).toEqual(['fit%3A2', 'fit%3A1']);
    expect(page).toMatchObject({ found: 2, looked: 3, cursor: null });
    const none: OrderedKeyPage = await get('/v1/keys?db=3&order=key&type=hash');
    expect(none).toEqual({ keys: [], found: 0, looked: 3, cursor: null });
  });
});

describe('folders', () => {
  it('are what stands before the next separator, with what lies in them', async () => {
    for (const key of ['a:1', 'a:2', 'a:b:1', 'b\u00ff:1', 'top', 'a/x:y']) put(key, 4, 0, 4);
    const all: Folders = await get('/v1/folders?db=4');
    expect(all.folders.map(({ name, keys }) => [name, keys])).toEqual([
      ['a%2Fx%3A', 1],
      ['a%3A', 3],
      ['b%FF%3A', 1],
    ]);
    expect(all).toMatchObject({ moreFolders: 0, moreKeys: 0, moreBytes: 0, ownKeys: 1 });
    const page: OrderedKeyPage = await get('/v1/keys?db=4&order=key&match=a:*');
    const bytes = page.keys.reduce((sum, row) => sum + row.bytes!, 0);
    expect(all.folders[1]!.bytes).toBe(bytes);
    const top: OrderedKeyPage = await get('/v1/keys?db=4&order=key&match=top');
    expect(all.ownBytes).toBe(top.keys[0]!.bytes);
    const below: Folders = await get('/v1/folders?db=4&prefix=a:');
    expect(below).toMatchObject({ folders: [{ name: 'b%3A', keys: 1 }], ownKeys: 2 });
    const slashes: Folders = await get('/v1/folders?db=4&separator=/');
    expect(slashes).toMatchObject({ folders: [{ name: 'a%2F', keys: 1 }], ownKeys: 5 });
  });

  it('may be more than can be counted at a time', { tags: 'release' }, async () => {
    const many = 2 * inspectionLimits.foldersCountedMax;
    for (let at = 0; at < many; at++) {
      put(`f${at}:x`, 1, 0, 5);
      // They come late, and are found all the same.
      if (at > many - 1000) put(`large:${at}`, 1, 0, 5);
    }
    const { folders, moreFolders, moreKeys, moreBytes }: Folders = await get('/v1/folders?db=5');
    expect(folders).toHaveLength(inspectionLimits.foldersShownMax);
    expect(folders.find(({ name }) => name === 'large%3A')?.keys).toBe(999);
    expect(moreKeys).toBe(many - inspectionLimits.foldersShownMax + 1);
    expect(Math.abs(moreFolders / moreKeys - 1)).toBeLessThan(0.02);
    const [small] = folders.filter(({ keys }) => keys === 1);
    expect(Math.abs(moreBytes / moreKeys / small!.bytes - 1)).toBeLessThan(0.1);
  });
});

describe('who may not read a key', () => {
  it('is told nothing of it', async () => {
    for (const key of ['mine:1', 'mine:2', 'theirs:1', 'written:1']) put(key, 1, 0, 6);
    await makeUser('reader', '~mine:*', '%W~written:*', '+@read', '+select');
    const page: OrderedKeyPage = await get('/v1/keys?db=6&order=key', logIn('reader'));
    expect(page.keys.map(({ key }) => key)).toEqual(['mine%3A1', 'mine%3A2']);
    expect(page).toMatchObject({ found: 2, looked: 2 });
    const { folders }: Folders = await get('/v1/folders?db=6', logIn('reader'));
    expect(folders.map(({ name }) => name)).toEqual(['mine%3A']);
  });

  it('is refused without the right to SCAN', async () => {
    await makeUser('getter', '~*', '+get');
    for (const path of ['/v1/keys?order=key', '/v1/folders']) {
      expect((await node.http('GET', path, { headers: logIn('getter') })).status).toBe(403);
    }
  });
});

it('without permission for details of keys, they are missing and ACL LOG stays empty', async () => {
  put('plain', 1, 0, 7);
  await makeUser('plain', '~*', '+scan', '+type', '+get', '+select');
  await node.http('POST', '/', { body: JSON.stringify(['ACL', 'LOG', 'RESET']) });
  const row = { key: 'plain', type: 'string', bytes: null };
  const header = logIn('plain');
  expect((await get<OrderedKeyPage>('/v1/keys?db=7&order=key', header)).keys).toEqual([row]);
  expect(await get('/v1/key-facts/plain?db=7', header)).toMatchObject({ ...row, changed: null });
  const value = await node.http('GET', '/v1/keys/plain?db=7', { headers: header });
  expect([value.status, value.headers.etag, value.headers['ttl-ms']]).toEqual([
    200,
    undefined,
    undefined,
  ]);
  expect((await node.http('GET', '/v1/cluster', { headers: header })).status).toBe(403);
  const log = await node.http('POST', '/', { body: JSON.stringify(['ACL', 'LOG']) });
  expect(JSON.parse(log.body.toString()).result).toEqual([]);
});

describe('who lacks a right that a page needs', () => {
  const body = JSON.stringify({ action: 'delete', match: '*' });
  it.each([
    ['GET', '/v1/keys', 'type'],
    ['GET', '/v1/keys?order=key', 'type'],
    ['GET', '/v1/folders', 'type'],
    ['GET', '/v1/key-count', 'type'],
    ['GET', '/v1/key-facts/k', 'type'],
    ['GET', '/v1/export', 'get'],
    ['GET', '/v1/changes', 'type'],
    ['GET', '/v1/log?match=k*', 'type'],
    ['POST', '/v1/jobs', 'type'],
  ])('hears of it: %s %s without +%s', async (method, path, name) => {
    await makeUser('lacking', 'reset', 'on', '>pw', '~*', '+@all', `-${name}`);
    const answer = await node.http(method, path, {
      headers: logIn('lacking'),
      ...(method === 'POST' ? { body } : {}),
    });
    expect([answer.status, answer.body.toString()]).toEqual([
      403,
      expect.stringContaining(`User lacking has no permissions to run the '${name}' command`),
    ]);
  });
});

it('a look at all keys ends with its request, and there are not too many at once', async () => {
  const { keyScans } = node.use(features.inspection);
  // Each scan takes one step in an iteration of the event loop, so it lasts long enough.
  onTestFinished(useLimits({ keyScanStepMs: 0 }));
  for (let at = 0; at < 20_000; at++) put(`slow:${at}`, 1, 0, 5);
  const user = node.server.acl.defaultUser;
  const wanted = { user, database: 5, match: null, type: null };
  let isOver = false;
  const all = Array.from({ length: inspectionLimits.keyScansMax }, () =>
    keyScans.schedule(
      keyScans.begin(wanted, () => {}),
      () => isOver,
    ),
  );
  expect((await node.http('GET', '/v1/folders')).status).toBe(503);
  isOver = true;
  expect(await Promise.all(all)).toContain(false);
  await until(() => !keyScans.isFull);
  expect((await node.http('GET', '/v1/folders')).status).toBe(200);
});

it.each([
  '/v1/keys?order=size',
  '/v1/keys?order=key&cursor=17',
  '/v1/keys?order=key&cursor=0/%zz',
  '/v1/folders?separator=',
  '/v1/folders?match=a',
])('%s is refused with the cause', async (path) => {
  const { status, body } = await node.http('GET', path);
  expect(status).toBe(400);
  expect(JSON.parse(body.toString()).error).toMatch(/\w{3}/);
});
