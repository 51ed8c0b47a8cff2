/** Measures the longest latency of a client while the nodes do background work. */

import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { LoadConnection } from '../../lib/load/load-connection.js';
import { encodeCommand } from '../../lib/load/loads.js';
import { type Cluster, infoField } from '../../lib/peers/cluster.js';
import { until } from '../../lib/peers/peer.js';
import { clearStalls, stallLine } from './node-stalls.js';

export async function allApplied({ nodes, ports }: Cluster): Promise<void> {
  const index = await infoField(ports[0]!, 'raft', 'commit_index');
  for (const { port } of nodes) {
    const hasAll = async () => (await infoField(port, 'raft', 'last_applied')) >= index || null;
    await until('a node to apply all entries', hasAll);
  }
}

/** Returns the mean of a field of INFO over the nodes. */
export async function memoryOf({ nodes }: Cluster, field: string): Promise<number> {
  const read = (port: number) => until(field, () => infoField(port, 'memory', field));
  const all = await Promise.all(nodes.map(({ port }) => read(port)));
  return all.reduce((sum, bytes) => sum + bytes) / all.length;
}

/** Sends a SET and a GET in turns until `during` ends. Returns the longest wait in ms. */
export async function measure(
  cluster: Cluster,
  what: string,
  during: () => Promise<void>,
): Promise<number> {
  const connection = await LoadConnection.open(cluster, 0);
  const commands = [encodeCommand('SET', 'other', 'value'), encodeCommand('GET', 'other')];
  const longestMs = [0, 0];
  let isOver = false;
  const probe = async () => {
    for (let nth = 0; !isOver; nth = 1 - nth) {
      const sentMs = performance.now();
      await connection.exchange(commands[nth]!, 1);
      longestMs[nth] = Math.max(longestMs[nth]!, performance.now() - sentMs);
      await sleep(1);
    }
  };
  clearStalls(cluster);
  await Promise.all([
    probe(),
    during().finally(() => {
      isOver = true;
    }),
  ]);
  connection.close();
  const [set, get] = longestMs.map((ms) => ms.toFixed(1));
  const busy = loadavg()[0]!.toFixed(1);
  console.log(`  ${what}: longest SET ${set} ms, longest GET ${get} ms (load average ${busy})`);
  for (const node of cluster.nodes) console.log(`    ${node.id}: ${stallLine(node)}`);
  return Math.max(...longestMs);
}
