/** Locks on a whole cluster: one holder at a time, and a fencing token that only grows. */

import { connect, type Locks, locks } from 'tgcache';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  now,
  pass,
  type ScenarioNode,
  startNode,
  until,
  waitFor,
} from '../../harness/scenario/index.js';

let node: ScenarioNode;
let client: Awaited<ReturnType<typeof connect>>;
let both: readonly [Locks, Locks];
beforeAll(hostApplications);
beforeAll(async () => {
  node = await startNode();
  client = await connect({ servers: [node.url] });
  both = [locks(client, { ttl: 5000 }), locks(client, { ttl: 5000 })];
});
afterAll(async () => {
  for (const each of both) await each.close();
  client.destroy();
});

it('let one run at a time, with growing tokens', async () => {
  const tokens: bigint[] = [];
  let holders = 0;
  const runs = Array.from({ length: 20 }, (_, at) =>
    both[at % 2]!.run('a', async ({ token, signal }) => {
      expect(++holders).toBe(1);
      tokens.push(token);
      // Meanwhile the others try.
      await client.ping();
      holders--;
      expect(signal.aborted).toBe(false);
      return at;
    }),
  );
  expect(await Promise.all(runs)).toEqual(runs.map((_, at) => at));
  expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => (a < b ? -1 : 1)));
});

it('are kept for longer than their TTL while the process runs', async () => {
  const lock = await both[0].acquire('b');
  const holder = await client.get('lock:b');
  await pass(3 * 5000);
  expect(await client.get('lock:b')).toBe(holder);
  for (const wait of [0, 50, '50ms']) {
    await expect(both[1].acquire('b', { wait })).rejects.toMatchObject({ code: 'LOCKED' });
  }
  expect(await lock.release()).toBe(true);
  expect(await client.exists('lock:b')).toBe(0);
});

it('tell their holder when they are lost', async () => {
  const lock = await both[0].acquire('c');
  await client.del('lock:c');
  const next = await both[1].acquire('c');
  await until(() => lock.signal.aborted);
  expect(lock.signal.reason).toMatchObject({ code: 'LOCK_LOST' });
  expect(await lock.release()).toBe(false);
  expect(next.token).toBeGreaterThan(lock.token);
  expect(await next.release()).toBe(true);
});

it('end with the process that held them, and waits end when they are aborted', async () => {
  await client.set('lock:d', 'a process that has crashed', { PX: 300 });
  const lock = await both[0].acquire('d');
  const leaves = new AbortController();
  const waiting = both[1].acquire('d', { signal: leaves.signal });
  leaves.abort(new Error('no longer needed'));
  await expect(waiting).rejects.toThrow('no longer needed');
  await lock.release();
});

it('are given to those that wait, in their order', async () => {
  const line = 'lock:\0line:e';
  const first = await both[0].acquire('e');
  const served: number[] = [];
  const leaves = new AbortController();
  const all: Promise<unknown>[] = [];
  for (let at = 0; at < 5; at++) {
    // A process that has crashed is in line too.
    if (at === 1) await client.zAdd(line, { score: 1.5, value: 'a process that has crashed' });
    const run = both[at % 2]!.run(
      'e',
      () => served.push(at),
      at === 3 ? { signal: leaves.signal } : {},
    );
    all.push(run.catch((error: Error) => error.message));
    await waitFor('the place in line', async () => {
      return (await client.zCard(line)) === at + (at < 1 ? 1 : 2) || null;
    });
  }
  leaves.abort(new Error('no longer needed'));
  await waitFor('the end of the wait', async () => (await client.zCard(line)) === 5 || null);

  // A user without scripts tries this again and again.
  let isTaken = false;
  const older = waitFor('the end of all', async () => {
    const reply = await client.set('lock:e', 'older', { NX: true, PX: 50 });
    isTaken ||= reply !== null && served.length < 4;
    return served.length === 4 || null;
  });
  await first.release();
  await older;
  expect(await Promise.all(all)).toEqual([1, 2, 3, 'no longer needed', 4]);
  expect(served).toEqual([0, 1, 2, 4]);
  expect(isTaken).toBe(false);
  await waitFor('the release', async () => (await client.exists(['lock:e', line])) === 0 || null);
});

it('go to the next one when a process that had waited does not take them', async () => {
  const first = await both[0].acquire('f');
  const line = ['lock:\0line:f', 'lock:\0waits:f:frozen'] as const;
  await client.zAdd(line[0], { score: 1, value: 'frozen' });
  await client.set(line[1], '', { PX: 60_000 });
  const next = both[1].acquire('f');
  await waitFor('the place in line', async () => (await client.zCard(line[0])) === 2 || null);
  await first.release();
  expect(await client.get('lock:f')).toBe('frozen');
  expect(await (await next).release()).toBe(true);
});

it('are delayed by at most their TTL by all waiters of a process that has crashed', async () => {
  const first = await both[0].acquire('k');
  const crashes = await connect({ servers: [node.url] });
  const [theirs, ours] = [locks(crashes, { ttl: '1s' }), locks(client, { ttl: '1s' })];
  const ended = Promise.allSettled(Array.from({ length: 20 }, () => theirs.acquire('k')));
  const line = () => client.zCard('lock:\0line:k');
  await waitFor('the places in line', async () => (await line()) === 20 || null);
  crashes.destroy();
  const crashedAtMs = now();
  await first.release();
  expect(await line()).toBe(19);
  const lock = await ours.acquire('k');
  // The node needs a moment to notice that a key has expired.
  expect(now() - crashedAtMs).toBeLessThan(1200);
  await lock.release();
  await Promise.all([ended, theirs.close(), ours.close()]);
});

it('keep the order of those that wait for much longer than the TTL', async () => {
  const first = await both[0].acquire('l');
  const short = locks(client, { ttl: 100 });
  const served: number[] = [];
  const all: Promise<unknown>[] = [];
  for (const [at, each] of [short, both[1], short, both[1]].entries()) {
    all.push(each.run('l', () => served.push(at)));
    await pass(900);
  }
  await first.release();
  await Promise.all(all);
  expect(served).toEqual([0, 1, 2, 3]);
  await short.close();
});

it('may have a TTL and a wait that are too long for a timer', async () => {
  const long = locks(client, { ttl: '100d' });
  const lock = await long.acquire('m');
  const next = long.acquire('m', { wait: '200d' });
  await pass(100);
  expect(lock.signal.aborted).toBe(false);
  // It was not renewed meanwhile.
  expect(100 * 86_400_000 - (await client.pTTL('lock:m'))).toBeGreaterThanOrEqual(100);
  expect(await lock.release()).toBe(true);
  expect(await (await next).release()).toBe(true);
  await long.close();
});

it('are passed on and renewed while the memory is full', async () => {
  const short = locks(client, { ttl: 6000 });
  const first = await short.acquire('g');
  const next = both[1].acquire('g');
  await waitFor('the place in line', async () => (await client.exists('lock:\0line:g')) || null);
  await client.configSet({ maxmemory: '1', 'maxmemory-policy': 'noeviction' });
  await expect(client.set('full', '1')).rejects.toThrow('OOM');
  await pass(3 * 6000);
  expect(first.signal.aborted).toBe(false);
  expect(await first.release()).toBe(true);
  expect(await (await next).release()).toBe(true);
  await client.configSet({ maxmemory: '0', 'maxmemory-policy': 'allkeys-tlru' });
  await short.close();
});

it('work for users who may read the line and not change it', async () => {
  const rights = ['on', '>secret', '~*', '+@read', '+set', '+delex', '+tgcache'];
  await client.aclSetUser('worker', rights);
  const worker = await connect({ servers: [node.url], username: 'worker', password: 'secret' });
  const theirs = locks(worker);
  const first = await theirs.acquire('h');
  const next = both[0].acquire('h');
  await waitFor('the place in line', async () => (await client.exists('lock:\0line:h')) || null);
  const last = theirs.acquire('h');
  expect(await first.release()).toBe(true);
  // This user takes a free lock without the line, so either of the two may be first.
  const released = [next, last].map(async (lock) => (await lock).release());
  expect(await Promise.all(released)).toEqual([true, true]);
  await theirs.close();
  worker.destroy();
});

it('end calls that wait when they are closed, and leave nothing in line', async () => {
  const lock = await both[0].acquire('i');
  const closed = locks(client);
  const waiting = closed.acquire('i');
  await waitFor('the place in line', async () => (await client.exists('lock:\0line:i')) || null);
  const outcome = expect(waiting).rejects.toMatchObject({ code: 'CLOSED' });
  await closed.close();
  await outcome;
  await expect(closed.acquire('j')).rejects.toMatchObject({ code: 'CLOSED' });
  expect(await client.keys('lock:\0*:i*')).toEqual([]);
  expect(await lock.release()).toBe(true);
});
