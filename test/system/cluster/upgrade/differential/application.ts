/** An application that uses one release of the library as the manual recommends. */
import { Keyv } from 'keyv';
import type { RedisClientType } from 'redis';
import type * as current from '../../../../../src/client/index.js';
import { Client, type Cluster, scenario, waitFor } from '../../../../harness/scenario/index.js';

export type Library = typeof current;

export interface Application {
  readonly library: Library;
  readonly Keyv6: typeof Keyv;
  readonly urls: readonly string[];
  readonly client: RedisClientType;
  readonly cache: current.NearCache<unknown>;
  readonly locks: current.Locks;
  /** A Keyv 5 for cached values. */
  readonly keyv: Keyv;
  /** A Keyv 5 for sessions, with `throwOnErrors`. */
  readonly strictKeyv: Keyv;
  readonly keyv6: Keyv;
  /** Workers keep asking for jobs until this is set. */
  isFinishing: boolean;
  /** Returns a store, by default one for sessions. */
  newStore(options?: current.KeyvStoreOptions): current.KeyvStore;
  newClient(): Promise<RedisClientType>;
  /** Executes a write exactly once, from a machine whose network stays up. */
  write(...words: string[]): Promise<void>;
  /** Closes the cache, the locks and the stores. */
  closeTools(): Promise<unknown>;
  closeClients(): Promise<unknown>;
}

/** Prepares keys whose names contain `key`, and returns the call to make during the fault. */
export type Program = (app: Application, key: string) => Promise<() => unknown>;

export async function startApplication(
  library: Library,
  Keyv6: typeof Keyv,
  cluster: Cluster,
): Promise<Application> {
  const client = (await library.connect({ servers: cluster.urls })) as RedisClientType;
  const [cache, locks] = [library.nearCache(client, { prefix: 'near:' }), library.locks(client)];
  const clients = [client];
  const stores: current.KeyvStore[] = [];
  const newStore = (options: current.KeyvStoreOptions = { throwOnErrors: true }) => {
    stores.push(library.keyvStore(client, options));
    return stores.at(-1)!;
  };
  return {
    library,
    Keyv6,
    urls: cluster.urls,
    client,
    cache,
    locks,
    keyv: new Keyv(newStore({ guardFills: true })),
    strictKeyv: new Keyv(newStore(), { throwOnErrors: true }),
    keyv6: new Keyv6(newStore()).on('error', () => {}),
    newStore,
    write: await startWriter(cluster),
    isFinishing: false,
    async newClient() {
      const other = client.duplicate() as RedisClientType;
      clients.push(other);
      await other.connect();
      return other;
    },
    closeTools: () =>
      Promise.all([cache.close(), locks.close(), ...stores.map((each) => each.disconnect())]),
    closeClients: () =>
      Promise.all(clients.filter(({ isOpen }) => isOpen).map((each) => each.close())),
  };
}

async function startWriter({ nodes }: Cluster) {
  const node = nodes.at(-1)!;
  const network = scenario().wires.networkOf({ region: 'elsewhere', enter: (run) => run() });
  const session = String(await node.command('TGCACHE', 'SESSION'));
  let count = 0;
  return async (...words: string[]): Promise<void> => {
    const number = ++count;
    await waitFor('the write', async () => {
      if (!node.isRunning) return null;
      const client = await Client.on(network.connect({ port: node.port }));
      const reply = client.call('TGCACHE', 'ONCE', session, number, ...words);
      return reply.finally(() => client.close());
    });
  };
}
