/** Limits on a whole cluster: exact over all processes and nodes, also through a failover. */

import { connect, rateLimit } from 'tgcache';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { hostApplications } from '../scenario/applications.js';
import { type Cluster, startCluster, until, waitFor } from '../scenario/index.js';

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
  const lower = rateLimit(client!, { limit: 1, window: '1h', prefix: 'r:' });
  expect(Math.abs((await lower.request('a')).resetMs - hour)).toBeLessThan(1100);
  await lower.close();
  await limit.close();
});

it('leave nothing when nobody asks any more, and name options that are wrong', async () => {
  const [client] = clients;
  const limit = rateLimit(client!, { limit: 1, window: 300, prefix: 's:' });
  expect((await limit.request('a')).allowed).toBe(true);
  await waitFor('the end of the window', async () => (await client!.exists('s:a')) === 0 || null);
  expect((await limit.request('a')).allowed).toBe(true);
  await limit.close();
  const wrong = (options: object) => () => rateLimit(client!, options as never);
  expect(wrong({ limit: 0, window: '1m' })).toThrow('limit must be a number of at least 1: 0');
  expect(wrong({ limit: 5, window: 'soon' })).toThrow('window must be a number of milliseconds');
  expect(wrong({ limit: 5, windw: '1m' })).toThrow('unknown option windw: use window');
});
