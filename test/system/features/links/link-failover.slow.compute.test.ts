/** A link between clusters of three nodes whose leaders are killed while clients write. */
import { expect, it } from 'vitest';
import { type Cluster, pass, startCluster, waitFor } from '../../../harness/scenario/index.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const set = { 'follower-writes': 'forward', 'snapshot-threshold-bytes': '1048576' };
const writers = 4;
const rounds = byTier({ usual: 2, full: 8 });

/** Writes through one node after the other. Returns the last acknowledged value of each key. */
async function write(cluster: Cluster, worker: number, isOver: () => boolean) {
  const known = new Map<string, string>();
  for (let nth = 0; !isOver(); nth++) {
    const node = cluster.nodes[(nth + worker) % cluster.nodes.length]!;
    try {
      const client = await node.connect();
      for (let each = 0; each < 10 && !isOver(); each++) {
        const [key, value] = [`k:${worker}:${(nth * 10 + each) % 50}`, `${nth} ${each}`];
        // Until it is acknowledged, the value may be the old or the new one.
        known.delete(key);
        await client.call('SET', key, value);
        known.set(key, value);
        await client.call('HSET', `k:hash${worker}`, `field ${(nth * 10 + each) % 3000}`, value);
        await pass(40);
      }
      client.close();
    } catch (error) {
      expect(String(error)).toMatch(
        /ECONNREFUSED|connection was closed|UNCERTAIN|TRYAGAIN|LOADING/,
      );
    }
  }
  return known;
}

const digest = async (cluster: Cluster) =>
  String(await cluster.leader.command('TGCACHE', 'LINK-READ', 'DIGEST', 'k:'));

it('loses and repeats nothing', async () => {
  const [eu, us] = [await startCluster({ set }), await startCluster({ set })];
  const servers = eu.nodes.map(({ port }) => `127.0.0.1:${port}`).join();
  const added = ['LINK', 'ADD', 'eu', servers, 'AS', 'us', 'PREFIX', 'k:'];
  await us.leader.command('TGCACHE', ...added);
  const report = async () =>
    JSON.parse(String(await us.leader.command('TGCACHE', 'LINK', 'LIST'))).links[0];
  const port = eu.leader.port;
  await waitFor('a link to a follower', async () => {
    const { state, server } = await report();
    return state === 'follows' && !server.endsWith(`:${port}`) ? true : null;
  });
  let isOver = false;
  const written = Array.from({ length: writers }, (_, nth) => write(eu, nth, () => isOver));
  for (let round = 0; round < rounds; round++) {
    for (const cluster of round % 2 === 0 ? [eu, us] : [us]) {
      const leader = cluster.leader;
      leader.crash();
      await cluster.ready();
      await leader.start();
      await cluster.ready();
      await pass(300);
    }
  }
  isOver = true;
  const known = (await Promise.all(written)).flatMap((each) => [...each]);
  expect(known.length).toBeGreaterThan(writers);
  await waitFor('equal keys', async () =>
    (await digest(eu)) === (await digest(us)) ? true : null,
  );
  const leader = us.leader;
  for (const [key, value] of known) expect(await leader.command('GET', key)).toBe(value);
  await us.equalDigest();
  // All changes were recorded, so no leader had to copy all keys again.
  expect((await report()).copies).toBeLessThanOrEqual(1);
});
