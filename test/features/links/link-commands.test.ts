/** TGCACHE LINK and LINK-READ, as operators and other clusters send them. */

import type { Redis } from 'ioredis';
import { beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import { linkLimits } from '../../../src/features/links/limits.js';
import type { BatchHead, LinkRequest } from '../../../src/features/links/link-messages.js';
import { NoAnswer } from '../../../src/features/links/link-status.js';
import { pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { countWrites, eventually } from '../../harness/scenario/situations.js';
import { setLimits } from '../../harness/set-limits.js';

let node: ScenarioNode;
let redis: Redis;
let reader: Redis;

beforeAll(async () => {
  node = await startNode();
  redis = node.ioredis();
  reader = node.ioredis();
});
beforeEach(async () => void (await redis.flushall()));

const link = (...words: string[]) => redis.call('TGCACHE', 'LINK', ...words);

const request: LinkRequest = {
  reader: 'us',
  source: 'eu',
  linked: ['a:', 'b:'],
  prefixes: ['a:', 'b:'],
  from: null,
  has: [],
  copies: [],
  copiesAgain: false,
  bytesPerSecond: 0,
  homes: {},
  lastHomeOf: [],
  takesRefused: true,
};

it('a cluster of a release that is too old is told to upgrade', async () => {
  const { takesRefused: _, lastHomeOf: __, ...old } = request;
  await expect(reader.call('TGCACHE', 'LINK-READ', 'OPEN', JSON.stringify(old))).rejects.toThrow(
    'ERR the copying cluster runs a release that is too old: upgrade it to 0.15.0 or later',
  );
});

async function open(asked: Partial<LinkRequest> = {}, client = reader) {
  const text = JSON.stringify({ ...request, ...asked });
  return JSON.parse(String(await client.call('TGCACHE', 'LINK-READ', 'OPEN', text)));
}

/** `us` begins to copy a prefix from here, and then reports that another cluster is its home. */
async function hearOf(prefix: string, home: string): Promise<void> {
  const linked = { linked: [prefix], prefixes: [prefix] };
  await open(linked);
  await open({ ...linked, homes: { [prefix]: { home, epoch: 9, via: [] } } });
}

interface Batch extends BatchHead {
  readonly keys: readonly string[];
}

/** A log index that says that the other cluster has everything. */
const everything = String(1e12);

async function next(...missing: string[]): Promise<Batch> {
  const reply = await reader.call('TGCACHE', 'LINK-READ', 'NEXT', everything, ...missing);
  const [head, ...words] = reply as string[];
  return { ...JSON.parse(head!), keys: words.filter((_, at) => at % 3 === 1) };
}

it('explains what is wrong with a new link', async () => {
  const cases: [string[], RegExp][] = [
    [['eu', 'host', 'PREFIX', 'a:'], /'host' is no address/],
    [['e u', 'host:1', 'PREFIX', 'a:'], /'e u' is not a name/],
    [['eu', 'host:1'], /at least one PREFIX/],
    [['eu', 'host:1', 'AS', 'us'], /at least one PREFIX/],
    [['eu', 'host:1', 'PREFIX', 'a:', 'PREFIX', 'a:b'], /'a:b' is a part of 'a:'/],
    [['eu', 'host:1', 'PREFIX', 'a:*'], /'a:\*' is a pattern/],
    [['eu', 'host:1', 'PREFIX', 'a:', 'RATE', 'fast'], /RATE is a number/],
    [['eu', 'host:1', 'PREFIX', 'a:'], /has no name yet/],
  ];
  for (const [words, error] of cases) {
    await expect(link('ADD', ...words), words.join(' ')).rejects.toThrow(error);
  }
  await expect(link('PAUSE', 'none')).rejects.toThrow(/there is no link 'none'/);
  await expect(link('HOME', 'a:', 'us')).rejects.toThrow(/no link has the prefix/);
  await redis.set('a:1', 'x');
  const words = ['asia', 'host:1', 'AS', 'eu', 'PREFIX', 'a:'];
  await expect(link('ADD', ...words)).rejects.toThrow(/there are keys under these prefixes/);
  expect(await link('ADD', ...words, 'REPLACE')).toBe('OK');
  await expect(link('ADD', 'x', 'host:1', 'PREFIX', 'a:1', 'REPLACE')).rejects.toThrow(
    /is a part of/,
  );
  expect(JSON.parse(String(await link('LIST')))).toMatchObject({
    name: 'eu',
    links: [{ name: 'asia', servers: 'host:1', prefixes: ['a:'] }],
  });
  await expect(link('REMOVE', 'asia')).rejects.toThrow(/the link is removed, but the cluster/);
  expect(JSON.parse(String(await link('LIST')))).toMatchObject({ links: [] });
});

it('learns the epoch of its own home from a cluster that still knows it', async () => {
  const client = node.ioredis();
  const homes = { 'c:': { home: 'eu', epoch: 5, via: [] } };
  const linked = { linked: ['c:'], prefixes: ['c:'] };
  await open({ reader: 'asia', ...linked }, client);
  expect(node.machine.clusterSetting('link-home:c:')).toContain('"epoch":1');
  await open({ reader: 'asia', ...linked, homes }, client);
  expect(node.machine.clusterSetting('link-home:c:')).toContain('"epoch":5');
  await link('REMOVE', 'asia');
  expect(node.machine.clusterSetting('link-home:c:')).toBeNull();
  await open({ reader: 'asia', ...linked, homes }, client);
  expect(node.machine.clusterSetting('link-home:c:')).toContain('"epoch":5');
  await link('REMOVE', 'asia');
  client.disconnect();
});

it('sends all keys, then changes, and continues after a position', async () => {
  await redis.mset('a:1', '1', 'a:2', '2', 'b:1', '3', 'other', 'x');
  const { cluster, served } = await open();
  expect(served).toEqual(['a:', 'b:']);
  const first = await next();
  expect(first).toMatchObject({ isFirst: true, copying: ['a:', 'b:'] });
  expect(first.homes['a:']).toEqual({
    home: 'eu',
    epoch: 1,
    via: ['eu'],
    line: expect.any(String),
  });
  expect([...first.keys].sort()).toEqual(['a:1', 'a:2', 'b:1']);
  expect(await next()).toMatchObject({ isFirst: false, copying: [], keys: [] });
  const changes = next();
  await redis.multi().set('a:3', '1').del('a:1').set('other', 'y').exec();
  const batch = await changes;
  expect(batch).toMatchObject({ behind: 0, keys: ['a:3', 'a:1'] });
  await redis.set('b:2', '1');
  const has = ['a:', 'b:'];
  await open({ from: { cluster, at: batch.at }, has });
  expect((await next()).keys).toEqual(['b:2']);
  expect((await next('0', 'a:2', '0', 'a:none')).keys).toEqual(['a:2', 'a:none']);
  await redis.flushall();
  await expect(next()).rejects.toThrow(/^TOOOLD/);
  await expect(open({ from: { cluster, at: batch.at }, has })).rejects.toThrow(/^TOOOLD/);
  await open({ from: { cluster, at: batch.at }, has, copiesAgain: true });
  expect(await next()).toMatchObject({ isFirst: true });
});

it('says that it works and lacks keys while its limit allows no more', async () => {
  // A new leader logs its history in its first seconds, which would count as an entry.
  await pass(10_000);
  await open({ bytesPerSecond: 1 });
  for (const _ of ['the copy', 'its end']) await next();
  await redis.mset('a:1', 'x', 'a:2', 'x');
  expect(await next()).toMatchObject({ keys: ['a:1'], behind: 1 });
  expect(await next()).toMatchObject({ keys: [], behind: 1 });
});

it('deletes a copy of a key that the home has evicted before', async () => {
  await open();
  await next();
  await next();
  const changes = next();
  expect(await redis.del('a:evicted')).toBe(0);
  expect((await changes).keys).toEqual(['a:evicted']);
});

it('refuses users that may not read all keys, and other names', async () => {
  await redis.call('ACL', 'SETUSER', 'link', 'on', '>pw', '~a:*', '+tgcache|link-read');
  const client = node.ioredis({
    username: 'link',
    password: 'pw',
    enableReadyCheck: false,
  });
  await expect(open({}, client)).rejects.toThrow(/^NOPERM .* 'b:'/);
  await expect(client.call('TGCACHE', 'LINK', 'LIST')).rejects.toThrow(/^NOPERM/);
  expect(await open({ linked: ['a:'], prefixes: ['a:'] }, client)).toMatchObject({
    served: ['a:'],
  });
  const read = (...words: string[]) => client.call('TGCACHE', 'LINK-READ', ...words);
  await redis.set('secret', 'x');
  await expect(read('NEXT', '0', '0', 'secret')).rejects.toThrow(/keys under the prefixes/);
  await expect(read('NEXT', '0', '99', 'a:1')).rejects.toThrow(/keys under the prefixes/);
  await expect(read('HOME', 'b:', 'us')).rejects.toThrow(/^NOPERM .* 'b:'/);
  await open();
  await expect(read('CLOSE', 'us')).rejects.toThrow(/^NOPERM .* 'b:'/);
  await expect(read('DIGEST', 'a b')).rejects.toThrow(/'a b' is not an encoded prefix/);
  await redis.call('ACL', 'SETUSER', 'link', '-@all', '+@read');
  await expect(read('DIGEST', 'a:')).rejects.toThrow(/^NOPERM/);
  client.disconnect();
  await expect(open({ source: 'asia' })).rejects.toThrow(/this cluster is called 'eu'/);
});

it('sends nothing more when its user has lost the permission for the keys', async () => {
  await redis.call('ACL', 'SETUSER', 'link', 'reset', 'on', '>pw', '~a:*', '+tgcache|link-read');
  const client = node.ioredis({ username: 'link', password: 'pw', enableReadyCheck: false });
  onTestFinished(() => client.disconnect());
  const read = (...words: string[]) => client.call('TGCACHE', 'LINK-READ', ...words);
  await open({ linked: ['a:'], prefixes: ['a:'] }, client);
  for (const _ of ['the copy', 'its end']) await read('NEXT', '0');
  await redis.call('ACL', 'SETUSER', 'link', 'resetkeys', '~other:*');
  await redis.set('a:1', 'secret');
  await expect(read('NEXT', '0')).rejects.toThrow(/^NOPERM the user 'link' may not read .* 'a:'/);
  await redis.call('ACL', 'SETUSER', 'link', '~a:*');
  // The changes of the refused batch are not skipped: the link has to begin at its position.
  await expect(read('NEXT', '0')).rejects.toThrow(/send TGCACHE LINK-READ OPEN first/);
});

it('changes links only for users that may write all their keys', async () => {
  const rules = ['~f:*', '%R~g:*', '+tgcache|link'];
  await redis.call('ACL', 'SETUSER', 'operator', 'reset', 'on', '>pw', ...rules);
  const client = node.ioredis({ username: 'operator', password: 'pw', enableReadyCheck: false });
  onTestFinished(() => client.disconnect());
  const change = (...words: string[]) => client.call('TGCACHE', 'LINK', ...words);
  const add = (...prefixes: string[]) => [
    'ADD',
    'sa',
    'host:1',
    'DROP',
    'REPLACE',
    ...prefixes.flatMap((one) => ['PREFIX', one]),
  ];
  const denied = /^NOPERM the user 'operator' may not write all keys that begin with 'g:'/;
  await redis.set('g:1', 'x');
  await expect(change(...add('f:', 'g:'))).rejects.toThrow(denied);
  expect(await change(...add('f:'))).toBe('OK');
  expect(await change('PAUSE', 'sa')).toBe('OK');
  await link(...add('f:', 'g:'));
  for (const words of [
    ...['PAUSE', 'RESUME', 'COPY', 'REMOVE'].map((what) => [what, 'sa']),
    add('f:'),
    ['HOME', 'g:', 'eu'],
    ['HOME', 'g:', 'eu', 'FORCE', 'INCOMPLETE'],
  ]) {
    await expect(change(...words), words.join(' ')).rejects.toThrow(denied);
  }
  await expect(change('COMPARE', 'sa', 'h:')).rejects.toThrow(/^NOPERM .* may not read .* 'h:'/);
  await expect(change('constructor', 'sa')).rejects.toThrow(/^ERR syntax error/);
  await link('REMOVE', 'sa').catch(() => {});
});

it('stores nothing of a request that has another form', async () => {
  const home = { home: 'asia', epoch: 9, via: [] };
  for (const wrong of [
    { homes: { 'a:': { ...home, home: '\u0122' } } },
    { homes: { 'a:': null } },
    { homes: { 'a:': { ...home, epoch: 1e300 } } },
    { reader: 'u\ns' },
    { source: '' },
    { linked: ['a\n'] },
    { linked: ['a:'], prefixes: ['a:', 'b:'] },
    { from: { cluster: 'c', at: '1/x' } },
  ] as unknown as Partial<LinkRequest>[]) {
    const text = JSON.stringify(wrong);
    await expect(open(wrong), text).rejects.toThrow(
      /^ERR the request of the link is wrong: the field '\w+'/,
    );
  }
  await expect(reader.call('TGCACHE', 'LINK-READ', 'OPEN', 'x')).rejects.toThrow(/is wrong/);
});

it('ends a connection whose cluster was removed, as its changes are not recorded', async () => {
  await open();
  await next();
  await next();
  await reader.call('TGCACHE', 'LINK-READ', 'CLOSE', 'us');
  await expect(next()).rejects.toThrow(/^REOPEN/);
});

it('sends no values that cannot follow as fast as they change', async () => {
  const long = 'x'.repeat(500_000);
  await open();
  await next();
  await next();
  await redis.set('a:long', long);
  const { at, keys } = await next();
  expect(keys).toEqual(['a:long']);
  await redis.set('a:long', long);
  await redis.set('a:short', '1');
  const batch = await next();
  expect(batch.keys).toEqual(['a:short']);
  expect(Number.parseInt(batch.at, 10)).toBeLessThan(Number.parseInt(at, 10) + 2);
  await eventually(async () => (await next()).keys, ['a:long']);
});

it('leaves no prefix with a home elsewhere and no link', async () => {
  const add = (...prefixes: string[]) =>
    link('ADD', 'asia', 'host:1', 'DROP', ...prefixes.flatMap((prefix) => ['PREFIX', prefix]));
  await hearOf('c:', 'asia');
  await add('c:', 'd:');
  await expect(redis.set('c:1', 'x')).rejects.toThrow(/^NOTHOME/);
  await expect(link('ADD', 'asia', 'host:1', 'PREFIX', 'd:')).rejects.toThrow(
    /the link 'asia' also has 'c:': name all its prefixes/,
  );
  await expect(add('d:')).rejects.toThrow(/the cluster 'us' copies 'c:' from here/);
  await expect(link('REMOVE', 'asia')).rejects.toThrow(/the cluster 'us' copies 'c:' from here/);
  await reader.call('TGCACHE', 'LINK-READ', 'CLOSE', 'us');
  await expect(redis.set('c:1', 'x')).rejects.toThrow(/^NOTHOME/);
  await add('d:');
  expect(await redis.set('c:1', 'x')).toBe('OK');
  await expect(link('REMOVE', 'asia')).rejects.toThrow(/the link is removed/);
});

it('keeps the home if the other cluster lacks changes, or this one would not follow', async () => {
  await open();
  await expect(link('HOME', 'a:', 'us')).rejects.toThrow(
    /'eu' has no active link for 'a:', and would not/,
  );
  await redis.set('a:1', 'a link back replaces no keys of the home');
  const another = link('ADD', 'asia', 'host:1', 'PREFIX', 'a:');
  await expect(another).rejects.toThrow(/there are keys under these prefixes/);
  const add = () => link('ADD', 'us', 'host:1', 'PREFIX', 'a:', 'PREFIX', 'b:');
  await add();
  await link('PAUSE', 'us');
  await add();
  await expect(link('HOME', 'a:', 'us')).rejects.toThrow(/'eu' has no active link for 'a:'/);
  await link('RESUME', 'us');
  await expect(link('HOME', 'a:', 'us')).rejects.toThrow(/'us' does not have all changes/);
  await expect(link('HOME', 'a:', 'ap')).rejects.toThrow(/'ap' has no link for 'a:' from the home/);
  expect(await redis.set('a:1', 'x')).toBe('OK');
});

it('LINK-WAIT gives other nodes time to answer, also when its own is nearly over', async () => {
  await open();
  await redis.set('a:1', 'x');
  const limitsMs: number[] = [];
  const askAll = vi.spyOn(node.server.peerRpc, 'callAll');
  onTestFinished(() => askAll.mockRestore());
  askAll.mockImplementation(async (_about, _details, msMax) => {
    // Periodic checks ask without a limit of their own.
    if (msMax !== undefined) limitsMs.push(msMax);
    return new Map();
  });
  expect(await redis.call('TGCACHE', 'LINK-WAIT', 'us', '400')).toBe(0);
  expect(limitsMs.length).toBeGreaterThan(1);
  expect(Math.min(...limitsMs)).toBeGreaterThanOrEqual(50);
});

it('sends held values at once when the home moves', async () => {
  const { linkWholeBytesPerMs } = linkLimits;
  onTestFinished(() => setLimits({ linkWholeBytesPerMs }));
  setLimits({ linkWholeBytesPerMs: 1 });
  const long = 'x'.repeat(500_000);
  await open();
  await next();
  await next();
  await redis.set('a:held', long);
  expect((await next()).keys).toEqual(['a:held']);
  await redis.set('a:held', long);
  await redis.set('a:short', '1');
  expect((await next()).keys).toEqual(['a:short']);
  await link('HOME', 'a:', 'us');
  const { keys, homes } = await next();
  expect(keys).toEqual(['a:held']);
  expect(homes['a:']).toMatchObject({ home: 'us' });
  expect(await reader.call('TGCACHE', 'LINK-READ', 'HOME', 'a:', 'us')).toBe('OK');
  await link('HOME', 'a:', 'eu', 'FORCE');
});

it('takes over only from a lost home, and without all keys only if that is allowed', async () => {
  await hearOf('e:', 'af');
  await link('ADD', 'af', 'host:1', 'PREFIX', 'e:');
  const asked = reader.call('TGCACHE', 'LINK-READ', 'HOME', 'e:', 'af');
  await expect(asked).rejects.toThrow(/'eu' has not become the home yet/);
  await link('PAUSE', 'af');
  await expect(link('HOME', 'e:', 'eu')).rejects.toThrow(/the link from 'af' is paused/);
  await expect(link('HOME', 'e:', 'eu', 'FORCE')).rejects.toThrow(/not all of the keys under 'e:'/);
  await expect(redis.set('e:1', 'x')).rejects.toThrow(/^NOTHOME/);
  expect(await link('HOME', 'e:', 'eu', 'FORCE', 'INCOMPLETE')).toBe('OK');
  expect(await redis.set('e:1', 'x')).toBe('OK');
});

it('says whether a home may move that has not answered', async () => {
  await hearOf('i:', 'sa');
  await link('ADD', 'sa', 'host:1', 'PREFIX', 'i:');
  const ask = vi.spyOn(node.use(features.links).linkClients, 'ask');
  onTestFinished(() => ask.mockRestore());
  for (const [answer, shown] of [
    [
      new NoAnswer('silence', { wasSent: false }),
      /^ERR the home stays in the cluster 'sa'.*: silence\. Only if .* FORCE/,
    ],
    [
      new NoAnswer('silence', { wasSent: true }),
      /^UNCERTAIN the cluster 'sa' has not answered, so .* may/,
    ],
    [new Error('CLUSTERDOWN no leader'), /^CLUSTERDOWN the cluster 'sa' answered: no leader/],
    [new Error("ERR the cluster 'eu' lacks"), /^ERR the cluster 'eu' lacks/],
  ] as const) {
    ask.mockResolvedValue(answer);
    await expect(link('HOME', 'i:', 'eu')).rejects.toThrow(shown);
  }
  await reader.call('TGCACHE', 'LINK-READ', 'CLOSE', 'us');
  await link('REMOVE', 'sa').catch(() => {});
});

it('replaces copies by those from the same home without a question', async () => {
  const known = { home: 'sa', epoch: 9, via: [] };
  await redis.set('j:1', 'x');
  await hearOf('j:', 'sa');
  expect(
    JSON.parse(String(await reader.call('TGCACHE', 'LINK-READ', 'HOMES', 'j:', 'k:'))),
  ).toEqual({ homes: { 'j:': { ...known, line: expect.any(String) } }, origins: {} });
  const ask = vi.spyOn(node.use(features.links).linkClients, 'ask');
  onTestFinished(() => ask.mockRestore());
  const add = () => link('ADD', 'oc', 'host:1', 'PREFIX', 'j:');
  // The key was written here, so it only counts as a copy once a link may replace it.
  ask.mockResolvedValue(JSON.stringify({ homes: { 'j:': known }, origins: {} }));
  await expect(add()).rejects.toThrow(/there are keys under these prefixes/);
  await link('ADD', 'sa', 'host:1', 'PREFIX', 'j:', 'REPLACE');
  for (const answer of [
    new NoAnswer('silence', { wasSent: false }),
    JSON.stringify({ homes: { 'j:': { ...known, home: 'oc' } }, origins: {} }),
    'a wrong answer',
  ]) {
    ask.mockResolvedValue(answer);
    await expect(add(), String(answer)).rejects.toThrow(/there are keys under these prefixes/);
  }
  ask.mockResolvedValue(JSON.stringify({ homes: { 'j:': known }, origins: {} }));
  expect(await add()).toBe('OK');
  await reader.call('TGCACHE', 'LINK-READ', 'CLOSE', 'us');
  await link('REMOVE', 'oc');
  await link('REMOVE', 'sa');
});

it('moves a home once if two operators move it at the same time', async () => {
  await open();
  await open({ reader: 'ap' }, redis);
  await next();
  await redis.call('TGCACHE', 'LINK-READ', 'NEXT', everything);
  node.disk.hold();
  const writes = countWrites(node);
  const first = link('HOME', 'b:', 'us');
  await until(() => writes() === 1);
  const second = reader.call('TGCACHE', 'LINK', 'HOME', 'b:', 'ap');
  second.catch(() => {});
  await until(() => writes() === 2);
  node.disk.release();
  expect(await first).toBe('OK');
  await expect(second).rejects.toThrow(/the home has just moved to the cluster 'us'/);
});
