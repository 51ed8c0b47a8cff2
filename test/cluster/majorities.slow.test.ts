/** Reads and writes on both sides of a failover, with three and with five nodes. */
import { describe, expect, it } from 'vitest';
import {
  type Cluster,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  type Value,
} from '../harness/scenario/index.js';
import { Writers } from './writers.js';

/** Breaks all connections across the split, so the majority elects a leader immediately. */
function split(cluster: Cluster, minority: readonly ScenarioNode[]): void {
  for (const inside of minority) {
    for (const outside of cluster.nodes.filter((node) => !minority.includes(node))) {
      cluster.cut(inside, outside);
      cluster.links.disconnect(inside.id, outside.id);
    }
  }
}

describe.each([3, 5])('with %i nodes', (nodes) => {
  const minorityOf = (cluster: Cluster) => cluster.nodes.slice(0, (nodes - 1) / 2);

  it.each(['linearizable', 'lease', 'lease-all'])(
    'no node serves a stale read while a cut-off leader is replaced: %s',
    async (consistency) => {
      const cluster = await startCluster({ nodes, set: { 'read-consistency': consistency } });
      const [splitMs, healMs, endMs] = [now() + 200, now() + 1700, now() + 2500];
      let acknowledged = Number(await cluster.leader.command('INCR', 'n'));
      let isReplaced = false;
      const write = async () => {
        const client = await cluster.nodes.at(-1)!.connect();
        for (; now() < endMs; await pass(20)) {
          const sentMs = now();
          const reply = await client.reply('INCR', 'n');
          if (typeof reply !== 'number') continue;
          acknowledged = reply;
          isReplaced ||= sentMs > splitMs && now() < healMs;
        }
      };
      const read = async (node: ScenarioNode, commands: string[][]) => {
        const client = await node.connect();
        await client.call('READONLY');
        let servedMs = 0;
        for (; now() < endMs; await pass(20)) {
          const least = acknowledged;
          const [value] = [(await client.pipeline(commands)).at(-1)].flat() as Value[];
          if (value instanceof Error) continue;
          expect(Number(value), node.id).toBeGreaterThanOrEqual(least);
          servedMs = now();
        }
        expect(servedMs, node.id).toBeGreaterThan(healMs);
      };
      const partition = async () => {
        await pass(splitMs - now());
        split(cluster, minorityOf(cluster));
        await pass(healMs - now());
        cluster.heal();
      };
      const get = ['GET', 'n'];
      await Promise.all([
        write(),
        partition(),
        ...cluster.nodes.map((node) => read(node, [get])),
        ...cluster.nodes.map((node) => read(node, [['MULTI'], get, ['EXEC']])),
      ]);
      expect(isReplaced).toBe(true);
    },
  );

  it('acknowledged writes survive if the leader and the rest of a minority are lost', async () => {
    const cluster = await startCluster({ nodes });
    const writers = new Writers(cluster, 8);
    await writers.more(100);
    for (const node of cluster.nodes) node.crash({ powerLoss: true });
    for (const node of cluster.nodes.slice(minorityOf(cluster).length)) await node.start();
    await writers.more(20);
    await writers.stop();
    expect(await writers.missing()).toEqual([]);
  });

  it('a write is not acknowledged until it is on the disks of a majority', async () => {
    const cluster = await startCluster({ nodes });
    const held = cluster.nodes.slice(minorityOf(cluster).length);
    for (const node of held) node.disk.hold();
    const write = cluster.leader.command('SET', 'k', 'v');
    expect(await Promise.race([write, pass(500).then(() => 'waiting')])).toBe('waiting');
    held[0]!.disk.release();
    expect(await write).toBe('OK');
  });

  it('a minority refuses both reads and writes', async () => {
    const cluster = await startCluster({ nodes });
    const minority = minorityOf(cluster);
    split(cluster, minority);
    const refused = minority.flatMap((node) => [
      expect(node.command('GET', 'k')).rejects.toThrow(/^(TRYAGAIN|CLUSTERDOWN)/),
      expect(node.command('SET', 'k', 'v')).rejects.toThrow(/^(UNCERTAIN|TRYAGAIN|CLUSTERDOWN)/),
    ]);
    await Promise.all(refused);
  });
});
