/** The store for Keyv, alone and under cache-manager. Keyv's own suite is a system test. */
import { mock } from 'node:test';
import { createCache } from 'cache-manager';
import { Keyv, type KeyvOptions } from 'keyv';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { codecs, type KeyvStoreOptions, keyvStore } from '../../../src/client/index.js';
import { pendingMax } from '../../../src/client/near/pending-invalidations.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { now, pass, startNode, until } from '../../harness/scenario/index.js';
import { connectTo, outcomeOf, takeWarnings } from '../application.js';

beforeEach(hostApplications);

const forSessions = { throwOnErrors: true };
const unguarded = { failFast: true, guardFills: false };

async function keyvAt(
  node: { url: string },
  options: KeyvOptions = {},
  own: KeyvStoreOptions = forSessions,
) {
  const store = keyvStore(await connectTo(node), own);
  const keyv = new Keyv(store, options);
  onTestFinished(() => keyv.disconnect());
  await until(() => store.stats.connected);
  return keyv;
}

it.each([undefined, {}, { throwOnErrors: false }, { guardFills: false }, { prefix: 'p:' }])(
  'refuses the options %o, and names both configurations',
  async (options) => {
    const client = await connectTo(await startNode());
    expect(() => keyvStore(client, options!)).toThrow(/guardFills: true.*throwOnErrors: true/);
  },
);

it("for sessions, another instance's logout is seen immediately", async () => {
  const [node, warnings] = [await startNode(), takeWarnings()];
  const own = { ...forSessions, whenDisconnected: { staleFor: '1m' } } as const;
  const [keyv, other] = [await keyvAt(node, {}, own), await keyvAt(node)];
  expect(warnings).toEqual([expect.stringContaining('ignores whenDisconnected')]);
  await keyv.set('session', 1);
  await pass(1000);
  expect([await keyv.get('session'), await keyv.has('session')]).toEqual([1, true]);
  await other.delete('session');
  expect([await keyv.get('session'), await keyv.has('session')]).toEqual([undefined, false]);
  expect(keyv.store.stats).toMatchObject({ hits: 0, entries: 0, evictions: 0 });
});

it('for sessions, a failed logout is retried, and a failed write deletes nothing', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node);
  await keyv.setMany(['out', 'in'].map((key) => ({ key, value: 1 })));
  node.crash();
  expect(await Promise.all([keyv.delete('out'), keyv.set('in', 2)])).toEqual([false, false]);
  await node.start();
  await until(() => keyv.store.stats.pendingInvalidations === 0);
  expect(await keyv.get(['out', 'in'])).toEqual([undefined, 1]);
});

it('answers cache-manager from memory until another process changes the value', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node, {}, { guardFills: true });
  const one = createCache({ stores: [await keyvAt(node, {}, { guardFills: true })], ttl: 60_000 });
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

it.each([
  [{ failFast: true }, undefined],
  [unguarded, 'old'],
])('with %o, a value that was deleted while wrap loaded it is %s', async (own, value) => {
  const cache = createCache({ stores: [await keyvAt(await startNode(), {}, own)] });
  await cache.wrap('k', () => cache.del('k').then(() => 'old'));
  expect(await cache.get('k')).toBe(value);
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
  await expect(keyvAt(node, {}, { ...forSessions, prefix: '' })).rejects.toThrow(
    'must not be empty',
  );
  await expect(keyvAt(node, {}, { guardFills: true, failFast: false })).rejects.toThrow('always');
  await expect(keyvAt(node, {}, { ttl: 1 } as never)).rejects.toThrow('unknown option ttl');
});

it('takes each TTL that Keyv takes, and a codec', async () => {
  const node = await startNode();
  const keyv = await keyvAt(
    node,
    {},
    { ...forSessions, prefix: 'p:', codec: codecs.compressed(codecs.text) },
  );
  const left = [];
  for (const ttl of [0, 5000.5, Number.POSITIVE_INFINITY, -1, '7000', '0'] as number[]) {
    expect(await keyv.set('k', 'x'.repeat(5000), ttl)).toBe(true);
    expect(await node.command('STRLEN', 'p:keyv/keyv:k')).toBeLessThan(100);
    left.push(await node.command('TTL', 'p:keyv/keyv:k'));
  }
  expect(left).toEqual([-1, 5, -1, -2, 7, -1]);
});

it('emits the error of a read that Keyv takes for a miss', async () => {
  const keyv = await keyvAt(await startNode());
  const errors: unknown[] = [];
  keyv.on('error', (error) => errors.push(error));
  await keyv.disconnect();
  expect(await keyv.get('k')).toBeUndefined();
  expect(errors).toMatchObject([{ code: 'CLOSED' }]);
});

it('takes a new namespace until its first use', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node);
  keyv.namespace = 'users';
  expect(keyv.store.setMany).toBeUndefined();
  expect(await keyv.setMany([{ key: 'k', value: 1 }])).toEqual([true]);
  expect(await keyv.has(['k', 'other'])).toEqual([true, false]);
  expect(await node.command('KEYS', '*')).toEqual(['keyv:users/users:k']);
  expect(() => Object.assign(keyv, { namespace: 'late' })).toThrow("the namespace 'users'");
});

it('keeps a session whose write comes after disconnect', async () => {
  const node = await startNode();
  const [closing, other] = [await keyvAt(node), await keyvAt(node)];
  await closing.set('session', 'old');
  await closing.disconnect();
  expect([await closing.set('session', 'new'), await other.get('session')]).toEqual([false, 'old']);
  expect(await closing.delete('session')).toBe(true);
});

it('for sessions, reads and the write after a miss wait for the cluster', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node);
  await keyv.set('session', 1);
  await keyv.get('new');
  node.pause();
  await pass(2000);
  const calls = Promise.all([keyv.get('session'), keyv.has('session'), keyv.set('new', 2)]);
  await pass(5000);
  node.resume();
  expect(await calls).toEqual([1, true, true]);
});

it('answers direct calls to has and hasMany while Keyv 5 is attached', async () => {
  const keyv = await keyvAt(await startNode());
  await keyv.set('k', 1);
  const wrapper = { has: (key: string) => keyv.store.has(key) };
  expect(await wrapper.has('keyv:k')).toBe(true);
  expect(await keyv.store.hasMany(['keyv:k', 'keyv:other'])).toEqual([true, false]);
});

it.each([true, false])('with throwOnErrors: %s, hasMany is batched', async (throwOnErrors) => {
  const node = await startNode();
  const own = throwOnErrors ? forSessions : { guardFills: true };
  const keyv = await keyvAt(node, { throwOnErrors }, own);
  await keyv.set('a', 1);
  expect(await keyv.hasMany(['a', 'b'])).toEqual([true, false]);
  node.crash();
  const beganMs = now();
  const outcomes = await Promise.all([keyv.has('k'), keyv.hasMany([...'xyz'])].map(outcomeOf));
  expect(outcomes).toEqual(throwOnErrors ? ['TIMEOUT', 'TIMEOUT'] : [false, [false, false, false]]);
  expect(now() - beganMs).toBeLessThan(11_000);
});

it("a test can stub a store's method before Keyv attaches it", async () => {
  const store = keyvStore(await connectTo(await startNode()), forSessions);
  onTestFinished(() => store.disconnect());
  const clear = mock.method(store, 'clear', async () => {});
  const keyv = new Keyv(store);
  await keyv.set('k', 1);
  await keyv.clear();
  expect([clear.mock.callCount(), await keyv.get('k')]).toEqual([1, 1]);
});

const forCaches = ['guardFills', 'retryInvalidations'];
it.each(forCaches)('with %s, leaves no stale value after disconnect', async (option) => {
  const client = await connectTo(await startNode());
  const store = keyvStore(client, { ...forSessions, [option]: true });
  for (const key of 'abcd') await store.set(key, 'old');
  await store.disconnect();
  expect(await Promise.all([store.delete('a'), store.delete('b')])).toEqual([true, true]);
  await expect(store.set('c', 'new')).rejects.toMatchObject({ code: 'CLOSED' });
  expect(await client.keys('*')).toEqual(['keyv:/d']);
  await store.clear();
  expect(await client.keys('*')).toEqual([]);
  await client.close();
  await expect(store.delete('a')).rejects.toMatchObject({ code: 'CLOSED' });
});

it.each([unguarded, { guardFills: true }])(
  'with %o, only writes wait in an outage',
  async (own) => {
    const node = await startNode();
    const keyv = await keyvAt(node, {}, { ...own, whenDisconnected: { staleFor: '1m' } });
    const cache = createCache({ stores: [keyv] });
    await cache.wrap('near', () => 'old');
    await pass(500);
    node.crash();
    await pass(2000);
    const beganMs = now();
    for (const key of 'abc') {
      expect(await cache.wrap(key, () => 'row')).toBe('row');
      expect(await cache.wrap('near', () => 'row')).toBe('old');
    }
    expect(now() - beganMs).toBeLessThan(600);

    const write = keyv.set('session', 1);
    await pass(3000);
    await node.start();
    expect(await write).toBe(true);
  },
);

it('a guarded write after a failed read leaves no old value after the outage', async () => {
  const node = await startNode();
  const keyv = await keyvAt(node, {}, { guardFills: true });
  await keyv.set('k', 'old');
  node.crash();
  await pass(2000);
  expect([await keyv.get('k'), await keyv.set('k', 'new')]).toEqual([undefined, false]);
  await pass(15_000);
  await node.start();
  await until(() => keyv.store.stats.connected && keyv.store.stats.pendingInvalidations === 0);
  expect(await node.command('GET', 'keyv:keyv/keyv:k')).toBeNull();
});

it('too many failed deletions clear no other namespace', async () => {
  const before = { ...pendingMax };
  onTestFinished(() => void Object.assign(pendingMax, before));
  Object.assign(pendingMax, { keys: 1 });
  const node = await startNode();
  const keyv = await keyvAt(node, {}, { guardFills: true });
  await node.command('MSET', 'keyv:keyv/keyv:k', 'v', 'keyv:sessions/k', 'v');
  node.crash();
  expect(await keyv.delete(['a', 'b'])).toBe(false);
  await node.start();
  await until(() => keyv.store.stats.pendingInvalidations === 0);
  expect(await node.command('KEYS', '*')).toEqual(['keyv:sessions/k']);
});
