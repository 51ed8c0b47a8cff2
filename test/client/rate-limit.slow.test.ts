/** Limits on a whole cluster: exact over all processes and nodes, also through a failover. */

import { connect, rateLimit } from 'tgcache';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { type Cluster, pass, startCluster, until, waitFor } from '../harness/scenario/index.js';

let cluster: Cluster;
const open = (preferred: string) => connect({ servers: cluster.urls, preferred });
let clients: Awaited<ReturnType<typeof open>>[];
beforeAll(hostApplications);
beforeAll(async () => {
  cluster = await startCluster();
  clients = await Promise.all(cluster.urls.map(open));
});
afterAll(async () => {
  for (const client of clients) client.destroy();
});

it('allow as many requests as they say, at all nodes together and through a failover', async () => {
  const limits = clients.map((client) => rateLimit(client, { limit: 50, window: '1h' }));
  const requests = (count: number) =>
    Promise.all(Array.from({ length: count }, (_, at) => limits[at % 3]!.request('Ada')));
  const before = await requests(30);
  expect(before.every(({ allowed }) => allowed)).toBe(true);
  expect(before.map(({ remaining }) => remaining).sort((a, b) => a - b)[0]).toBe(20);
  const during = requests(40);
  const core = cluster.leader.sim.core!;
  await until(() => core.lastLogIndex > core.commitIndex);
  cluster.leader.crash();
  expect((await during).filter(({ allowed }) => allowed)).toHaveLength(20);

  const { allowed, remaining, resetMs, headers } = await limits[0]!.request('Ada');
  expect([allowed, remaining]).toEqual([false, 0]);
  const seconds = String(Math.ceil(resetMs / 1000));
  expect(headers).toEqual({
    'RateLimit-Limit': '50',
    'RateLimit-Remaining': '0',
    'RateLimit-Reset': seconds,
    'Retry-After': seconds,
  });
  const other = await limits[0]!.request('Grace');
  expect([other.allowed, other.remaining]).toEqual([true, 49]);
  expect(other.headers).not.toHaveProperty('Retry-After');
  for (const each of limits) await each.close();
});

it('allow one more when the oldest request has left the window', async () => {
  const [client] = clients;
  const limit = rateLimit(client!, { limit: 3, window: '1h', prefix: 'r:' });
  const time = Number((await client!.sendCommand<string[]>(['TIME']))[0]) * 1000;
  const hour = 3_600_000;
  // The newest first: one within the window, and two that have left it.
  await client!.rPush('r:a', [time - hour / 2, time - 2 * hour, time - 3 * hour].map(String));
  expect(await limit.request('a')).toMatchObject({ allowed: true, remaining: 1 });
  expect(await client!.lLen('r:a')).toBe(2);
  expect(await limit.request('a')).toMatchObject({ allowed: true, remaining: 0 });
  const refused = await limit.request('a');
  expect(refused.allowed).toBe(false);
  expect(Math.abs(refused.resetMs - hour / 2)).toBeLessThan(1100);
  await limit.close();
});

it('count each by itself when several have the same name', async () => {
  const [client] = clients;
  const perMinute = rateLimit(client!, { limit: 3, window: '1m' });
  const perSecond = rateLimit(client!, { limit: 2, window: '1s' });
  const wide = rateLimit(client!, { limit: 1000, window: '1m' });
  // Each name has the limits in another order.
  const orders = [
    [perMinute, perSecond, wide],
    [perSecond, wide, perMinute],
  ];
  for (let round = 1; round <= 5; round++) {
    for (const [name, order] of orders.entries()) {
      const results = await Promise.all(order.map((limit) => limit.request(`both-${name}`)));
      const resultOf = (limit: typeof wide) => results[order.indexOf(limit)];
      const remaining = Math.max(0, 3 - round);
      expect(resultOf(perMinute)).toMatchObject({ allowed: round <= 3, remaining });
      expect(resultOf(perSecond)).toMatchObject({ allowed: true, remaining: 1 });
      expect(resultOf(wide)).toMatchObject({ allowed: true, remaining: 1000 - round });
    }
    await pass(1100);
  }
  // The limit that came first has forgotten the name, and the others keep their requests.
  expect(await client!.exists('rate:both-1')).toBe(0);
  expect((await perMinute.request('both-1')).allowed).toBe(false);
  for (const each of orders[0]!) await each.close();
});

it('count the requests in a list whose reservation is gone', async () => {
  const [client] = clients;
  const limit = rateLimit(client!, { limit: 3, window: '1h' });
  const addRequest = async () => {
    const [seconds] = await client!.sendCommand<string[]>(['TIME']);
    return client!.lPush('rate:shared', `${seconds}000`);
  };
  await addRequest();
  expect(await limit.request('shared')).toMatchObject({ allowed: true, remaining: 1 });
  expect(await addRequest()).toBe(3);
  expect(await limit.request('shared')).toMatchObject({ allowed: false, remaining: 0 });
  // With a higher limit there, two requests have to leave the window before one is allowed.
  await client!.lSet('rate:shared', -1, String(Date.now() - 3_000_000));
  await addRequest();
  expect((await limit.request('shared')).resetMs).toBeGreaterThan(3_590_000);
  await limit.close();
});

it('need no more rights than their page says, also for only some names', async () => {
  const rights = [
    'on',
    '>secret',
    '~rate:api:*',
    '+@read',
    '+@write',
    '+eval',
    '+evalsha',
    '+time',
  ];
  await clients[0]!.aclSetUser('api', rights);
  const own = await connect({ servers: cluster.urls, username: 'api', password: 'secret' });
  for (const limit of [1, 2]) {
    const each = rateLimit(own, { limit, window: '1m' });
    expect(await each.request('api:ann')).toMatchObject({ allowed: true, remaining: limit - 1 });
    await each.close();
  }
  own.destroy();
});

it('leave nothing when nobody asks any more, and name options that are wrong', async () => {
  const [client] = clients;
  const limit = rateLimit(client!, { limit: 1, window: 300, prefix: 's:' });
  const second = rateLimit(client!, { limit: 1, window: 200, prefix: 's:' });
  for (const each of [limit, second]) expect((await each.request('a')).allowed).toBe(true);
  await waitFor('the end of both', async () => (await client!.keys('s:*')).length === 0 || null);
  expect((await limit.request('a')).allowed).toBe(true);
  await Promise.all([limit.close(), second.close()]);
  const wrong = (options: object) => () => rateLimit(client!, options as never);
  expect(wrong({ limit: 0, window: '1m' })).toThrow('limit must be a number of at least 1: 0');
  expect(wrong({ limit: 5, window: 'soon' })).toThrow('window must be a number of milliseconds');
  expect(wrong({ limit: 5, windw: '1m' })).toThrow('unknown option windw: use window');
});
