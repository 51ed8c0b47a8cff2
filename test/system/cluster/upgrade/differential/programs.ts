/** Small programs that cover the library's public calls. A name begins with the call it covers. */
import { Keyv } from 'keyv';
import { outcomeOf } from '../../../../client/application.js';
import { pass } from '../../../../harness/scenario/index.js';
import type { Application, Program } from './application.js';

type Client = Application['client'];
type Call<Target> = (target: Target, key: string, app: Application) => unknown;

/** This takes nine seconds on the slow link, which is just within the default timeout. */
const large = 'x'.repeat(450_000);

function group<Target>(
  name: string,
  prepare: (app: Application, key: string) => Promise<Target>,
  calls: Record<string, Call<Target>>,
): [string, Program][] {
  return Object.entries(calls).map(([method, call]) => [
    `${name}.${method}`,
    async (app, key) => {
      const target = await prepare(app, key);
      return () => call(target, key, app);
    },
  ]);
}

async function withValue<Target extends { set(key: string, value: string): unknown }>(
  target: Target,
  key: string,
  value = '1',
): Promise<Target> {
  await target.set(key, value);
  return target;
}

/** The client handles commands by their kind, so one command stands for each kind. */
const client = [
  ...group('client', (app, key) => withValue(app.client, key), {
    get: (client, key) => client.get(key),
    incr: (client, key) => client.incr(key),
    getDel: (client, key) => client.getDel(key),
    'lPop of a string': (client, key) => client.lPop(key),
    sendCommand: (client, key) => client.sendCommand(['EXPIRE', key, '3600']),
    eval: (client, key) => client.eval("return redis.call('INCR', KEYS[1])", { keys: [key] }),
    multi: (client, key) => client.multi().incr(key).get(key).exec(),
    execAsPipeline: (client, key) => client.multi().incr(key).get(key).execAsPipeline(),
    withTypeMapping: (client, key) => client.withTypeMapping({ 36: Buffer }).get(key),
    scan: (client, key) => client.scan('0', { MATCH: key, COUNT: 10_000 }),
    xRead: (client, key) => client.xRead({ key: `${key}stream`, id: '0' }),
    ref: (client) => [client.unref(), client.ref()],
    duplicate: async (_, key, app) => (await app.newClient()).get(key),
    connect: async (_, __, { library, urls }) => (await library.connect({ servers: urls })).quit(),
  }),
  // These calls would affect the other users of a shared client.
  ...group('client', async (app, key) => withValue(await app.newClient(), key), {
    publish: (client, key) => client.publish(key, 'message'),
    select: (client, key) => Promise.all([client.select(1), client.get(key)]),
    watch: (client, key) => client.watch(key).then(() => client.multi().incr(key).exec()),
    blPop: (client, key) => client.blPop(`${key}empty`, 2),
    'xRead with BLOCK': (client, key) => client.xRead({ key: `${key}s`, id: '$' }, { BLOCK: 500 }),
    'set of a large value': (client, key) => client.set(key, large),
    close: (client, key) => Promise.all([client.incr(key), client.close()].map(outcomeOf)),
    destroy: (client, key) => Promise.all([client.incr(key), client.destroy()]),
    async subscribe(client, key) {
      const messages: string[] = [];
      await client.subscribe(key, (message) => messages.push(message));
      await client.incr(key);
      await client.publish(key, 'message');
      await pass(500);
      await client.unsubscribe(key);
      return messages;
    },
  }),
  ...group('client', async (app, key) => withValue(await app.newClient(), key, large), {
    'get of a large value': (client, key) => client.get(key),
  }),
];

/** A worker is already waiting when the fault begins. The result is the number of jobs it got. */
function worker(push: string, take: (client: Client, key: string) => Promise<unknown>): Program {
  return async (app, key) => {
    const [client, [command, ...args]] = [await app.newClient(), push.split(' ')];
    if (command === 'XADD') await client.xGroupCreate(key, 'group', '0', { MKSTREAM: true });
    const work = async () => {
      let jobs = 0;
      while (client.isOpen && !app.isFinishing) {
        if (await take(client, key).catch(() => pass(100))) jobs++;
      }
      return jobs;
    };
    const jobs = work();
    return () => app.write(command!, key, ...args).then(() => jobs);
  };
}

/** After an error, this consumer claims and acknowledges whatever is pending. */
function claimingConsumer(): (client: Client, key: string) => Promise<unknown> {
  const failed = new Set<Client>();
  return async (client, key) => {
    const messages = failed.has(client)
      ? (await client.xAutoClaim(key, 'group', 'consumer', 0, '0')).messages
      : [];
    failed.add(client);
    if (messages.length === 0) {
      const reply = await client.xReadGroup('group', 'consumer', { key, id: '>' }, { BLOCK: 2000 });
      messages.push(...(reply?.[0]?.messages ?? []));
    }
    for (const message of messages) await client.xAck(key, 'group', message!.id);
    failed.delete(client);
    return messages.length > 0;
  };
}

const workers = Object.entries({
  'worker.xAutoClaim': worker('XADD 1-1 job 1', claimingConsumer()),
  'worker.blPop': worker('RPUSH job', (client, key) => client.blPop(key, 2)),
  'worker.bzPopMin': worker('ZADD 1 job', (client, key) => client.bzPopMin(key, 2)),
  'worker.blMove': worker('RPUSH job', (client, key) =>
    client.blMove(key, `${key}active`, 'LEFT', 'LEFT', 2),
  ),
  'worker.xReadGroup': worker('XADD 1-1 job 1', (client, key) =>
    client.xReadGroup('group', 'consumer', { key, id: '>' }, { BLOCK: 2000 }),
  ),
});

const load = () => 'loaded';
const nearCache = group(
  'NearCache',
  async ({ cache }, key) => {
    await cache.set(key, 'old', { tags: [key] });
    await cache.get(key);
    return cache;
  },
  {
    peek: (cache, key) => cache.peek(key),
    get: (cache, key) => cache.get(key),
    has: (cache, key) => cache.has(key),
    getMany: (cache, key) => cache.getMany([key, `${key}new`]),
    getOrLoad: (cache, key) => cache.getOrLoad(key, load),
    'getOrLoad of a new key': (cache, key) => cache.getOrLoad(`${key}new`, load),
    getManyOrLoad: (cache, key) =>
      cache.getManyOrLoad([key, `${key}new`], (keys) => new Map(keys.map((k) => [k, load()]))),
    caughtUp: (cache) => cache.caughtUp(),
    set: (cache, key) => cache.set(key, 'new'),
    update: (cache, key) => cache.update(key, (old) => `${old} and new`),
    delete: (cache, key) => cache.delete(key),
    clear: (cache, key) => cache.clear(key),
    invalidateTags: (cache, key) => cache.invalidateTags(key).then(() => cache.get(key)),
    close(_, key, { library, client }) {
      const cache = library.nearCache(client, { prefix: 'near:' });
      return Promise.all([cache.set(key, 'new'), cache.close()].map(outcomeOf));
    },
  },
);

const locks = [
  ...group('Locks', async (app) => app.locks, {
    acquire: async (locks, key) => (await locks.acquire(key)).release(),
    run: (locks, key) => Promise.all([1, 2].map((nth) => outcomeOf(locks.run(key, () => nth)))),
    close(_, key, { library, client }) {
      const locks = library.locks(client);
      return Promise.all([locks.run(key, load), locks.close()].map(outcomeOf));
    },
  }),
  ...group('Lock', (app, key) => app.locks.acquire(key), {
    release: (lock) => lock.release(),
    async 'signal while another call waits'(lock, key, { locks }) {
      const other = await outcomeOf(locks.run(key, load, { wait: 500 }));
      return [other, lock.signal.aborted, await outcomeOf(lock.release())];
    },
  }),
];

const keyvCalls: Record<string, Call<Keyv>> = {
  get: (keyv, key) => keyv.get(key),
  getMany: (keyv, key) => keyv.getMany([key, `${key}new`]),
  has: (keyv, key) => keyv.has(key),
  hasMany: (keyv, key) => keyv.hasMany([key]),
  set: (keyv, key) => keyv.set(key, 'new', 3_600_000),
  'set after a miss': (keyv, key) => keyv.set(`${key}missed`, 'new'),
  setMany: (keyv, key) => keyv.setMany([{ key, value: 'new' }]),
  delete: (keyv, key) => keyv.delete(key),
  deleteMany: (keyv, key) => keyv.deleteMany([key]),
};

async function withSession(keyv: Keyv, key: string): Promise<Keyv> {
  await keyv.get(`${key}missed`);
  return withValue(keyv, key);
}

/** Returns true if all reads begin before the first one is answered. */
const hasManyInBatches: Program = async (app, key) => {
  const store = app.newStore({ guardFills: true });
  const keyv = new Keyv(store).on('error', () => {});
  const keys = [...'abcdefghijklmnopqrst'].map((letter) => key + letter);
  return async () => {
    const found = keyv.hasMany(keys);
    const isBatched = store.stats.misses === keys.length;
    await found;
    return isBatched;
  };
};

const keyv: [string, Program][] = [
  ['Keyv.hasMany in batches', hasManyInBatches],
  ...group('Keyv', (app, key) => withSession(app.keyv, key), keyvCalls),
  ...group('StrictKeyv', (app, key) => withSession(app.strictKeyv, key), keyvCalls),
  ...group('Keyv6', (app, key) => withSession(app.keyv6, key), keyvCalls),
  ...group('Keyv', (app, key) => withValue(new Keyv(app.newStore(), { namespace: key }), 'k'), {
    clear: (keyv) => keyv.clear(),
    disconnect: (keyv) => Promise.all([keyv.set('k', 'new'), keyv.disconnect()]),
  }),
];

/** Two Keyv 6 instances share a store. */
function sharing(...namespaces: string[]): [string, Program] {
  const program = beforehand(async ({ Keyv6, newStore }, key) => {
    const store = newStore();
    try {
      const all = namespaces.map((name) => new Keyv6(store, name ? { namespace: name } : {}));
      const results = [];
      for (const [at, keyv] of all.entries()) {
        results.push(await keyv.setMany([{ key: `${key}many${at}`, value: at, ttl: 3_600_000 }]));
        results.push(await keyv.set(`${key}one${at}`, at, 3_600_000), await keyv.set(key, at));
        results.push(await keyv.delete(`${key}none`), await keyv.deleteMany([`${key}none`]));
      }
      return [await all[0]!.get(key), String(results)];
    } finally {
      await store.disconnect();
    }
  });
  return [`Keyv6.namespace ${namespaces.map((name) => name || 'none').join(' and ')}`, program];
}

/** Faults don't matter to these programs, so they run beforehand. */
function beforehand(run: (app: Application, key: string) => Promise<unknown>): Program {
  return async (app, key) => {
    const outcome = await outcomeOf(run(app, key));
    return () => outcome;
  };
}

/** Uses a cache without a prefix, on a client whose `keyPrefix` is the program's key. */
function withKeyPrefix(options: object, use: (cache: Application['cache']) => Promise<unknown>) {
  return beforehand(async ({ library, urls }, keyPrefix) => {
    const client = await library.connect({ servers: urls, keyPrefix });
    try {
      await using cache = library.nearCache(client, options);
      return await use(cache);
    } finally {
      await client.close();
    }
  });
}

const configurations = Object.entries({
  'NearCache.get with an unhandled keyPrefix': withKeyPrefix({}, (cache) => cache.get('none')),
  'NearCache.clear without a prefix': withKeyPrefix({ useClientPrefix: true }, (cache) =>
    cache.clear(),
  ),
  'Keyv.get without options': beforehand(async (app, key) => app.newStore({}).get(key)),
  'Keyv.set after a deletion with failFast': beforehand(async (app, key) => {
    const keyv = new Keyv(app.newStore({ failFast: true }));
    await keyv.get(key);
    await keyv.delete(key);
    return keyv.set(key, 'old');
  }),
});

export const programs: ReadonlyMap<string, Program> = new Map([
  ...client,
  ...workers,
  ...nearCache,
  ...locks,
  ...keyv,
  ...configurations,
  ...[sharing('', 'a'), sharing('a', ''), sharing('a', 'a'), sharing('', '')],
]);
