/** Databases and keyspace notifications across nodes, with ioredis. */
import { beforeAll, describe, expect, it } from 'vitest';
import { type Cluster, type ScenarioNode, startCluster, until } from '../harness/scenario/index.js';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({
    set: { 'follower-writes': 'forward', 'notify-keyspace-events': 'KEA' },
  });
});

const clientAt = (node: ScenarioNode, db = 0) => node.ioredis({ db });

describe('databases', () => {
  it('are separate at every node, also in transactions and after a restart', async () => {
    const databases = [0, 1, 15];
    for (const node of cluster.nodes) {
      for (const db of databases) {
        const client = clientAt(node, db);
        expect(await client.set(`k:${node.id}`, `in ${db}`)).toBe('OK');
        expect(await client.get(`k:${node.id}`)).toBe(`in ${db}`);
        await client.watch(`k:${node.id}`);
        const replies = await client.multi().append(`k:${node.id}`, '!').dbsize().exec();
        expect(replies![0]).toEqual([null, `in ${db}!`.length]);
      }
    }
    const [follower] = cluster.followers as [ScenarioNode];
    expect(await clientAt(follower).swapdb(1, 15)).toBe('OK');
    expect(await clientAt(follower, 1).get(`k:${follower.id}`)).toBe('in 15!');
    await cluster.equalDigest();
    const leader = cluster.leader;
    leader.crash();
    await leader.start();
    await cluster.ready();
    const back = clientAt(leader, 15);
    expect(await back.get(`k:${leader.id}`)).toBe('in 1!');
    expect(await back.dbsize()).toBe(cluster.nodes.length);
    await cluster.equalDigest();
  });
});

describe('keyspace notifications', () => {
  it('are sent by every node, wherever a key is written, and when it expires', async () => {
    const heard = await Promise.all(
      cluster.nodes.map(async (node) => {
        const messages: string[] = [];
        const client = clientAt(node);
        client.on('pmessage', (_pattern, channel, text) => messages.push(`${channel} ${text}`));
        await client.psubscribe('__key*__:*');
        return messages;
      }),
    );
    const expected: string[] = [];
    for (const node of cluster.nodes) {
      await clientAt(node, 2).set(node.id, 'v', 'PX', 20);
      for (const event of ['set', 'expire']) {
        expected.push(`__keyspace@2__:${node.id} ${event}`, `__keyevent@2__:${event} ${node.id}`);
      }
      expected.push(`__keyspace@2__:${node.id} expired`, `__keyevent@2__:expired ${node.id}`);
    }
    for (const messages of heard) {
      await until(() => messages.length >= expected.length);
      expect([...messages].sort()).toEqual([...expected].sort());
      expect(messages).toEqual(heard[0]);
    }
  });
});
