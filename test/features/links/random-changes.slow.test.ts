/**
 * Random changes of all types in one cluster arrive in another, whatever happens to the connection,
 * and although keys are evicted there.
 */

import type { Redis } from 'ioredis';
import { beforeAll, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { eventually } from '../../harness/scenario/situations.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { containerText, documentWrites } from '../../statemachine/commands/json/json-samples.js';

let home: ScenarioNode;
let copy: ScenarioNode;
let there: Redis;
let here: Redis;

beforeAll(async () => {
  [home, copy] = [await startNode(), await startNode()];
  [there, here] = [home.ioredis(), copy.ioredis()];
  const servers = `127.0.0.1:${home.port}`;
  await here.call('TGCACHE', 'LINK', 'ADD', 'home', servers, 'AS', 'copy', 'PREFIX', 'k:');
});

const random = new Prng();
const below = (bound: number) => random.next() % bound;
const member = () => `m${below(400)}`;
const members = (count: number) => Array.from({ length: 1 + below(count) }, member);
const text = () => 'x'.repeat(below(10) === 0 ? 100_000 : below(50)) + below(100);

/** Later than all IDs that streams get from the clock. */
let entryTime = 9_000_000_000_000;
function nextTime(): number {
  entryTime += below(3);
  return entryTime;
}

const draw = { below, of: <T>(choices: readonly T[]) => choices[below(choices.length)]! };

function largeDocument(): string {
  const values = Array.from({ length: 30 }, () => containerText(draw, 1));
  const named = values.map((value, at) => `"m${at}":${value}`);
  return `{"a":[${values.join()}],"b":{${named.join()}},"c":"${'x'.repeat(5000)}"}`;
}

/** Commands on a key of each type, without the key. */
const changes: Readonly<Record<string, readonly (() => (string | number)[])[]>> = {
  s: [
    () => ['SET', text()],
    () => ['APPEND', text()],
    () => ['SETRANGE', below(1000), 'y'],
    () => ['GETDEL'],
  ],
  h: [
    () => ['HSET', ...members(300).flatMap((field) => [field, text()])],
    () => ['HSET', member(), text()],
    () => ['HINCRBY', 'n', 1],
    () => ['HDEL', ...members(5)],
    () => ['HPEXPIRE', 10_000_000 + below(1000), 'FIELDS', 1, member()],
    () => ['HPERSIST', 'FIELDS', 1, member()],
  ],
  t: [
    () => ['SADD', ...members(300)],
    () => ['SREM', ...members(20)],
    () => ['SPOP', 1 + below(3)],
    () => ['SADDEX', 'PX', 10_000_000 + below(1000), 'MEMBERS', 2, member(), member()],
    () => ['SPEXPIRE', 10_000_000 + below(1000), 'MEMBERS', 1, member()],
  ],
  z: [
    () => ['ZADD', ...members(300).flatMap((each) => [below(1000) / 8, each])],
    () => ['ZINCRBY', 1, member()],
    () => ['ZREM', ...members(20)],
    () => ['ZPOPMIN', 1 + below(3)],
    () => ['ZREMRANGEBYRANK', 0, below(5)],
  ],
  x: [
    () => ['XADD', '*', 'f', text()],
    () => ['XADD', '*', member(), text(), 'f', 1],
    () => ['XADD', 'MAXLEN', below(60), '*', 'f', 1],
    () => ['XADD', `${nextTime()}-*`, 'f', text()],
    () => ['XDEL', `${entryTime - below(9)}-0`, `${entryTime - below(9)}-0`],
    () => ['XTRIM', 'MAXLEN', '~', below(100)],
    () => ['XREVRANGE', '+', '-', 'COUNT', 1],
  ],
  b: [
    () => ['BF.INSERT', 'CAPACITY', 100, 'EXPANSION', 40, 'ITEMS', ...members(300)],
    () => ['BF.RESERVE', 0.001, 3000 + below(3)],
    () => ['BF.ADD', text()],
    () => ['BF.LOADCHUNK', 700 + below(3000), '\0'.repeat(below(600))],
  ],
  j: [
    () => ['JSON.SET', '$', largeDocument(), 'NX'],
    () => ['JSON.SET', `$.a[${below(30)}]`, containerText(draw, 1)],
    () => ['JSON.SET', `$.b.m${below(20)}`, containerText(draw, 1)],
    () => ['JSON.DEL', `$.b.m${below(20)}`],
    () => ['JSON.ARRAPPEND', '$.a', below(9)],
    ...Object.entries(documentWrites).map(([name, sample]) => () => {
      const [path, ...more] = sample(draw).map((word) => Buffer.from(word, 'latin1').toString());
      return [
        name,
        `$.${draw.of(['a', 'b'])}${path?.startsWith('$') ? path.slice(1) : ''}`,
        ...more,
      ];
    }),
  ],
  l: [() => ['RPUSH', ...members(30)], () => ['LPOP', 1 + below(5)], () => ['LTRIM', 0, 200]],
};
const keyCount = 5;

/** Returns a move between the keys, or another write if the type has none. */
function newerCommand(type: string, key: string, other: string): [string, ...(string | number)[]] {
  const count = 1 + below(200);
  if (type === 'l') return ['LMOVEM', key, other, 'LEFT', 'RIGHT', 'COUNT', count, 'BULK'];
  if (type === 'h') return ['HIMPORT', 'SET', key, 'pair', count, member()];
  if (type !== 'z') return ['PERSIST', key];
  if (below(2) === 0) return ['ZMOVE', key, other, 'MAX', 'COUNT', count];
  return ['ZMOVEMEMBER', key, other, 'MEMBERS', 2, member(), member()];
}

function command(types: string): [string, ...(string | number)[]] {
  const type = types[below(types.length)]!;
  const key = `k:${type}${below(keyCount)}`;
  const other = `k:${type}${below(keyCount)}`;
  switch (below(20)) {
    case 0:
      return ['DEL', key];
    case 1:
      return ['PEXPIRE', key, 10_000_000 + below(1000)];
    case 2:
      return ['PERSIST', key];
    case 3:
      return ['RENAMENX', key, other];
    case 4:
      return ['COPY', key, other, 'REPLACE'];
    case 5:
      return ['BLESS', draw.of(['SET', 'CLEAR']), key, 'NO-EVICT'];
    case 6:
    case 7:
      return newerCommand(type, key, other);
    default: {
      const [name, ...words] = changes[type]![below(changes[type]!.length)]!();
      return [String(name), key, ...words];
    }
  }
}

/** Removes a key as eviction does. */
function evict(types: string): void {
  const { keyspace } = copy.machine;
  const key = Buffer.from(`k:${types[below(types.length)]}${below(keyCount)}`);
  const slot = keyspace.find(key, 0, key.length);
  if (slot >= 0) keyspace.remove(slot);
}

function disconnect(): void {
  for (const client of home.server.clients.values()) {
    if (home.use(features.links).linkReaders.find(client) !== null) client.close();
  }
}

const digest = (client: Redis) => client.call('TGCACHE', 'LINK-READ', 'DIGEST', 'k:');

it.each(
  byTier({ quick: 1 }, [
    ['shtzxl', 20],
    ['b', 8],
    ['j', 12],
  ]),
)('bring equal keys of the types %s', async (types, rounds) => {
  await there.flushdb();
  await there.call('HIMPORT', 'PREPARE', 'pair', 'one', 'two');
  random.seed(5);
  for (let round = 0; round < byTier({ quick: 5, usual: rounds, full: 300 }); round++) {
    const some = Array.from({ length: 1 + below(40) }, () => command(types));
    const isWhole = below(4) === 0;
    const pipeline = isWhole ? there.multi() : there.pipeline();
    for (const words of some) pipeline.call(...words);
    await pipeline.exec();
    if (below(3) === 0) evict(types);
    if (below(8) === 0) disconnect();
    if (below(30) === 0) await there.flushdb();
    if (below(4) > 0) continue;
    // A key that was evicted comes back with its next change.
    for (const key of await there.keys('k:*')) await there.pexpire(key, 9_000_000 + below(1000));
    await eventually(async () => (await digest(here)) === (await digest(there)), true);
    const due = async (client: Redis) =>
      Promise.all((await there.keys('k:*')).sort().map((key) => client.pexpiretime(key)));
    // The digest does not contain the expiry, which may arrive later.
    await eventually(() => due(here), await due(there));
  }
});

it("bring blessings and members' TTLs, and take them away, without the whole set", async () => {
  const all = Array.from({ length: 20_000 }, (_, at) => `m${at}`);
  await there.sadd('k:set', ...all);
  const facts = async (client: Redis) => [
    await client.call('SPEXPIRETIME', 'k:set', 'MEMBERS', 2, 'm1', 'm2'),
    await client
      .call('BLESS', 'SCAN', 0, 'NO-EVICT')
      .then(String)
      .then((keys) => keys.includes('k:set')),
  ];
  await eventually(() => facts(here), [[-1, -1], false]);
  const sentBytes = async () => Number(/total_net_output_bytes:(\d+)/.exec(await there.info())![1]);
  const before = await sentBytes();
  await there.call('SPEXPIREAT', 'k:set', 4e12, 'MEMBERS', 2, 'm1', 'm2');
  await there.call('BLESS', 'SET', 'k:set', 'NO-EVICT');
  await eventually(() => facts(here), [[4e12, 4e12], true]);
  await there
    .multi()
    .call('SPERSIST', 'k:set', 'MEMBERS', 1, 'm1')
    .srem('k:set', 'm2')
    .sadd('k:set', 'm2')
    .exec();
  await there.call('BLESS', 'CLEAR', 'k:set', 'NO-EVICT');
  await eventually(() => facts(here), [[-1, -1], false]);
  expect((await sentBytes()) - before).toBeLessThan(50_000);
  await there.del('k:set');
});

it('bring only the changed values of a document', async () => {
  const items = Array.from({ length: 10_000 }, (_, id) => ({ id, name: `item ${id}` }));
  await there.call('JSON.SET', 'k:shop', '$', JSON.stringify({ items, Zoë: 0, old: 1 }));
  await eventually(() => here.call('JSON.ARRLEN', 'k:shop', '.items'), 10_000);
  const sentBytes = async () => Number(/total_net_output_bytes:(\d+)/.exec(await there.info())![1]);
  const before = await sentBytes();
  await there.call('JSON.DEL', 'k:shop', '$.old');
  await there.call('JSON.NUMINCRBY', 'k:shop', '$.items[?(@.id < 3)].id', 7);
  await there.call('JSON.ARRAPPEND', 'k:shop', '$.items', '{}');
  await there.call('JSON.SET', 'k:shop', '$.Zoë', 1);
  await eventually(() => here.call('JSON.GET', 'k:shop', '.Zoë'), '1');
  expect((await sentBytes()) - before).toBeLessThan(30_000);
  expect(await digest(here)).toBe(await digest(there));
  await there.del('k:shop');
});

it('bring only the changed bytes of a Bloom filter', { tags: 'release' }, async () => {
  await there.call('BF.INSERT', 'k:seen', 'CAPACITY', 1_000_000, 'ITEMS', 'first');
  await eventually(() => here.call('BF.CARD', 'k:seen'), 1);
  const sentBytes = async () => Number(/total_net_output_bytes:(\d+)/.exec(await there.info())![1]);
  const before = await sentBytes();
  const items = Array.from({ length: 2000 }, (_, at) => `item${at}`);
  await there.call('BF.MADD', 'k:seen', ...items);
  await eventually(() => here.call('BF.CARD', 'k:seen'), 2001);
  // The filter has 1.4 MB.
  expect((await sentBytes()) - before).toBeLessThan(200_000);
  expect(await digest(here)).toBe(await digest(there));
  await there.del('k:seen');
});

it('bring what consumer groups of long streams have delivered', async () => {
  const [key, name] = ['k:jobs', 'a group'];
  const value = 'x'.repeat(1000);
  for (let id = 1; id <= 30; id++) await there.xadd(key, `${id}-0`, 'f', value);
  await there.xgroup('CREATE', key, name, '0');
  const read = (consumer: string, ...options: string[]) =>
    there.call(
      'XREADGROUP',
      'GROUP',
      name,
      consumer,
      'COUNT',
      '1',
      ...options,
      'STREAMS',
      key,
      '>',
    );
  const groups = async (client: Redis) => {
    if ((await client.exists(key)) === 0) return null;
    const pending = (await client.xpending(key, name, '-', '+', 99)) as unknown[][];
    const deliveries = pending.map(([id, consumer, , times]) => [id, consumer, times]);
    return [await client.xinfo('GROUPS', key), deliveries];
  };
  const isCopied = async () => {
    const expected = await groups(there);
    await eventually(() => groups(here).catch(String), expected);
  };
  await isCopied();
  for (const change of [
    () => read('one'),
    () => read('two'),
    () => there.xack(key, name, '1-0'),
    () => there.xclaim(key, name, 'three', 0, '2-0'),
    () => read('one', 'NOACK'),
    () => there.multi().xadd(key, '40-0', 'f', value).xdel(key, '4-0').exec(),
    () => there.xgroup('DELCONSUMER', key, name, 'three'),
  ]) {
    await change();
    await isCopied();
  }
  expect(JSON.stringify(await here.xinfo('GROUPS', key))).toContain('"last-delivered-id","3-0"');
});
