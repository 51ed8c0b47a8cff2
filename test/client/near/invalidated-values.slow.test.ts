/** A read deletes a value whose tag has been invalidated, and nothing else. */
import { beforeEach, expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { startShards } from '../../harness/scenario/shards.js';
import { cacheAt, outcomeOf } from '../application.js';

beforeEach(hostApplications);

const tags = ['t'];

async function withInvalidatedValue() {
  const node = await startNode();
  const cache = await cacheAt(node);
  const errors: Error[] = [];
  cache.on('error', (error) => errors.push(error));
  await cache.set('k', 'old', { tags });
  await cache.invalidateTags(...tags);
  return { node, cache, errors };
}

it('invalidated values that are read again make space for new ones', async () => {
  const node = await startNode();
  await node.command('CONFIG', 'SET', 'maxkeys', 25);
  const cache = await cacheAt(node);
  for (let round = 0; round < 5; round++) {
    const keys = Array.from({ length: 20 }, (_, nth) => `${round}:${nth}`);
    await Promise.all(keys.map((key) => cache.set(key, 'page', { tags })));
    await cache.invalidateTags(...tags);
    expect(await cache.getMany(keys)).toEqual(new Map());
  }
  await pass(100);
  expect(await node.command('DBSIZE')).toBe(0);
});

it('with shards, only the values of the invalidated tag are deleted', async () => {
  const shards = await startShards(2, { isSpread: true });
  const cache = await cacheAt(shards[0].leader);
  const keys = [...'abcdefgh'];
  for (const [nth, key] of keys.entries()) await cache.set(key, nth, { tags: [`t${nth % 2}`] });
  await cache.invalidateTags('t0');
  await cache.getMany(keys);
  await pass(100);
  const left = await Promise.all(shards.map(({ leader }) => leader.command('KEYS', 'p:?')));
  expect(left.flat().sort()).toEqual(['p:b', 'p:d', 'p:f', 'p:h']);
});

it('a value that is written between the read and the deletion stays', async () => {
  const { node } = await withInvalidatedValue();
  // This cache knows the tag, so it only reads once, and the write follows immediately.
  const cache = await cacheAt(node, { tags });
  await Promise.all([cache.get('k'), pass(0).then(() => cache.set('k', 'new', { tags: [] }))]);
  await pass(100);
  expect(await node.command('INFO', 'commandstats')).toContain('cmdstat_delex:calls=1,');
  expect(await node.command('GET', 'p:k')).toBe('"new"');
});

it.each([
  ['p', ':a:k'],
  ['p:a:', 'k'],
])("a cache with the prefix '%s' leaves another prefix's tagged value", async (prefix, key) => {
  const node = await startNode();
  const [writer, reader] = [await cacheAt(node), await cacheAt(node, { prefix })];
  await writer.set('a:k', 'valid', { tags });
  expect(await reader.get(key)).toBeUndefined();
  await pass(100);
  expect(await writer.get('a:k')).toBe('valid');
});

it("a read doesn't make the cluster refuse the fill of a running load", async () => {
  const { node, cache } = await withInvalidatedValue();
  const loaded = cache.getOrLoad('k', () => pass(500).then(() => 'new'));
  await pass(100);
  expect(await cache.get('k')).toBeUndefined();
  await loaded;
  expect(await node.command('GET', 'p:k')).toBe('"new"');
});

it('a value stays while the invalidation of its tag has only been queued', async () => {
  const node = await startNode();
  const cache = await cacheAt(node);
  cache.on('error', () => {});
  await cache.set('k', 'old', { tags });
  await node.command('ACL', 'SETUSER', 'default', '-del');
  node.crash();
  expect(await outcomeOf(cache.invalidateTags(...tags))).toBe('UNCERTAIN');
  await node.start();
  await pass(2000);
  expect(await cache.get('k')).toBeUndefined();
  await pass(100);
  expect(await node.command('EXISTS', 'p:k')).toBe(1);
});

it('a user that may only read gets its miss without errors, and only tries once', async () => {
  const { node, cache, errors } = await withInvalidatedValue();
  await cache.set('other', 'old', { tags });
  await cache.invalidateTags(...tags);
  await node.command('ACL', 'SETUSER', 'default', '-@write');
  for (const key of ['k', 'other']) {
    expect(await cache.get(key)).toBeUndefined();
    await pass(100);
  }
  expect([await node.command('EXISTS', 'p:k', 'p:other'), errors]).toEqual([2, []]);
  expect(await node.command('INFO', 'errorstats')).toContain('errorstat_NOPERM:count=1\r');
});
