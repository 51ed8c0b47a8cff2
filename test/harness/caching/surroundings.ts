/** Checks the caches of a calm cluster against what can happen around them. */
import { bounded } from '../../../src/client/waiting.js';
import { forgetConnections } from '../scenario/applications.js';
import { now, pass, until } from '../scenario/index.js';
import { prefix, type World } from './world.js';

export async function checkSurroundings(world: World): Promise<void> {
  const processes = world.processes.filter(({ isClosed }) => !isClosed).slice(-2);
  const caches = processes.map(({ cache }) => cache);
  const areConnected = () => caches.every(({ stats }) => stats.connected);
  if (world.oneIn(3)) {
    forgetConnections();
    const beganMs = now();
    const calls = await Promise.allSettled(
      caches.map((cache) => bounded(cache.delete('forgotten'), { ms: 3000 })),
    );
    const hasFailed = calls.some(({ status }) => status === 'rejected');
    if (hasFailed || now() - beganMs > 2000)
      world.violate(2, 'a forgotten connection stalls a call');
    await until(areConnected);
  }
  const [cluster, ...others] = world.clusters;
  if (others.length > 0 || !world.oneIn(2)) return;
  await until(areConnected);
  for (const cache of caches) await cache.getOrLoad('rebuilt', () => ({ version: 0 }));
  await cluster!.rebuild(world.oneIn(3));
  await pass(1000);
  await until(areConnected);
  for (const { cache, options } of processes) {
    await cluster!.leader.command('DEL', `${prefix}rebuilt`);
    await pass(options.maxStaleness);
    const row = await cache.getOrLoad('rebuilt', () => ({ version: 1 }));
    if (row?.version !== 1) world.violate(1, 'a value of the former cluster is returned');
  }
}
