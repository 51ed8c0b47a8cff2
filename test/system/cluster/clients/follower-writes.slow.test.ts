/** `follower-writes auto`: stock clients continue at the node to which they are connected. */
import { createClient } from 'redis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { phpredis } from '../../../harness/clients/php-kinds.js';
import { TestCluster, waitFor } from '../../../harness/processes/clusters.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterAll(() => cluster.destroy());

it('node-redis continues at each node after a restart of all of them', async () => {
  const clients = cluster.ids.map((id) => {
    const client = createClient({ socket: cluster.address(id), RESP: 3 });
    client.on('error', () => {});
    return client;
  });
  try {
    await Promise.all(clients.map((client) => client.connect()));
    for (const client of clients) expect(await client.set('alone', '1')).toBe('OK');
    await Promise.all(cluster.ids.map((id) => cluster.kill(id)));
    for (const id of cluster.ids) cluster.restart(id);
    await cluster.ready();
    for (const client of clients) {
      await waitFor('a write', () => client.set('alone', '2'), 60_000);
    }
  } finally {
    for (const client of clients) client.destroy();
  }
});

describe('phpredis with a connection for each write', () => {
  it('is served by a former leader permanently, in addition to a RedisCluster', async () => {
    const beside = phpredis('cluster', cluster.addresses);
    expect(await beside.set('beside', '0')).toBe('1');
    const led = await cluster.leader();
    const plain = phpredis('each', [cluster.address(led)]);
    try {
      expect(await plain.set('plain', '0')).toBe('1');
      await cluster.changeLeader();
      let count = 0;
      await waitFor('a write', () => plain.set('plain', `${++count}`));
      for (let change = 0; change < 2; change++) {
        await cluster.changeLeader(led);
        await cluster.changeLeader();
        for (let at = 0; at < 20; at++) {
          expect(await plain.set('plain', `${++count}`)).toBe('1');
          expect(await beside.set('beside', `${count}`)).toBe('1');
        }
      }
      expect(await cluster.command('n1', 'GET', 'plain')).toBe(`${count}`);
    } finally {
      plain.close();
      beside.close();
    }
  });
});
