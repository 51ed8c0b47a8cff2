/** The store under Keyv 6. It is installed here, because cache-manager needs 5 in the project. */
import { createRequire } from 'node:module';
import type { Keyv as Keyv5 } from 'keyv';
import { startLocal } from 'tgcache/testing';
import * as vitest from 'vitest';
import { connect, type KeyvStore, keyvStore } from '../../../src/client/index.js';
import { waitFor } from '../../harness/processes/clusters.js';
import { ClientProject } from './client-project.js';
import { loadKeyvSuites } from './keyv-suite.js';

const { afterAll, afterEach, expect, it } = vitest;
const { keyvApiTests, keyvNamespaceTest, keyvValueTests } = await loadKeyvSuites();
const project = new ClientProject();
await project.install('keyv@6');
const { Keyv } = createRequire(`${project.dir}/`)('keyv') as { Keyv: typeof Keyv5 };
const cluster = await startLocal({ nodes: 1 });
const client = await connect({ servers: [...cluster.urls] });
const stores: KeyvStore[] = [];

function newStore(guardFills = false): KeyvStore {
  stores.push(keyvStore(client, guardFills ? { guardFills } : { throwOnErrors: true }));
  return stores.at(-1)!;
}

afterEach(() => Promise.all(stores.splice(0).map((store) => store.disconnect())));
afterAll(async () => {
  client.destroy();
  project.remove();
  await cluster.stop();
});

/** The suite is that of Keyv 5. This case expects one result, where 6 has one for each key. */
const changedCase = '.deleteMany([keys]) with nonexistent keys resolves to false';
const forKeyv6 = async () =>
  expect(await new Keyv(newStore()).deleteMany(['x', 'y'])).toEqual([false, false]);
const adapted = (name: string, run: () => void) => it(name, name === changedCase ? forKeyv6 : run);
for (const suite of [keyvApiTests, keyvValueTests, keyvNamespaceTest]) {
  vitest.describe(suite.name, () => suite({ ...vitest, it: adapted }, Keyv, newStore));
}

it('clears only its namespace', async () => {
  await cluster.flush();
  const keys = ['k', ':k', 'a::k', 'b::k'];
  const all = [{}, ...['a', 'a:', 'a::b'].map((namespace) => ({ namespace }))].map(
    (options) => new Keyv(newStore(), options),
  );
  for (const keyv of all) {
    for (const each of all) await each.setMany(keys.map((key) => ({ key, value: 1 })));
    await keyv.clear();
    expect(await keyv.hasMany(keys)).not.toContain(true);
    expect(await client.dbSize()).toBe((all.length - 1) * keys.length);
  }
});

it.each([
  [{}, 'keyv:/'],
  [{ namespace: 'n:1' }, 'keyv:/n:1::'],
])('keeps the names of its keys, and guards fills: %o', async (options, start) => {
  const keyv = new Keyv(newStore(true), options);
  await keyv.get(['a', 'b']);
  await client.del(`${start}a`);
  await keyv.setMany(['a', 'b'].map((key) => ({ key, value: 1, ttl: 600_000 })));
  expect(await keyv.get(['a', 'b'])).toEqual([undefined, 1]);
  expect(await client.ttl(`${start}b`)).toBeCloseTo(600, -2);
});

it('fails only calls in an outage, if Keyv has no listener for errors', async () => {
  const store = keyvStore(client, { failFast: true, guardFills: false });
  stores.push(store);
  const keyv = new Keyv(store);
  await cluster.kill('n1');
  await waitFor('the outage', async () => !store.stats.connected || null);
  await expect(keyv.get('k')).rejects.toMatchObject({ code: 'UNREACHABLE' });
});
