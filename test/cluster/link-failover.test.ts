/** A link between clusters of three nodes whose leaders are killed while clients write. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { full, howMany } from '../full.js';
import { TestCluster, waitFor } from '../system/harness.js';

const set = ['follower-writes=forward', 'snapshot-threshold-bytes=1048576'];
const clusters: TestCluster[] = [];
const writers = 4;
const rounds = howMany(1, 4);

beforeAll(async () => {
  if (full) clusters.push(await TestCluster.start({ set }), await TestCluster.start({ set }));
});
afterAll(async () => {
  for (const cluster of clusters) await cluster.destroy();
});

/** Writes through one node after the other. Returns the last acknowledged value of each key. */
async function write(cluster: TestCluster, worker: number, isOver: () => boolean) {
  const known = new Map<string, string>();
  for (let nth = 0; !isOver(); nth++) {
    const id = cluster.ids[(nth >> 6) % cluster.ids.length]!;
    const client = new Redis({
      ...{ port: cluster.port(id), commandTimeout: 5000 },
      ...{ retryStrategy: null, lazyConnect: true },
    });
    client.on('error', () => {});
    try {
      await client.connect();
      for (let each = 0; each < 200 && !isOver(); each++) {
        const [key, value] = [`k:${worker}:${each % 50}`, `${nth} ${each}`];
        // Until it is acknowledged, the value may be the old or the new one.
        known.delete(key);
        await client.set(key, value);
        known.set(key, value);
        await client.hset(`k:hash${worker}`, `field ${(nth * 200 + each) % 3000}`, value);
      }
    } catch {
      // The node was killed.
    }
    client.disconnect();
  }
  return known;
}

const digest = async (cluster: TestCluster) =>
  String(await cluster.command(await cluster.leader(), 'TGCACHE', 'LINK-READ', 'DIGEST', 'k:'));

it.runIf(full)('loses and repeats nothing', async () => {
  const [eu, us] = clusters as [TestCluster, TestCluster];
  const servers = eu.addresses.map(({ port }) => `127.0.0.1:${port}`).join();
  const added = ['LINK', 'ADD', 'eu', servers, 'AS', 'us', 'PREFIX', 'k:'];
  await us.command('n1', 'TGCACHE', ...added);
  const report = async () =>
    JSON.parse(String(await us.command(await us.leader(), 'TGCACHE', 'LINK', 'LIST'))).links[0];
  const port = eu.port(await eu.leader());
  await waitFor('a link to a follower', async () => {
    const { state, server } = await report();
    return state === 'follows' && !server.endsWith(`:${port}`) ? true : null;
  });
  let isOver = false;
  const written = Array.from({ length: writers }, (_, nth) => write(eu, nth, () => isOver));
  for (let round = 0; round < rounds; round++) {
    for (const cluster of round % 2 === 0 ? [eu, us] : [us]) {
      const leader = await cluster.leader();
      await cluster.kill(leader);
      await cluster.leader();
      cluster.restart(leader);
      await cluster.ready();
    }
  }
  isOver = true;
  const known = (await Promise.all(written)).flatMap((each) => [...each]);
  expect(known.length).toBeGreaterThan(writers);
  await waitFor('equal keys', async () =>
    (await digest(eu)) === (await digest(us)) ? true : null,
  );
  const leader = await us.leader();
  for (const [key, value] of known) expect(await us.command(leader, 'GET', key)).toBe(value);
  await us.equalDigest();
  // All changes were recorded, so no leader had to copy all keys again.
  expect((await report()).copies).toBeLessThanOrEqual(1);
});
