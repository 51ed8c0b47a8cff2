/** The tools of the library keep their promises while leaders die in the middle of moves. */
import { Redis } from 'ioredis';
import { connect, locks, nearCache, rateLimit } from 'tgcache';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { now, pass } from '../../../harness/scenario/index.js';
import { beginMove, endOfMove, startShards } from '../../../harness/scenario/shards.js';

beforeEach(hostApplications);

const seeds = Array.from({ length: 6 }, (_, at) => at + 1);
const limit = 100_000;

it.each(seeds)('locks, rate limits and near caches, seed %i', async (seed) => {
  const [a, b] = await startShards(2, { seed });
  const clients = [
    await connect({ servers: a.urls }),
    new Redis(b.leader.url).on('error', () => {}),
  ];
  const seen = { token: 0n, holders: 0, remaining: [] as number[], updatesMs: [] as number[] };
  let isOver = false;
  const repeat = async (step: () => Promise<unknown>) => {
    while (!isOver) await step().then(() => pass(40));
  };
  const loops = clients.flatMap((client) => {
    const [manager, cache] = [locks(client), nearCache<number>(client)];
    const [writer, rate] = [nearCache<number>(client), rateLimit(client, { limit, window: '1h' })];
    onTestFinished(async () => {
      await Promise.all([manager, cache, writer, rate].map((tool) => tool.close()));
      await client.disconnect();
    });
    return [
      () =>
        manager.run('job', async ({ token }) => {
          expect([++seen.holders, token > seen.token]).toEqual([1, true]);
          seen.token = token;
          await pass(30);
          seen.holders--;
        }),
      async () => seen.remaining.push((await rate.request('ann')).remaining),
      () => writer.update('n', (old = 0) => old + 1).then(() => seen.updatesMs.push(now())),
      async () => {
        const least = seen.updatesMs.filter((atMs) => atMs < now() - 1000).length;
        expect((await cache.get('n')) ?? 0).toBeGreaterThanOrEqual(least);
      },
    ].map(repeat);
  });
  const disturb = async () => {
    await pass(100);
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      await beginMove(from, to, [0, 16_383]);
      await pass(seed * 5);
      const { leader } = a;
      if (seed % 2 === 0) a.isolate(leader);
      else leader.crash();
      await pass(1200);
      if (leader.isRunning) a.heal();
      else await leader.start();
      await a.ready();
      expect((await endOfMove(from)).state).toBe('success');
    }
    isOver = true;
  };
  await Promise.all([...loops, disturb()]);
  const used = seen.remaining.map((left) => limit - left).sort((one, other) => one - other);
  expect(used).toEqual(used.map((_, at) => at + 1));
  expect(await a.leader.command('GET', 'n')).toBe(String(seen.updatesMs.length));
});
