/** Keyv's own tests of a store, against a real node. */
import { Keyv } from 'keyv';
import { startLocal } from 'tgcache/testing';
import * as vitest from 'vitest';
import { connect, type KeyvStore, keyvStore } from '../../../src/client/index.js';
import { loadKeyvSuites } from './keyv-suite.js';

let client: Awaited<ReturnType<typeof connect>>;
const stores: KeyvStore[] = [];

vitest.beforeAll(async () => {
  const cluster = await startLocal({ nodes: 1 });
  client = await connect({ servers: [...cluster.urls] });
  return async () => {
    await client.close();
    await cluster.stop();
  };
});
vitest.afterEach(() => Promise.all(stores.splice(0).map((store) => store.disconnect())));

const { default: wholeSuite } = await loadKeyvSuites();
wholeSuite(vitest, Keyv, () => {
  const store = keyvStore(client, { throwOnErrors: true });
  stores.push(store);
  return store;
});
