/** Who waits for whom: slow and quick searches of one index, and thousands of indexes. */
import { expect, it, vi } from 'vitest';
import { search } from '../../../src/features/search/feature.js';
import { PrefixTree } from '../../../src/features/search/index/prefix-tree.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { Dice, slowDown, times, useLimits } from './searches.js';

const slow = ['FT.SEARCH', 'i', '*', 'SORTBY', 'id', 'NOCONTENT', 'LIMIT', 0, 1, 'TIMEOUT', 0];
const quick = ['FT.SEARCH', 'i', '@id:{7}', 'NOCONTENT'];

async function start() {
  const node = await startNode();
  const client = await node.connect();
  await client.pipeline(times(600, (n) => ['HSET', `k${n}`, 'id', n]));
  await client.pipeline(['FT.CREATE i SCHEMA id TAG'.split(' '), quick]);
  useLimits({ searchStepsPerMs: 1 });
  slowDown(node);
  return node;
}

it('a quick search passes slow ones, which still get their turns', async () => {
  const node = await start();
  let ended = 0;
  const all = Promise.all(times(4, () => node.command(...slow).finally(() => ended++)));
  await pass(100);
  const wrong = node.command('FT.SEARCH', 'i', '(').catch(String);
  expect(await node.command(...quick)).toEqual([1, 'k7']);
  expect(ended).toBe(1);
  expect(await wrong).toContain('Syntax error');
  const askUntilEnd = async () => {
    for (let left = 100; left > 0 && ended < 4; left--) await node.command(...quick);
  };
  await Promise.all(times(3, askUntilEnd));
  expect(ended).toBe(4);
  expect(await all).toEqual(times(4, () => [600, 'k0']));
});

it('a client that has closed its side gets its result only if it holds up nobody', async () => {
  const node = await start();
  const leave = async () => {
    const client = await node.connect();
    const reply = client.reply(...slow);
    client.socket.end();
    return String(await reply);
  };
  expect(await leave()).toBe('600,k0');
  const left = Promise.all(times(5, leave));
  await pass(20);
  expect(await node.command(...slow)).toEqual([600, 'k0']);
  expect(await left).toEqual(times(5, () => expect.stringContaining('has closed its side')));
});

it('a search does not wait until other indexes are built', async () => {
  const node = await start();
  const client = await node.connect();
  await client.pipeline(times(30, (n) => ['FT.CREATE', n, 'SCHEMA', 'id', 'TAG']));
  const { indexes } = node.use(search);
  const before = indexes.sum(({ rows }) => rows.count);
  expect(await client.call(...quick)).toEqual([1, 'k7']);
  expect(indexes.sum(({ rows }) => rows.count) - before).toBeLessThan(30);
});

it('4,096 indexes are small, and a write or search uses only its own', {
  tags: 'release',
  timeout: 60_000,
}, async () => {
  const node = await startNode();
  const client = await node.connect();
  const create = (n: number) => `FT.CREATE ${n} PREFIX 1 k${n}: SCHEMA t TEXT n NUMERIC`.split(' ');
  await client.pipeline(times(4096, create));
  await expect(client.call(...create(4096))).rejects.toThrow('more than 4096 indexes');
  await client.pipeline(times(8192, (n) => ['HSET', `k${n % 4096}:${n}`, 't', 'word', 'n', n]));
  await pass(1000);
  const { indexes } = node.use(search);
  expect(indexes.bytes / 4096).toBeLessThan(24 * 1024);
  const other = indexes.find('71')!;
  const spies = (['index', 'queue'] as const).map((part) => {
    const value = other[part];
    return vi.spyOn(other, part, 'get').mockReturnValue(value);
  });
  await client.call('HSET', 'k7:new', 't', 'word');
  expect(await client.call('FT.SEARCH', 7, 'word', 'LIMIT', 0, 0)).toEqual([3]);
  await pass(1000);
  for (const spy of spies) expect(spy).not.toHaveBeenCalled();
  await client.call('FLUSHALL');
  expect(await client.call('FT._LIST')).toEqual([]);
  expect(indexes.bytes).toBe(0);
});

it('the tree of prefixes finds what a comparison with each one finds', () => {
  const { below, pick } = new Dice(4);
  const draw = () => times(below(6), () => pick(['a', '\xff'])).join('');
  const tree = new PrefixTree<string>();
  const prefixes: string[] = [];
  for (let round = 0; round < 2000; round++) {
    const [removed] = prefixes.splice(below(20), 1);
    if (removed !== undefined) tree.remove(removed, removed);
    else tree.add(prefixes[prefixes.push(draw()) - 1]!, prefixes.at(-1)!);
    const [key, found] = [draw(), [] as string[]];
    tree.eachOf(Buffer.from(`a${key}a`, 'latin1'), 1, 1 + key.length, (each) => found.push(each));
    expect(found).toEqual(prefixes.filter((each) => key.startsWith(each)).sort());
  }
  for (const prefix of prefixes) tree.remove(prefix, prefix);
  expect(tree).toEqual(new PrefixTree());
});
