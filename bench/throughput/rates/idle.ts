/** `npm run bench -- idle`: the CPU time of servers without clients. */

import { setTimeout as sleep } from 'node:timers/promises';
import { cpuSeconds } from '../../lib/load/load-result.js';
import type { Peer } from '../../lib/peers/peer.js';
import { isInstalled } from '../../lib/peers/redis.js';
import { deployments } from './deployments.js';

const settleMs = 5000;

export async function benchIdle({
  seconds,
  baseline,
}: {
  readonly seconds: number;
  readonly baseline?: string;
}): Promise<void> {
  const { tgcache, redisSynced } = deployments;
  const peers: Peer[] = [await tgcache.start()];
  if (baseline !== undefined) peers.push({ ...(await tgcache.start(baseline)), name: 'baseline' });
  if (isInstalled(redisSynced.needs)) peers.push(await redisSynced.start());
  await sleep(settleMs);
  const before = peers.map((peer) => cpuSeconds(peer.pids()));
  await sleep(1000 * seconds);
  for (const [nth, { name, pids }] of peers.entries()) {
    const share = (cpuSeconds(pids()) - before[nth]!) / seconds / pids().length;
    console.log(`${name}: ${(100 * share).toFixed(2)} % of a core for each process`);
  }
  await Promise.all(peers.map((peer) => peer.stop()));
}
