/** Messages between nodes, with ioredis. */
import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../harness/scenario/index.js';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await startCluster();
});

const clientAt = (node: ScenarioNode) => node.ioredis();

describe('publish and subscribe', () => {
  it('delivers a message from a script once', async () => {
    const heard: string[] = [];
    for (const node of cluster.nodes) {
      const client = clientAt(node);
      client.on('message', (_channel, text: string) => heard.push(`${node.id} ${text}`));
      await client.subscribe('news');
    }
    const leader = cluster.leader;
    const publish = "redis.call('PUBLISH', 'news', ARGV[1])";
    for (const text of ['1', '2']) await leader.command('EVAL', publish, '0', text);
    await until(() => heard.length >= 6);
    const expected = cluster.nodes.flatMap((node) => [`${node.id} 1`, `${node.id} 2`]);
    expect([...heard].sort()).toEqual(expected);
  });

  it('delivers messages to subscribers of every node, in the order of each publisher', async () => {
    const heard = await Promise.all(
      cluster.nodes.map(async (node) => {
        const messages: string[] = [];
        const client = clientAt(node);
        client.on('message', (_channel, text: string) => messages.push(text));
        client.on('pmessage', (_pattern, _channel, text: string) => messages.push(`p ${text}`));
        await client.subscribe('news');
        await client.psubscribe('n*');
        await client.subscribe(`only ${node.id}`);
        return messages;
      }),
    );
    const count = 50;
    const publishers = cluster.nodes.map(clientAt);
    for (let at = 0; at < count; at++) {
      await Promise.all(publishers.map((client, from) => client.publish('news', `${from}:${at}`)));
    }
    for (const messages of heard) {
      const all = 2 * count * cluster.nodes.length;
      await until(() => messages.length >= all);
      expect(messages.length).toBe(all);
      for (const from of [0, 1, 2]) {
        const mine = messages.filter((text) => text.startsWith(`${from}:`));
        expect(mine).toEqual(Array.from({ length: count }, (_, at) => `${from}:${at}`));
      }
    }
    for (const asking of publishers) {
      expect(await asking.publish('news', '')).toBe(2 * cluster.nodes.length);
      expect(await asking.pubsub('NUMSUB', 'news', 'none')).toEqual(['news', 3, 'none', 0]);
      expect(await asking.pubsub('NUMPAT')).toBe(1);
      const channels = await asking.pubsub('CHANNELS');
      expect(new Set(channels)).toEqual(new Set(['news', 'only n1', 'only n2', 'only n3']));
    }
  });

  it('counts each subscriber once for a cluster client that asks every node', async () => {
    const { nodes, leader } = await startCluster();
    const subscriber = clientAt(nodes[1]!);
    await subscriber.subscribe('news');
    await subscriber.psubscribe('n*');
    await subscriber.ssubscribe('news');
    await pass(1000);
    async function countsAt(node: ScenarioNode, name: string, mode: string): Promise<unknown[]> {
      const client = clientAt(node);
      await client.call('CLIENT', 'SETINFO', 'LIB-NAME', name);
      await client.call(mode);
      const [, channels] = await client.pubsub('NUMSUB', 'news');
      const [, shards] = await client.pubsub('SHARDNUMSUB', 'news');
      return [channels, shards, await client.pubsub('NUMPAT')];
    }
    for (const node of nodes) {
      // ioredis may still take the old leader for the master, and the new one for a replica.
      expect(await countsAt(node, 'ioredis', 'READONLY')).toEqual([0, 0, 0]);
      expect(await countsAt(node, 'ioredis', 'READWRITE')).toEqual([1, 1, 1]);
      // Some cluster clients send READONLY to the master too.
      expect(await countsAt(node, '', 'READONLY')).toEqual(node === leader ? [1, 1, 1] : [0, 0, 0]);
    }
    // With `useReplicas`, node-redis asks any one node.
    const other = clientAt(nodes[2]!);
    await other.call('CLIENT', 'SETINFO', 'LIB-NAME', 'node-redis');
    await other.call('READONLY');
    expect(await other.pubsub('NUMSUB', 'news')).toEqual(['news', 1]);
    await leader.command('CONFIG', 'SET', 'cluster-enabled', 'no');
    await pass(1000);
    expect(await countsAt(nodes[2]!, 'ioredis', 'READONLY')).toEqual([1, 1, 1]);
  });

  it('with pubsub-counts node, the counts of all nodes add up to the subscribers', async () => {
    const { nodes, leader } = await startCluster({ set: { 'pubsub-counts': 'node' } });
    await clientAt(leader).subscribe('news');
    await clientAt(leader).psubscribe('n*');
    await clientAt(leader).ssubscribe('news');
    await pass(1000);
    for (const node of nodes) {
      const own = node === leader ? 1 : 0;
      expect(await node.command('PUBSUB', 'NUMSUB', 'news')).toEqual(['news', own]);
      expect(await node.command('PUBSUB', 'SHARDNUMSUB', 'news')).toEqual(['news', own]);
      expect(await node.command('PUBSUB', 'NUMPAT')).toBe(own);
      expect(await node.command('PUBSUB', 'CHANNELS')).toEqual(['news']);
    }
  });

  it('sends +switch-master with the new leader from every running node', async () => {
    const leader = cluster.leader;
    const others = cluster.nodes.filter((node) => node !== leader);
    /** The last announcement of each node. */
    const heard = new Map<string, string>();
    for (const node of others) {
      const client = clientAt(node);
      client.on('message', (_channel, text: string) => heard.set(node.id, text));
      await client.subscribe('+switch-master');
    }
    leader.crash();
    const next = await cluster.ready();
    const places = [leader, next].map((node) => `127.0.0.1 ${node.port}`).join(' ');
    await until(() => heard.size === 2);
    expect([...heard.values()]).toEqual([`tgcache ${places}`, `tgcache ${places}`]);
  });
});
