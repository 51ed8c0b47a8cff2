/** HTTP requests for keys of other shards. The key b is in the shard a, c in b, and a in c. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { finished } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { shardLimits } from '../../../../src/features/shards/limits.js';
import { limits } from '../../../../src/limits.js';
import type { Cluster } from '../../../harness/scenario/cluster.js';
import type { Sent } from '../../../harness/scenario/http.js';
import { pass, startCluster, until } from '../../../harness/scenario/index.js';
import type { ScenarioNode } from '../../../harness/scenario/scenario-node.js';
import {
  addShard,
  agreed,
  moveSlots,
  rangeOfKey,
  startShards,
} from '../../../harness/scenario/shards.js';
import type { Given } from '../../../harness/scenario/test-node.js';

async function startSharing(nodes = 1, ofLast: Given = {}) {
  const all: Cluster[] = [];
  for (const nth of [0, 1, 2]) {
    all.push(await startCluster({ nodes, seed: nth + 1, set: nth === 2 ? ofLast : {} }));
  }
  const [a, b, c] = all as [Cluster, Cluster, Cluster];
  await a.leader.command('TGCACHE', 'SHARD', 'ENABLE', 'a', 'SHARED');
  await addShard(a, b, 'b');
  await addShard(a, c, 'c');
  await agreed(all);
  await moveSlots(a, b, [5461, 10_922]);
  await moveSlots(a, c, [10_923, 16_383]);
  await agreed(all);
  return { a, b, c, front: a.nodes.at(-1)! };
}

async function post(node: ScenarioNode, path: string, body: unknown, sent: Sent = {}) {
  const answer = await node.http('POST', path, { ...sent, body: JSON.stringify(body) });
  return { status: answer.status, json: JSON.parse(String(answer.body)) };
}

async function pipeline(node: ScenarioNode, ...lines: string[]) {
  const { json } = await post(
    node,
    '/pipeline',
    lines.map((line) => line.split(' ')),
  );
  return (json as { result?: unknown; error?: string }[]).map((each) => each.error ?? each.result);
}

const basic = (text: string) => ({ headers: { authorization: `Basic ${btoa(text)}` } });

describe('with shared users', () => {
  it('keys, commands, pipelines and transactions reach their owners', async () => {
    const { b, c, front } = await startSharing(1, { 'http-listen': 'off' });
    expect((await front.http('PUT', '/v1/keys/a?ttl=60&db=1', { body: 'one' })).status).toBe(204);
    const seen = await front.http('GET', '/v1/keys/a?db=1');
    expect([String(seen.body), Number(seen.headers['ttl-ms']) > 0]).toEqual(['one', true]);
    const change = { body: 'two', headers: { 'if-match': seen.headers.etag } };
    expect((await front.http('PUT', '/v1/keys/a?db=1', change)).status).toBe(204);
    expect((await front.http('PUT', '/v1/keys/a?db=1', change)).status).toBe(412);
    expect((await front.http('HEAD', '/v1/keys/a')).status).toBe(404);
    expect((await post(front, '/v1/command?db=1', ['TYPE', 'a'])).json.reply).toEqual({
      status: 'string',
    });

    const lines = [
      'SET a 1',
      'SET b 2',
      'SET c x',
      'INCR a',
      'INCR c',
      'MGET a b',
      'PING',
      'GET b',
    ];
    expect(await pipeline(front, ...lines)).toEqual([
      'OK',
      'OK',
      'OK',
      2,
      expect.stringContaining('not an integer'),
      expect.stringMatching(/^CROSSSLOT/),
      'PONG',
      '2',
    ]);
    expect([await c.leader.command('GET', 'a'), await b.leader.command('GET', 'c')]).toEqual([
      '2',
      'x',
    ]);
    const exact = await front.http('GET', '/incrby/a/9007199254740993');
    expect(String(exact.body)).toBe('{"result":9007199254740995}');
    const both = await post(front, '/multi-exec', [
      ['SET', '{c}1', 5],
      ['INCR', '{c}1'],
    ]);
    expect(both.json).toEqual([{ result: 'OK' }, { result: 6 }]);
    const across = await post(front, '/multi-exec', [
      ['DEL', 'c'],
      ['DEL', 'a'],
    ]);
    expect(across).toEqual({ status: 400, json: { error: expect.stringMatching(/^CROSSSLOT/) } });

    const keysAt = async (query: string) =>
      String((await front.http('GET', `/v1/keys${query}`)).body);
    expect(await keysAt('?shard=b&match=%7Bc*')).toContain('"%7Bc%7D1"');
    expect(await keysAt('?match=%7Bc*')).toContain('"keys":[]');
    expect(await keysAt('?shard=d')).toContain('shard must be one of a, b, c');
    expect((await post(front, '/?shard=b', ['GET', 'b'])).json).toEqual({ result: '2' });

    const [sha] = (await post(front, '/pipeline', [['SCRIPT', 'LOAD', 'return 7']])).json;
    expect(await pipeline(front, `EVALSHA ${sha.result} 1 a`)).toEqual([7]);
    await post(front, '/?shard=b', ['FLUSHALL']);
    expect(await pipeline(front, 'EXISTS c', 'EXISTS a', 'FLUSHALL', 'EXISTS a')).toEqual([
      0,
      1,
      'OK',
      0,
    ]);

    const file = ['a', 'b', 'c', 'a'].map((key, nth) => JSON.stringify({ key, value: `${nth}` }));
    const imported = await front.http('POST', '/v1/import', { body: file.join('\n') });
    expect(JSON.parse(String(imported.body))).toMatchObject({ set: 3, kept: 1, refused: 0 });
    expect(await pipeline(front, 'GET a', 'GET b', 'GET c')).toEqual(['0', '1', '2']);
  });

  it('the owner checks the login and the permissions itself', { tags: 'release' }, async () => {
    const { a, b, c, front } = await startSharing();
    await a.leader.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~a', '~b', '+@all');
    const status = async (key: string, sent: Sent) =>
      (await front.http('PUT', `/v1/keys/${key}`, { ...sent, body: '1' })).status;
    const login = await front.http('POST', '/v1/login', {
      body: '{"user":"app","password":"secret"}',
    });
    const cookie = login.headers['set-cookie']!.map((text) => text.split(';')[0]).join('; ');
    const token = await front.command('TGCACHE', 'TOKEN', 'CREATE', 'app');
    const logins = [
      basic('app:secret'),
      { headers: { cookie } },
      { headers: { authorization: `Bearer ${token}` } },
    ];
    for (const sent of logins) {
      expect([await status('a', sent), await status('c', sent)]).toEqual([204, 403]);
    }
    expect(String(await b.leader.command('ACL', 'LOG'))).toContain('app');
    expect(await status('a', basic('app:wrong'))).toBe(401);

    // The owner has a change that the front has not got yet.
    const { sharedSettings } = c.leader.server;
    const [[name]] = sharedSettings.clusterSettings('token:') as [[string, string]];
    const rules = sharedSettings.clusterSetting('user:app')!.replace(/#\w+/, `#${'0'.repeat(64)}`);
    await sharedSettings.changeSettings([
      [name, ''],
      ['user:app', rules],
    ]);
    for (const sent of logins) {
      expect([await status('a', sent), await status('b', sent)]).toEqual([403, 204]);
    }
  });

  it('large values and slow commands arrive, and a client that leaves takes nothing', {
    tags: 'release',
  }, async () => {
    const { c, front } = await startSharing();
    const value = Buffer.alloc(3_000_000, 'é\r\n\u0000x');
    await front.http('PUT', '/v1/keys/a', { body: value });
    expect((await front.http('GET', '/v1/keys/a')).body.equals(value)).toBe(true);
    const { json } = await post(front, '/', ['GET', 'a'], {
      headers: { 'upstash-encoding': 'base64' },
    });
    expect(json.result === value.toString('base64')).toBe(true);

    const popped = post(front, '/', ['BLPOP', '{a}jobs', 0]);
    await pass(4 * shardLimits.shardWriteMs);
    await c.leader.command('RPUSH', '{a}jobs', 'j1');
    expect((await popped).json.result).toEqual(['{a}jobs', 'j1']);
    const agent = front.newAgent();
    const left = post(front, '/', ['BLPOP', '{a}jobs', 0], { agent }).catch(() => 'left');
    await pass(500);
    agent.destroy();
    expect(await left).toBe('left');
    await pass(500);
    await c.leader.command('RPUSH', '{a}jobs', 'j2');
    expect(await c.leader.command('LLEN', '{a}jobs')).toBe(1);
  });

  it('no write is lost or repeated while its slot moves back and forth', {
    tags: 'release',
  }, async () => {
    const { a, b, c, front } = await startSharing(3);
    let [isMoving, rounds] = [true, 0];
    const writing = (async () => {
      for (; isMoving; rounds++) {
        const counts = await pipeline(front, 'INCR a', 'INCR b', 'INCR a');
        expect(counts).toEqual([2 * rounds + 1, rounds + 1, 2 * rounds + 2]);
      }
    })();
    const putting = (async () => {
      for (let nth = 0; isMoving; nth++) {
        expect((await front.http('PUT', '/v1/keys/%7Ba%7Dv', { body: `${nth}` })).status).toBe(204);
        expect(String((await front.http('GET', '/v1/keys/%7Ba%7Dv')).body)).toBe(`${nth}`);
      }
    })();
    const moving = (async () => {
      for (const [from, to] of [
        [c, a],
        [a, b],
        [b, a],
        [a, c],
        [c, b],
      ] as const) {
        await moveSlots(from, to, rangeOfKey('a'));
      }
      isMoving = false;
    })();
    await Promise.all([writing, putting, moving]);
    expect(rounds).toBeGreaterThan(5);
    expect(await b.leader.command('GET', 'a')).toBe(`${2 * rounds}`);
  });

  it('a long value that is logged behind a hand-over reaches the owner whole', {
    tags: 'release',
  }, async () => {
    const { a, c, front } = await startSharing(3);
    const value = Buffer.alloc(limits.takenBytesMin, 'abcdefg');
    let isMoving = true;
    const write = async (method: 'PUT' | 'POST', path: string, key: string) => {
      while (isMoving) {
        const { status, body } = await front.http(method, `${path}/${key}`, { body: value });
        expect(status, String(body).slice(0, 99)).toBeLessThan(300);
        expect((await front.http('GET', `/v1/keys/${key}`)).body.equals(value)).toBe(true);
      }
    };
    const move = async () => {
      await moveSlots(a, c, rangeOfKey('b'));
      isMoving = false;
    };
    const writers = [1, 2, 3].flatMap((nth) => [
      write('PUT', '/v1/keys', `%7Bb%7Dput${nth}`),
      write('POST', '/set', `%7Bb%7Dset${nth}`),
    ]);
    await Promise.all([...writers, move()]);
  });

  it('a script runs once, whatever its error says', { tags: 'release' }, async () => {
    const { front } = await startSharing();
    const script = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
    const cases = [
      ['/', 'MOVED to the archive'],
      ['/?shard=c', 'TRYAGAIN later'],
    ] as const;
    for (const [nth, [path, error]] of cases.entries()) {
      const { json } = await post(front, path, ['EVAL', script, 1, 'a', error]);
      expect.soft([json.error, await pipeline(front, 'GET a')]).toEqual([error, [`${nth + 1}`]]);
    }
  });

  it('a write without an answer is uncertain, and one that was not sent is not done', {
    tags: 'release',
  }, async () => {
    const { c, front } = await startSharing(3);
    await pipeline(front, 'SET a 1');
    for (const node of c.nodes) node.pause();
    expect(await pipeline(front, 'INCR a', 'GET a', 'INCR b')).toEqual([
      expect.stringMatching(
        /^UNCERTAIN the shard c has not answered .* may or may not take effect/,
      ),
      expect.stringMatching(/^CLUSTERDOWN the shard c .* nothing was done/),
      1,
    ]);
    const refused = await front.http('PUT', '/v1/keys/a', { body: 'never' });
    expect(refused.status).toBe(503);
    expect(String(refused.body)).toMatch(/the shard c does not answer .* nothing was done/);
    expect((await post(front, '/', ['FLUSHALL'])).json.error).toMatch(/^UNCERTAIN .* except c /);
    for (const node of c.nodes) node.resume();
    await c.ready();
    expect((await pipeline(front, 'GET a'))[0]).toMatch(/^[12]$/);

    const lost = c.leader;
    lost.crash();
    await until(() => c.nodes.some((node) => node.isRunning && node.group.isLeader));
    expect(await pipeline(front, 'SET a 3', 'GET a')).toEqual(['OK', '3']);
  });

  it('no request fails while the nodes of the owner restart one by one', {
    tags: 'release',
  }, async () => {
    const { c, front } = await startSharing(3);
    let [isRestarting, count] = [true, 0];
    const writing = (async () => {
      while (isRestarting) {
        expect(await pipeline(front, 'INCR a')).toEqual([++count]);
        await pass(20);
      }
    })();
    const restarting = (async () => {
      for (const node of c.nodes) {
        await node.stop();
        await node.start();
        await c.ready();
      }
      isRestarting = false;
    })();
    await Promise.all([writing, restarting]);
    expect(count).toBeGreaterThan(10);
  });

  it('events and exports of a chosen shard are streamed, until the login ends', {
    tags: 'release',
  }, async () => {
    const { a, front } = await startSharing();
    await a.leader.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '+@all');
    const { headers } = basic('app:secret');
    const target = { agent: front.newAgent(), port: front.httpPort, path: '/v1/changes?shard=c' };
    const [events] = (await once(get({ ...target, headers }), 'response')) as [IncomingMessage];
    let [text, isOver] = ['', false];
    events.on('data', (piece) => {
      text += piece;
    });
    finished(events, () => {
      isOver = true;
    });
    await pass(20_000);
    await pipeline(front, 'SET b 1', 'SET a 2');
    await until(() => text.includes('"key":"a"'));
    expect(text).not.toContain('"key":"b"');
    const exported = await front.http('GET', '/v1/export?shard=c');
    expect(JSON.parse(String(exported.body))).toMatchObject({ key: 'a', value: '2' });
    await a.leader.command('ACL', 'DELUSER', 'app');
    await until(() => isOver);
  });
});

it('without shared users, a node answers for its own shard', { tags: 'release' }, async () => {
  const [{ leader }] = await startShards(2, { nodes: 1, isSpread: true });
  expect((await leader.http('GET', '/v1/keys/a')).status).toBe(421);
  expect((await leader.http('GET', '/v1/keys?shard=b')).status).toBe(400);
  const names = JSON.parse(String((await leader.http('GET', '/v1/shard-names')).body));
  expect(names).toEqual({ own: 'a', all: ['a', 'b'], reachesAll: false });
});
