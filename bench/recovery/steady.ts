/** `npm run bench -- steady`: checks that neither a full load nor equal disks move the leader. */
import type { LeaderTerm } from '../../src/group/node-reports.js';
import { closedLoop } from '../lib/load/closed-loop.js';
import { makeLoad } from '../lib/load/loads.js';
import { infoField, startCluster } from '../lib/peers/cluster.js';

export async function benchSteady({ minutes, diskMs }: { minutes: number; diskMs: number }) {
  const cluster = await startCluster({ name: 'tgcache', http: true, slowDisks: diskMs > 0 });
  try {
    const port = await cluster.leaderPort();
    const term = await infoField(port, 'raft', 'term');
    for (const { id } of cluster.nodes) cluster.slowDisks?.delay(id, diskMs);
    const load = makeLoad('SET', { keys: 200_000, valueBytes: 500 });
    const options = { connections: 50, pipeline: 16, warmUpMs: 0, measureMs: minutes * 60_000 };
    const { opsPerSecond } = await closedLoop(cluster, load, options);
    const elections = (await infoField(port, 'raft', 'term')) - term;
    const snapshots = await infoField(port, 'persistence', 'rdb_saves');
    console.log(`${opsPerSecond.toFixed()} SET/s, ${snapshots} snapshots, ${elections} elections`);
    const history = await fetch(
      `http://127.0.0.1:${cluster.nodes[0]!.httpPort}/v1/cluster/leaders`,
    );
    const { terms } = (await history.json()) as { terms: LeaderTerm[] };
    for (const each of terms) if (each.term > term) console.log(JSON.stringify(each.why));
    if (elections > 0) process.exitCode = 1;
  } finally {
    await cluster.stop();
  }
}
