/** The store for Keyv, alone and under cache-manager. Keyv's own suite is a system test. */
import { createCache } from 'cache-manager';
import { Keyv, type KeyvOptions } from 'keyv';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { codecs, type KeyvStoreOptions, keyvStore } from '../../src/client/index.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, startNode, until } from '../harness/scenario/index.js';
import { connectTo } from './application.js';

beforeEach(hostApplications);

async function keyvAt(node: { url: string }, options: KeyvOptions = {}, own?: KeyvStoreOptions) {
  const store = keyvStore(await connectTo(node), own);
  const keyv = new Keyv(store, options);
  onTestFinished(() => keyv.disconnect());
  await until(() => store.stats.connected);
  return keyv;
}

it('answers cache-manager from memory until another process changes the value', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node);
  const one = createCache({ stores: [await keyvAt(node)], ttl: 60_000 });
  const other = createCache({ stores: [keyv] });
  const load = vi.fn(() => ({ name: 'Ada' }));
  for (const cache of [one, other, other]) {
    expect(await cache.wrap('7', load)).toEqual({ name: 'Ada' });
  }
  expect(load).toHaveBeenCalledOnce();
  expect(keyv.store.stats).toMatchObject({ hits: 1, misses: 1 });
  expect(await node.command('TTL', 'keyv:keyv/keyv:7')).toBe(60);
  await one.mset([{ key: '7', value: 'new' }]);
  await pass(1000);
  expect(await other.mget(['7', '8'])).toEqual(['new', undefined]);
  await one.mdel(['7', '8']);
  await pass(1000);
  expect(await other.get('7')).toBeUndefined();
});

it('cannot keep wrap from storing a value that was deleted during its load', async () => {
  const cache = createCache({ stores: [await keyvAt(await startNode())] });
  await cache.wrap('k', () => cache.del('k').then(() => 'old'));
  expect(await cache.get('k')).toBe('old');
});

it.each([true, false])('clears only its namespace, with useKeyPrefix %s', async (useKeyPrefix) => {
  const node = await startNode();
  const names = ['', '*', 'a', 'a:b', 'a/b', 'a%2Fb', 'ab'];
  const all = await Promise.all(
    names.map((namespace) => keyvAt(node, { namespace, useKeyPrefix })),
  );
  const foreign = ['k', 'a:k', 'keyv:k', 'keyv::keyv:k'];
  for (const key of foreign) await node.command('SET', key, 'v');
  for (const [at, keyv] of all.entries()) await keyv.set('k', at);
  for (const [at, keyv] of all.entries()) {
    expect(await keyv.get('k')).toBe(at);
    await keyv.clear();
    expect(await keyv.get('k')).toBeUndefined();
    expect(await node.command('DBSIZE')).toBe(foreign.length + all.length - at - 1);
  }
});

it('refuses a second namespace, an empty prefix and unknown options', async () => {
  const node = await startNode();
  const { store } = await keyvAt(node, { namespace: 'a' });
  expect(() => new Keyv({ store, namespace: 'b' })).toThrow("already has the namespace 'a'");
  expect(new Keyv({ store, namespace: 'a' }).store.namespace).toBe('a');
  await expect(keyvAt(node, {}, { prefix: '' })).rejects.toThrow('must not be empty');
  await expect(keyvAt(node, {}, { ttl: 1 } as never)).rejects.toThrow('unknown option ttl');
});

it('takes each TTL that Keyv takes, and a codec', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node, {}, { prefix: 'p:', codec: codecs.compressed(codecs.text) });
  const left = [];
  for (const ttl of [0, 5000.5, Number.POSITIVE_INFINITY, -1]) {
    expect(await keyv.set('k', 'x'.repeat(5000), ttl)).toBe(true);
    expect(await node.command('STRLEN', 'p:keyv/keyv:k')).toBeLessThan(100);
    left.push(await node.command('TTL', 'p:keyv/keyv:k'));
  }
  expect(left).toEqual([-1, 5, -1, -2]);
});

it('emits the error of a read that Keyv takes for a miss', async () => {
  const keyv = await keyvAt(await startNode());
  const errors: unknown[] = [];
  keyv.on('error', (error) => errors.push(error));
  await keyv.disconnect();
  expect(await keyv.get('k')).toBeUndefined();
  expect(errors).toMatchObject([{ code: 'CLOSED' }]);
});
