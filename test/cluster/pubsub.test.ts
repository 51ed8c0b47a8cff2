/** Messages between nodes, with ioredis. */
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../system/harness.js';

let cluster: TestCluster;
const clients: Redis[] = [];
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterEach(() => {
  for (const client of clients.splice(0)) client.disconnect();
});
afterAll(() => cluster?.destroy());

function clientAt(id: string): Redis {
  const client = new Redis({ host: '127.0.0.1', port: cluster.port(id) });
  clients.push(client);
  return client;
}

describe('publish and subscribe', () => {
  it('delivers a message from a script once', async () => {
    const heard: string[] = [];
    for (const id of cluster.ids) {
      const client = clientAt(id);
      client.on('message', (_channel, text: string) => heard.push(`${id} ${text}`));
      await client.subscribe('news');
    }
    const leader = await cluster.leader();
    const publish = "redis.call('PUBLISH', 'news', ARGV[1])";
    for (const text of ['1', '2']) await cluster.command(leader, 'EVAL', publish, '0', text);
    await waitFor('all messages', () => (heard.length >= 6 ? true : null));
    const expected = cluster.ids.flatMap((id) => [`${id} 1`, `${id} 2`]);
    expect([...heard].sort()).toEqual(expected);
  });

  it('delivers messages to subscribers of every node, in the order of each publisher', async () => {
    const heard = await Promise.all(
      cluster.ids.map(async (id) => {
        const messages: string[] = [];
        const client = clientAt(id);
        client.on('message', (_channel, text: string) => messages.push(text));
        client.on('pmessage', (_pattern, _channel, text: string) => messages.push(`p ${text}`));
        await client.subscribe('news');
        await client.psubscribe('n*');
        await client.subscribe(`only ${id}`);
        return messages;
      }),
    );
    const count = 200;
    const publishers = cluster.ids.map(clientAt);
    for (let at = 0; at < count; at++) {
      await Promise.all(publishers.map((client, from) => client.publish('news', `${from}:${at}`)));
    }
    for (const messages of heard) {
      const all = 2 * count * cluster.ids.length;
      await waitFor('all messages', () => (messages.length >= all ? true : null));
      expect(messages.length).toBe(all);
      for (const from of [0, 1, 2]) {
        const mine = messages.filter((text) => text.startsWith(`${from}:`));
        expect(mine).toEqual(Array.from({ length: count }, (_, at) => `${from}:${at}`));
      }
    }
    for (const asking of publishers) {
      expect(await asking.publish('news', '')).toBe(2 * cluster.ids.length);
      expect(await asking.pubsub('NUMSUB', 'news', 'none')).toEqual(['news', 3, 'none', 0]);
      expect(await asking.pubsub('NUMPAT')).toBe(1);
      const channels = await asking.pubsub('CHANNELS');
      expect(new Set(channels)).toEqual(new Set(['news', 'only n1', 'only n2', 'only n3']));
    }
  });

  it('sends +switch-master with the new leader from every running node', async () => {
    const leader = await cluster.leader();
    const others = cluster.ids.filter((id) => id !== leader);
    /** The last announcement of each node. */
    const heard = new Map<string, string>();
    for (const id of others) {
      const client = clientAt(id);
      client.on('message', (_channel, text: string) => heard.set(id, text));
      await client.subscribe('+switch-master');
    }
    await cluster.kill(leader);
    const next = await cluster.leader();
    const places = [leader, next].map((id) => `127.0.0.1 ${cluster.port(id)}`).join(' ');
    await waitFor('both announcements', () => heard.size === 2 || null);
    expect([...heard.values()]).toEqual([`tgcache ${places}`, `tgcache ${places}`]);
  });
});
