/** express-session keeps its users beside cached pages in a full cluster, also in a failover. */
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { connectRedis } from '../../../harness/clients/cache-kinds.js';
import { TestCluster } from '../../../harness/processes/clusters.js';

const page = 'x'.repeat(900);
/** These pages are about 4 % of the memory. */
const pagesPerRound = 160;
const rounds = 60;

it.each(['allkeys-tlru', 'allkeys-lru'])(
  'no active user is logged out under %s',
  async (policy) => {
    const cluster = await TestCluster.start({
      set: ['maxmemory=4mb', `maxmemory-policy=${policy}`],
    });
    onTestFinished(() => cluster.destroy());
    const [follower, successor] = (await cluster.followers()) as [string, string];
    const pages = new Redis(cluster.address(follower));
    const shop = await connectRedis.connect(cluster, cluster.port(follower));
    onTestFinished(async () => {
      pages.disconnect();
      await shop.close();
    });
    const view = async (key: string) => (await pages.get(key)) ?? pages.set(key, page, 'EX', 3600);
    let views = 0;
    const viewPages = () =>
      Promise.all(
        Array.from({ length: pagesPerRound }, () =>
          Promise.all([view(`page:${views++}`), view(`popular:${views % 500}`)]),
        ),
      );
    const evicted = async () => Number((await cluster.info(follower, 'stats')).get('evicted_keys'));
    while ((await evicted()) === 0) await viewPages();

    const users: string[] = [];
    // A small session would be kept for its size alone.
    const cartOf = (user: string) => user.padEnd(600, '.');
    for (let round = 0; round < rounds; round++) {
      for (const user of [`a${round}`, `b${round}`]) {
        await shop.set(user, cartOf(user));
        users.push(user);
      }
      expect(await Promise.all(users.map((user) => shop.get(user)))).toEqual(users.map(cartOf));
      await viewPages();
      if (round !== rounds / 2) continue;
      const killed = await cluster.leader();
      await cluster.kill(killed);
      await cluster.leader();
      cluster.restart(killed);
      if ((await cluster.ready(180_000)) === follower) await cluster.changeLeader(successor);
    }
    expect(await evicted()).toBeGreaterThan(2 * (await pages.dbsize()));
    await cluster.equalDigest();
  },
);
