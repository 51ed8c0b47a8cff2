/** What applications do with near caches, several processes of them, on a whole cluster. */

import { createClient } from 'redis';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  type NearCache,
  type NearCacheOptions,
  nearCache,
  replica,
} from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  pass,
  type ScenarioNode,
  startNode,
  until,
  waitFor,
} from '../../harness/scenario/index.js';

type Client = ReturnType<typeof createClient>;
let node: ScenarioNode;
let clients: Client[];
let phase = 0;
const caches: NearCache<unknown>[] = [];

beforeAll(hostApplications);
beforeAll(async () => {
  node = await startNode();
  const url = `redis://127.0.0.1:${node.port}`;
  clients = [createClient({ url }), createClient({ url })];
  await Promise.all(clients.map((client) => client.connect()));
});
afterAll(async () => {
  for (const client of clients) client.destroy();
});
beforeEach(() => {
  phase++;
});
afterEach(async () => {
  await Promise.all(caches.splice(0).map((cache) => cache.close()));
});

/** The near caches of two instances of an application. */
function pair<T = unknown>(options: NearCacheOptions<T> = {}): [NearCache<T>, NearCache<T>] {
  const made = clients.map((client) => nearCache<T>(client, { prefix: `${phase}:`, ...options }));
  caches.push(...(made as NearCache<unknown>[]));
  return made as [NearCache<T>, NearCache<T>];
}

/** A loader whose end is in the hands of the test. */
function slowLoader<T>() {
  const calls: { readonly signal: AbortSignal; readonly end: (value: T | undefined) => void }[] =
    [];
  const load = (signal: AbortSignal) =>
    new Promise<T | undefined>((end) => calls.push({ signal, end }));
  const called = (times: number) =>
    waitFor('the loader', () => (calls.length === times ? calls.at(-1)! : null));
  return { load, calls, called };
}

describe('getOrLoad', () => {
  it('loads once for all who ask in a process, and keeps what it found', async () => {
    const [one, other] = pair<number>();
    const { load, calls, called } = slowLoader<number>();
    const asked = Array.from({ length: 100 }, () => one.getOrLoad('a', load));
    (await called(1)).end(0);
    expect(new Set(await Promise.all(asked))).toEqual(new Set([0]));
    // 0 is a value.
    expect(await one.getOrLoad('a', load)).toBe(0);
    expect(await other.getOrLoad('a', load)).toBe(0);
    expect(calls).toHaveLength(1);
    expect(one.stats.loads).toBe(1);
  });

  it.each([null, false, '', 0])('takes %j for a value', async (value) => {
    const [one, other] = pair();
    expect(await one.getOrLoad('a', () => value)).toBe(value);
    expect(await other.get('a')).toBe(value);
    expect(await other.getOrLoad('a', () => 'another one')).toBe(value);
  });

  it('loads once in all processes where that is asked for', async () => {
    const [one, other] = pair<number>({ singleFlight: 'cluster' });
    const { load, calls, called } = slowLoader<number>();
    const asked = [one, other, one, other].map((cache) => cache.getOrLoad('a', load));
    const first = await called(1);
    first.end(7);
    expect(await Promise.all(asked)).toEqual([7, 7, 7, 7]);
    expect(calls).toHaveLength(1);
  });

  it('goes on in another process when a loader fails', async () => {
    const [one, other] = pair<number>({ singleFlight: 'cluster' });
    let fail = (_: Error) => {};
    const failing = one.getOrLoad('a', () => new Promise((_, reject) => (fail = reject)));
    await until(() => one.stats.loads === 1);
    const asked = other.getOrLoad('a', () => 8);
    fail(new Error('no connection to the database'));
    await expect(failing).rejects.toThrow('no connection to the database');
    expect(await asked).toBe(8);
  });

  it('stores nothing that was deleted or invalidated while it was loaded', async () => {
    const [one, other] = pair<number>();
    const { load, calls, called } = slowLoader<number>();
    const asked = one.getOrLoad('a', load);
    const old = await called(1);
    await other.delete('a');
    old.end(1);
    expect(await asked).toBe(1);
    expect(await one.get('a')).toBe(undefined);

    const updated = one.getOrLoad('c', load);
    const before = await called(2);
    await other.update('c', () => undefined);
    before.end(1);
    expect(await updated).toBe(1);
    expect(await one.get('c')).toBe(undefined);

    const tagged = one.getOrLoad('b', load, { tags: ['x'] });
    const older = await called(3);
    await other.invalidateTags('x');
    older.end(1);
    expect(await tagged).toBe(1);
    expect(await one.get('b')).toBe(undefined);
    expect(calls).toHaveLength(3);
  });

  it('does not put what it loaded in place of a newer value', async () => {
    const [one, other] = pair<number>();
    const { load, called } = slowLoader<number>();
    const asked = one.getOrLoad('a', load);
    const old = await called(1);
    await other.set('a', 2);
    old.end(1);
    await asked;
    expect(await one.get('a')).toBe(2);
  });

  it('gives who asks after his own change no load that began before it', async () => {
    const [one] = pair<number>();
    const { load, called } = slowLoader<number>();
    const before = one.getOrLoad('a', load);
    const old = await called(1);
    await one.delete('a');
    const after = one.getOrLoad('a', load);
    (await called(2)).end(2);
    old.end(1);
    expect(await Promise.all([before, after])).toEqual([1, 2]);
    expect(await one.get('a')).toBe(2);
  });

  it('remembers that there was nothing, where that is asked for', async () => {
    const [one, other] = pair<number>({ missTtl: '10m' });
    const { load, calls, called } = slowLoader<number>();
    const asked = one.getOrLoad('a', load);
    (await called(1)).end(undefined);
    expect(await asked).toBe(undefined);
    expect(await one.getOrLoad('a', load)).toBe(undefined);
    expect(await other.getOrLoad('a', load)).toBe(undefined);
    // Soon it is near too.
    const answers = new Set();
    await waitFor('an answer without the cluster', async () => {
      const { hits } = other.stats;
      answers.add(await other.getOrLoad('a', load));
      return other.stats.hits > hits || null;
    });
    expect([...answers]).toEqual([undefined]);
    expect(calls).toHaveLength(1);
    await one.set('a', 1);
    expect(await one.getOrLoad('a', load)).toBe(1);
    await one.delete('a');
    expect(await one.get('a')).toBe(undefined);
    const again = one.getOrLoad('a', load);
    (await called(2)).end(3);
    expect(await again).toBe(3);
  });

  it('gives the old value at once while one caller loads a new one', async () => {
    const [one, other] = pair<number>({ ttl: 50, staleFor: '10m' });
    await one.getOrLoad('a', () => 1);
    const { load, called } = slowLoader<number>();
    const old = await waitFor('the end of its life', async () => {
      const value = await other.getOrLoad('a', load);
      return other.stats.stale > 0 ? value : null;
    });
    expect(old).toBe(1);
    (await called(1)).end(2);
    await waitFor('the new value', async () => ((await one.get('a')) === 2 ? true : null));
  });

  it('waits for the new value up to `timeout` before it gives the old one', async () => {
    const options = { ttl: 30, staleFor: '10m', timeout: '10m' };
    const [one] = pair<number>(options);
    await one.getOrLoad('a', () => 1);
    await waitFor('a new load', async () => ((await one.getOrLoad('a', () => 2)) === 2 ? 2 : null));
    expect(one.stats.stale).toBe(0);
  });

  it('ends a load that nobody waits for any more', async () => {
    const [one] = pair<number>();
    const { load, called } = slowLoader<number>();
    const [first, second] = [new AbortController(), new AbortController()];
    const asked = [first, second].map(({ signal }) => one.getOrLoad('a', load, { signal }));
    const { signal } = await called(1);
    first.abort(new Error('he left'));
    await expect(asked[0]).rejects.toThrow('he left');
    expect(signal.aborted).toBe(false);
    second.abort(new Error('he left too'));
    await expect(asked[1]).rejects.toThrow('he left too');
    expect(signal.aborted).toBe(true);
    expect(await one.getOrLoad('a', () => 5)).toBe(5);
  });

  it('gives up the lease of a loader that never ends', async () => {
    const [one, other] = pair<number>({ singleFlight: 'cluster' });
    const { load, called } = slowLoader<number>();
    const leaves = new AbortController();
    const asked = one.getOrLoad('a', load, { signal: leaves.signal });
    await called(1);
    leaves.abort(new Error('he left'));
    await expect(asked).rejects.toThrow('he left');
    expect(await other.getOrLoad('a', () => 5)).toBe(5);
  });
});

describe('what a loader returns', () => {
  const left = async (key: string) => Number(await clients[0]!.pTTL(`${phase}:${key}`));

  it('stays for a time that depends on it', async () => {
    const [one] = pair<number>({ ttl: (value) => (value > 1 ? '1h' : undefined) });
    await one.getOrLoad('a', () => 1);
    expect(await left('a')).toBe(-1);
    await one.getOrLoad('b', () => 2, { tags: ['x'] });
    expect(await left('b')).toBeGreaterThan(60_000);
    await one.getOrLoad('c', () => 3, { ttl: (value) => value * 10_000 });
    expect(await left('c')).toBeLessThanOrEqual(30_000);
    await one.set('a', 2);
    expect(await left('a')).toBeGreaterThan(60_000);
    await one.update('a', () => 4, { ttl: (value) => value * 10_000 });
    expect(await left('a')).toBeLessThanOrEqual(40_000);
    await one.update('d', () => 5, { ttl: () => undefined });
    expect(await left('d')).toBeGreaterThan(60_000);
    await one.invalidateTags('x');
    expect(await one.get('b')).toBe(undefined);
  });

  it('stays for `missTtl` if it is null, and for `ttl` without that', async () => {
    const [one] = pair<number>({ ttl: '1h', missTtl: '1m', staleFor: '1h' });
    const { load, calls, called } = slowLoader<null>();
    const asked = one.getOrLoad('a', load);
    (await called(1)).end(null);
    expect(await asked).toBe(null);
    expect(await left('a')).toBeLessThanOrEqual(60_000);
    expect(await one.getOrLoad('a', load)).toBe(null);
    expect(calls).toHaveLength(1);
    const [other] = pair<number | null>({ ttl: '1h' });
    await other.getOrLoad('b', () => null);
    expect(await left('b')).toBeGreaterThan(60_000);
  });

  it('does not matter after `hardTimeout`', async () => {
    const [one] = pair<number>({ hardTimeout: 50 });
    const { load, called } = slowLoader<number>();
    const asked = one.getOrLoad('a', load);
    const { signal } = await called(1);
    await expect(asked).rejects.toMatchObject({ code: 'LOAD_TIMEOUT' });
    expect(signal.aborted).toBe(true);
    expect(await one.getOrLoad('a', () => 5)).toBe(5);
  });

  it('is waited for when the durations are too long for a timer', async () => {
    const long = '200d';
    const [one] = pair<number>({
      ttl: 50,
      missTtl: long,
      staleFor: long,
      timeout: long,
      hardTimeout: long,
      maxStaleness: long,
      whenDisconnected: { staleFor: long },
    });
    const { load, called } = slowLoader<number>();
    // The second call has an old value, which it would return after `timeout`.
    for (const value of [1, 2]) {
      const asked = one.getOrLoad('a', load);
      const { end } = await called(value);
      await pass(100);
      end(value);
      expect(await asked).toBe(value);
      await pass(100);
    }
  });
});

describe('has and clear', () => {
  it('has() tells whether there is a value', async () => {
    const [one] = pair();
    await one.set('a', null);
    expect([await one.has('a'), await one.has('b')]).toEqual([true, false]);
  });

  it('clear() deletes what begins with the prefix, and nothing else', async () => {
    const [one, other] = pair<number>({ prefix: `${phase}[*]\\:` });
    const neighbour = nearCache<number>(clients[0]!, { prefix: `${phase}xx:` });
    caches.push(neighbour as NearCache<unknown>);
    const keys = Array.from({ length: 3000 }, (_, at) => `${at % 2 === 0 ? 'even' : 'odd'}:${at}`);
    await Promise.all(keys.map((key, at) => one.set(key, at, { tags: at < 10 ? ['x'] : [] })));
    await neighbour.set('even:0', 1);
    expect(await other.get('odd:1')).toBe(1);
    const { load, called } = slowLoader<number>();
    const asked = one.getOrLoad('even:new', load);
    const old = await called(1);
    await one.clear('even:');
    old.end(1);
    expect(await asked).toBe(1);
    expect((await one.getMany([...keys, 'even:new'])).size).toBe(keys.length / 2);
    await one.clear();
    expect((await one.getMany(keys)).size).toBe(0);
    await until(() => other.peek('odd:1') === undefined);
    expect(await neighbour.get('even:0')).toBe(1);
  });
});

describe('tags', () => {
  it('end what any process stored with them, and nothing else', async () => {
    const [one, other] = pair<number>();
    await one.set('a', 1, { tags: ['x', 'y'] });
    await other.set('b', 2, { tags: ['y'], ttl: '1m' });
    await other.set('c', 3, { tags: ['z'] });
    await other.set('d', 4);
    expect(await one.getMany(['a', 'b', 'c', 'd'])).toEqual(
      new Map([
        ['a', 1],
        ['b', 2],
        ['c', 3],
        ['d', 4],
      ]),
    );
    await one.invalidateTags('y', 'nobody has it');
    expect([...(await one.getMany(['a', 'b', 'c', 'd'])).keys()]).toEqual(['c', 'd']);
    await until(() => other.peek('b') === undefined);
    expect([...(await other.getMany(['a', 'b', 'c', 'd'])).keys()]).toEqual(['c', 'd']);
    // A tag that was invalidated can be used again.
    await other.set('a', 5, { tags: ['y'] });
    await waitFor('the new value', async () => ((await one.get('a')) === 5 ? true : null));
  });

  it('end with their keys: what the cluster evicted of them is never kept by mistake', async () => {
    const [one, other] = pair<number>();
    await one.set('a', 1, { tags: ['x'] });
    expect(await other.get('a')).toBe(1);
    const [tagKey] = await clients[0]!.keys(`${phase}:*tag:x`);
    await clients[0]!.del(tagKey!);
    await until(() => other.peek('a') === undefined);
    expect(await other.get('a')).toBe(undefined);
  });
});

describe('update', () => {
  it('loses no change of many at once', async () => {
    const both = pair<{ n: number }>();
    const add = (old: { n: number } | undefined) => {
      // A copy of one's own, which may be changed.
      const value = old ?? { n: 0 };
      value.n++;
      return value;
    };
    await Promise.all(Array.from({ length: 40 }, (_, at) => both[at % 2]!.update('a', add)));
    expect(await both[0].get('a')).toEqual({ n: 40 });
  });

  it('keeps the TTL and the tags that the key has, and deletes for `undefined`', async () => {
    const [one] = pair<number>({ ttl: '1h' });
    const left = async () => Number(await clients[0]!.pTTL(`${phase}:a`));
    await one.set('a', 1, { ttl: '10m', tags: ['x'] });
    await one.update('a', (old) => old! + 1);
    expect(await left()).toBeLessThanOrEqual(600_000);
    await one.update('a', (old) => old! + 1, { ttl: '1m' });
    expect(await left()).toBeLessThanOrEqual(60_000);
    expect(await one.get('a')).toBe(3);
    await one.invalidateTags('x');
    expect(await one.update('a', (old) => old ?? 7)).toBe(7);
    expect(await left()).toBeGreaterThan(600_000);
    expect(await one.update('a', () => undefined)).toBe(undefined);
    expect(await one.get('a')).toBe(undefined);
  });
});

it('needs no more rights than its page says', async () => {
  const rights = ['+@read', '+@write', '+eval', '+evalsha', '~mine:*'];
  await clients[0]!.sendCommand(['ACL', 'SETUSER', 'app', 'on', '>secret', 'resetkeys', ...rights]);
  const url = `redis://app:secret@127.0.0.1:${node.port}`;
  const client = createClient({ url, disableClientInfo: true });
  await client.connect();
  const cache = nearCache<number>(client, { prefix: 'mine:' });
  const errors: Error[] = [];
  cache.on('error', (error) => errors.push(error));
  try {
    await cache.set('a', 1, { tags: ['x'] });
    expect(await cache.getOrLoad('b', () => 2)).toBe(2);
    expect(await cache.update('a', (old) => old! + 1)).toBe(2);
    await cache.invalidateTags('x');
    expect(await cache.getMany(['a', 'b'])).toEqual(new Map([['b', 2]]));
    await until(() => cache.stats.connected);
    expect(errors).toEqual([]);
  } finally {
    await cache.close();
    client.destroy();
  }
});

it('is not disturbed by a key that the user may not read', async () => {
  const rights = ['+@all', '-pttl', 'resetkeys', `~${phase}:a*`];
  await clients[0]!.sendCommand(['ACL', 'SETUSER', 'partly', 'on', '>secret', ...rights]);
  const client = createClient({ url: `redis://partly:secret@127.0.0.1:${node.port}` });
  await client.connect();
  const cache = nearCache<number>(client, { prefix: `${phase}:`, staleFor: '1m' });
  const unhandled: unknown[] = [];
  const note = (error: unknown) => unhandled.push(error);
  process.on('unhandledRejection', note);
  try {
    await clients[0]!.set(`${phase}:a`, '1');
    const [found, refused] = await Promise.allSettled([cache.get('a'), cache.get('b')]);
    expect(found).toMatchObject({ value: 1 });
    expect(refused).toMatchObject({ reason: { message: expect.stringMatching(/^NOPERM/) } });
    // Neither the value nor its life can be read.
    expect(await cache.getOrLoad('b', () => 2)).toBe(2);
    await new Promise((resolve) => setImmediate(resolve));
    expect(unhandled).toEqual([]);
  } finally {
    process.off('unhandledRejection', note);
    await cache.close();
    client.destroy();
  }
});

it('says of a client that is closed that nothing was done', async () => {
  const client = createClient({ url: `redis://127.0.0.1:${node.port}` });
  const cache = nearCache<number>(client, { missTtl: '1m' });
  caches.push(cache as NearCache<unknown>);
  await expect(cache.get('a')).rejects.toThrow('The client is closed');
  await expect(cache.set('a', 1)).rejects.toThrow(/^The client is closed/);
});

it('refuses options that it does not know, and names the right one', async () => {
  const client = clients[0]!;
  const [one] = pair<number>();
  const wrongOptions = [
    [{ EX: 60 }, 'unknown option EX: use ttl'],
    [{ tll: '1m' }, 'unknown option tll: use ttl'],
    [{ colour: 1 }, 'unknown option colour: the options are '],
    [60_000, 'the options must be an object: use { ttl: 60000 }'],
  ] as const;
  for (const [options, text] of wrongOptions) {
    const given = options as object;
    await expect(one.set('a', 1, given)).rejects.toThrow(`set(): ${text}`);
    await expect(one.update('a', () => 1, given)).rejects.toThrow(`update(): ${text}`);
    await expect(one.getOrLoad('a', () => 1, given)).rejects.toThrow(`getOrLoad(): ${text}`);
  }
  expect(await one.get('a')).toBe(undefined);
  const wrong = { prefx: 'a:' } as object;
  expect(() => nearCache(client, wrong)).toThrow('nearCache(): unknown option prefx');
  expect(() => replica(client, wrong)).toThrow('replica(): unknown option prefx');
  const values: readonly (readonly [object, string])[] = [
    [{ singleFlight: 'clustre' }, "singleFlight must be 'process' or 'cluster': \"clustre\""],
    [{ whenDisconnected: 'stale' }, "whenDisconnected must be 'read-through' or 'fail'"],
    [{ codec: 'rich' }, 'codec must be an object with encode() and decode()'],
    [{ tags: 'users' }, "tags must be a list: use ['users']"],
  ];
  for (const [options, message] of values) {
    expect(() => nearCache(client, options)).toThrow(message);
  }
  const text = { maxBytes: '1gb' } as object;
  for (const make of [nearCache, replica]) {
    expect(() => make(client, text)).toThrow('maxBytes must be a number of at least 1: 1gb');
  }
});

it('refuses names that the cluster would tell of by another one', async () => {
  const [one] = pair<number>({ missTtl: '1m' });
  const strange = [7, null, 'half \ud83d'] as string[];
  for (const name of strange) {
    const tried = [
      one.get(name),
      one.getMany(['a', name]),
      one.set(name, 1),
      one.getOrLoad(name, () => 1),
      one.update(name, () => 1),
      one.delete(name),
      one.set('a', 1, { tags: [name] }),
      one.invalidateTags(name),
    ];
    const [right, ...wrong] = await Promise.allSettled([one.get('b'), ...tried]);
    expect(right).toEqual({ status: 'fulfilled', value: undefined });
    for (const each of wrong) expect(each).toMatchObject({ reason: expect.any(TypeError) });
  }
});

describe('values', () => {
  it('are those of other clients, and frozen as all share them', async () => {
    const [one] = pair<{ list: number[] }>();
    await clients[0]!.set(`${phase}:a`, '{"list":[1]}');
    const value = await one.get('a');
    expect(() => value!.list.push(2)).toThrow(TypeError);
    await one.set('b', { list: [2] });
    expect(await clients[0]!.get(`${phase}:b`)).toBe('{"list":[2]}');
  });

  it('that the codec cannot read are an error that names the key', async () => {
    const [one] = pair();
    await clients[0]!.set(`${phase}:a`, '{"list":');
    await expect(one.get('a')).rejects.toThrow(`${phase}:a has a value that the codec cannot read`);
  });

  it('that the codec cannot read are loaded again, and left out of iterations', async () => {
    const [one] = pair();
    await clients[0]!.set(`${phase}:a`, 'text of an older codec');
    await clients[0]!.set(`${phase}:b`, 'true');
    const copy = replica(clients[0]!, { prefix: `${phase}:` });
    const errors: string[] = [];
    copy.on('error', ({ message }) => errors.push(message));
    await copy.ready;
    // Applications iterate often, and the same error is reported once.
    expect([[...copy], [...copy]]).toEqual([[['b', true]], [['b', true]]]);
    expect(errors).toEqual([expect.stringContaining('a has a value that the codec cannot read')]);
    await copy.close();

    // Without a type of the cache, the value has the type of its loader.
    const loaded: { readonly id: number } = await one.getOrLoad('a', () => ({ id: 1 }));
    expect(loaded).toEqual({ id: 1 });
    expect(await clients[0]!.get(`${phase}:a`)).toBe('{"id":1}');
  });

  it('of another type are not replaced, and an error names the key', async () => {
    const [one] = pair<number>();
    const errors: string[] = [];
    one.on('error', ({ message }) => errors.push(message));
    await clients[0]!.hSet(`${phase}:a`, 'field', 'value');
    expect(await one.getOrLoad('a', () => 1)).toBe(1);
    expect(errors).toEqual([
      `${phase}:a is not a string, so the loaded value cannot be stored there`,
    ]);
  });
});
