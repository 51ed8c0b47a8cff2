/** Hashes, sets, sorted sets, lists and streams are exported as JSON, and imported as they were. */
import { beforeAll, beforeEach, expect, it } from 'vitest';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';

let node: ScenarioNode;
beforeAll(async () => {
  node = await startNode();
});
const run = async (...words: string[]) =>
  JSON.parse((await node.http('POST', '/', { body: JSON.stringify(words) })).body.toString());
beforeEach(() => run('FLUSHALL'));

async function exported(): Promise<Buffer> {
  const { status, body } = await node.http('GET', '/v1/export');
  expect(status).toBe(200);
  return body;
}

async function importFile(lines: readonly object[] | Buffer, query = '') {
  const body = Buffer.isBuffer(lines)
    ? lines
    : lines.map((line) => JSON.stringify(line)).join('\n');
  const answer = await node.http('POST', `/v1/import${query}`, { body });
  expect(answer.status).toBe(200);
  return JSON.parse(answer.body.toString());
}

const keyEncoding = 'percent';
const samples = [
  {
    key: 'events',
    keyEncoding,
    type: 'stream',
    ttlMs: null,
    value: [
      ['1-0', 'type', 'login'],
      ['2-5', 'type', 'log out', 'user', 'Zoë'],
    ],
  },
  {
    key: 'hash',
    keyEncoding,
    type: 'hash',
    ttlMs: null,
    value: { name: 'Zoë', 7: '0042', __proto: 'x' },
  },
  { key: 'ints', keyEncoding, type: 'set', ttlMs: null, value: ['-1', '2', '300000'] },
  { key: 'list', keyEncoding, type: 'list', ttlMs: null, value: ['b', 'a', 'b', ''] },
  {
    key: 'scores',
    keyEncoding,
    type: 'zset',
    ttlMs: null,
    value: { low: '-inf', some: 1.5, top: 'inf' },
  },
  { key: 'tags', keyEncoding, type: 'set', ttlMs: null, value: ['new', 'red'] },
];

const rows = (body: Buffer) =>
  body
    .toString()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
    .sort((one, other) => (one.key < other.key ? -1 : 1));

it('as readable JSON, with their TTLs', async () => {
  expect(await importFile(samples)).toMatchObject({ set: 6, refused: 0 });
  expect((await run('HGETALL', 'hash')).result).toEqual([
    '7',
    '0042',
    'name',
    'Zoë',
    '__proto',
    'x',
  ]);
  expect((await run('ZRANGE', 'scores', '0', '-1')).result).toEqual(['low', 'some', 'top']);
  expect((await run('OBJECT', 'ENCODING', 'ints')).result).toBe('intset');
  expect(rows(await exported())).toEqual(samples);
  await run('EXPIRE', 'tags', '100');
  const tags = rows(await exported()).at(-1);
  expect(tags.ttlMs).toBeGreaterThan(90_000);
  expect(await importFile([tags], '?replace')).toMatchObject({ set: 1 });
  expect((await run('TTL', 'tags')).result).toBeGreaterThan(90);
});

it('in base64 if they are long or no text', { tags: 'release' }, async () => {
  const long = Array.from({ length: 5000 }, (_, at) => [`field ${at}`, `${at} `.repeat(20)]).flat();
  await run('HSET', 'long', ...long);
  await run('RPUSH', 'long list', ...long);
  await run('EVAL', "redis.call('SADD', 'bytes', '\\255\\0', 'text')", '0');
  const before = await exported();
  for (const { value, base64 } of rows(before)) {
    expect([value, typeof base64]).toEqual([undefined, 'string']);
  }
  await run('FLUSHALL');
  expect(await importFile(before)).toMatchObject({ set: 3, refused: 0 });
  const members = "return redis.call('SMISMEMBER', 'bytes', '\\255\\0', 'text')";
  expect((await run('EVAL', members, '0')).result).toEqual([1, 1]);
  expect((await run('SCARD', 'bytes')).result).toBe(2);
  const [fields, values] = [0, 1].map((side) => long.filter((_, at) => at % 2 === side));
  expect((await run('HMGET', 'long', ...fields!)).result).toEqual(values);
  expect((await run('HGETALL', 'long')).result.length).toBe(long.length);
  expect((await run('LRANGE', 'long list', '0', '-1')).result).toEqual(long);
});

it('existing keys are kept or replaced, and wrong lines are refused with the reason', async () => {
  await run('SET', 'hash', 'a string');
  await run('SET', 'tags', 'a string');
  expect(await importFile(samples)).toMatchObject({ set: 4, kept: 2, refused: 0 });
  expect(await importFile(samples, '?replace')).toMatchObject({ set: 6, kept: 0 });
  const { refusals } = await importFile([
    { key: 'a', type: 'hash', value: { age: 30 } },
    { key: 'a', type: 'hash', value: ['b'] },
    { key: 'a', type: 'set', value: [] },
    { key: 'a', type: 'list', value: ['b', 7] },
    { key: 'a', type: 'zset', value: { b: 'high' } },
    { key: 'a', type: 'zset', value: { b: null } },
    { key: 'a', type: 'tree', value: {} },
    { key: 'a', value: { b: 'c' } },
    { key: 'a', type: 'hash', base64: 'AAAA' },
    { key: 'a', type: 'hash' },
  ]);
  const types = 'list, set, hash, zset, stream, ReJSON-RL or MBbloom--';
  expect(refusals.map(({ why }: { why: string }) => why)).toEqual([
    "the value of the field 'age' is not a string: put it in quotes",
    'its value must be an object: {"name": ...}',
    'its set is empty, and Redis has no empty ones',
    'element 2 of its value is not a string: put it in quotes',
    "the score of the member 'b' is not a number",
    "the score of the member 'b' is not a number",
    `its type is unknown: use string, ${types}`,
    `its value is not a string: put it in quotes, or add a type (${types})`,
    'ERR DUMP payload version or checksum are wrong',
    'its value is missing',
  ]);
  expect((await run('EXISTS', 'a')).result).toBe(0);
});

it('only for users who may dump them', async () => {
  await importFile(samples);
  await run('SET', 'text', 'value');
  const { result: token } = await run('ACL', 'SETUSER', 'ann', 'on', '>pw', '~*', '+get', '+scan');
  expect(token).toBe('OK');
  const headers = { authorization: `Basic ${Buffer.from('ann:pw').toString('base64')}` };
  for (const method of ['GET', 'HEAD']) {
    const refused = await node.http(method, '/v1/export', { headers });
    expect(refused.status).toBe(403);
    if (method === 'GET') {
      expect(refused.body.toString()).toMatch(/would not contain all keys: .* is a .* DUMP on it/);
    }
  }
  // Nothing is missing from these exports.
  for (const query of ['type=string', 'match=t?xt']) {
    const { status, body } = await node.http('GET', `/v1/export?${query}`, { headers });
    expect([status, rows(body).map(({ key }) => key)]).toEqual([200, ['text']]);
  }
  await run('ACL', 'SETUSER', 'ann', '+type');
  const { body } = await node.http('GET', '/v1/key-count', { headers });
  expect(JSON.parse(body.toString())).toMatchObject({ keys: 7, notExportable: 6 });
});

it('are what GET of a key returns', async () => {
  await importFile(samples);
  const { status, headers, body } = await node.http('GET', '/v1/keys/scores');
  expect([status, headers['content-type']]).toEqual([200, 'application/json; charset=utf-8']);
  expect(headers.etag).toMatch(/^"/);
  expect(JSON.parse(body.toString())).toEqual({ type: 'zset', value: samples[4]!.value });
  const head = await node.http('HEAD', '/v1/keys/scores');
  expect([head.status, Number(head.headers['content-length'])]).toEqual([200, body.length]);
  const accept = { accept: 'application/octet-stream' };
  const onlyBytes = await node.http('GET', '/v1/keys/scores', { headers: accept });
  expect(onlyBytes.status).toBe(409);
  await run('ACL', 'SETUSER', 'ann', 'on', '>pw', '~*', '+get');
  const ann = { authorization: `Basic ${Buffer.from('ann:pw').toString('base64')}` };
  const refused = await node.http('GET', '/v1/keys/scores', { headers: ann });
  expect([refused.status, refused.body.toString()]).toEqual([
    403,
    expect.stringMatching('NOPERM .* DUMP'),
  ]);
});

it('a key whose JSON needs more than texts has all members, and the payload of DUMP', async () => {
  const valueAt = async (key: string) =>
    JSON.parse((await node.http('GET', `/v1/keys/${key}`)).body.toString());
  const commands = [
    "'HSET', 'hash', 'a', '1', b, b",
    "'SADD', 'set', b",
    "'ZADD', 'scores', 1.5, 'text', 'inf', b",
    "'RPUSH', 'list', 'x', b",
  ];
  const script = commands.map((command) => `redis.call(${command})`).join(' ');
  await run('EVAL', `local b = '\\255\\0' ${script}`, '0');
  const bytes = { base64: '/wA=' };
  const hash = [
    { field: 'a', value: '1' },
    { field: bytes, value: bytes },
  ];
  expect(await valueAt('hash')).toEqual({
    type: 'hash',
    base64: expect.any(String),
    members: hash,
  });
  expect((await valueAt('set')).members).toEqual([bytes]);
  expect((await valueAt('list')).members).toEqual(['x', bytes]);
  expect((await valueAt('scores')).members).toEqual([
    { member: 'text', score: 1.5 },
    { member: bytes, score: 'inf' },
  ]);
  await run('HEXPIRE', 'hash', '100', 'FIELDS', '1', 'a');
  // Small hashes have another payload than those with long values.
  for (const value of ['2', '2'.repeat(100)]) {
    await run('HSET', 'hash', 'b', value);
    const { base64, members } = await valueAt('hash');
    expect(members).toHaveLength(3);
    const [timed] = members.filter(({ ttlMs }: { ttlMs?: number }) => ttlMs !== undefined);
    expect(timed).toEqual({ field: 'a', value: '1', ttlMs: expect.any(Number) });
    expect(timed.ttlMs).toBeGreaterThan(90_000);
    expect(timed.ttlMs).toBeLessThanOrEqual(100_000);
    expect(members).toContainEqual({ field: 'b', value });
    const imported = await importFile([{ key: 'copy', type: 'hash', base64 }], '?replace');
    expect(imported).toMatchObject({ set: 1 });
    expect((await run('HGET', 'copy', 'b')).result).toBe(value);
  }
});
