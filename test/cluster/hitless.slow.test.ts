/**
 * Planned changes of the leader and restarts of all nodes under load by stock clients: with
 * maintenance notifications no command fails, without them only what clients retry by themselves.
 */

import { createCluster } from 'redis';
import { describe, expect, it } from 'vitest';
import { CountingClients, ioredis, nodeRedis } from '../harness/clients/counting-clients.js';
import { hostApplications } from '../harness/scenario/applications.js';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../harness/scenario/index.js';
import { scenario, testRegion } from '../harness/scenario/scenario.js';
import type { Given } from '../harness/scenario/test-node.js';
import { byTier } from '../harness/tiers/by-tier.js';

const transfers = byTier({ usual: 2, full: 6 });

let cluster: Cluster;

const moving: Given = { 'maint-notifications': 'yes' };

async function start(set: Given = {}): Promise<void> {
  cluster = await startCluster({ set });
  // Clients that are further away send fewer commands in the same time.
  for (const { region } of cluster.nodes) scenario().setDistance(testRegion, region, 3);
  hostApplications();
}

const addressesOf = (nodes: readonly ScenarioNode[]) =>
  nodes.map(({ port }) => ({ host: '127.0.0.1', port }));

async function moreCommands(clients: CountingClients, what: string): Promise<void> {
  const before = clients.total;
  await waitFor(what, () => clients.total > before + 100 || null);
}

async function restartAll(clients: CountingClients): Promise<void> {
  for (const node of cluster.nodes) {
    await moreCommands(clients, `load before ${node.id} restarts`);
    await node.stop();
    expect(node.failure).toBe(null);
    await node.start();
    await cluster.ready();
  }
  await moreCommands(clients, 'load after the restarts');
}

/** The stock clients at this node have gone to the leader. */
async function haveMoved(node: ScenarioNode) {
  const libraries = /lib-name=ioredis/;
  await waitFor(`the clients of ${node.id} to move`, async () =>
    libraries.test(String(await node.command('CLIENT', 'LIST'))) ? null : true,
  );
}

describe('with maintenance notifications', () => {
  it('all nodes restarted in turn: no command fails, the counters are exact', {
    tags: 'release',
  }, async () => {
    await start(moving);
    const clients = await CountingClients.start(addressesOf(cluster.nodes), ioredis);
    await restartAll(clients);
    const values = await clients.stop();
    expect([...clients.errors]).toEqual([]);
    expect(values).toEqual(clients.acknowledged);
    expect(clients.total).toBe(clients.commands);
  });

  it('a leader that stops while clients are on their way to it: no command fails', {
    tags: 'release',
  }, async () => {
    await start(moving);
    for (let round = 0; round < 5; round++) {
      const leader = cluster.leader;
      const clients = await CountingClients.start(
        addressesOf([...cluster.nodes, ...cluster.nodes]),
        ioredis,
      );
      await leader.stop();
      await leader.start();
      await cluster.ready();
      await moreCommands(clients, 'load after the restart');
      const values = await clients.stop();
      expect([...clients.errors]).toEqual([]);
      for (const [key, count] of clients.acknowledged) {
        expect(values.get(key)).toBeGreaterThanOrEqual(count);
      }
    }
  });

  it('no command fails while leadership is transferred repeatedly', async () => {
    await start({ ...moving, 'follower-writes': 'redirect' });
    const first = cluster.leader;
    // node-redis asks to be moved too, but has its commands forwarded instead.
    const clients = await CountingClients.start(addressesOf([first]), ioredis, nodeRedis({}));
    for (let round = 0; round < transfers; round++) {
      await moreCommands(clients, 'load before the transfer');
      const old = cluster.leader;
      await cluster.changeLeader();
      await haveMoved(old);
    }
    await moreCommands(clients, 'load after the transfers');
    const values = await clients.stop();
    expect([...clients.errors]).toEqual([]);
    expect(values).toEqual(clients.acknowledged);
  });
});

describe('clients of followers', () => {
  it('follower-writes forward: restarts fail no command, wherever the client is', {
    tags: 'release',
  }, async () => {
    await start({ ...moving, 'follower-writes': 'forward' });
    const clients = await CountingClients.start(
      addressesOf([...cluster.nodes, ...cluster.nodes]),
      ioredis,
    );
    for (let round = 0; round < 3; round++) {
      await moreCommands(clients, 'load before the transfer');
      await cluster.changeLeader();
    }
    await restartAll(clients);
    const values = await clients.stop();
    expect([...clients.errors]).toEqual([]);
    expect(values).toEqual(clients.acknowledged);
  });

  it.each(byTier({ quick: 1 }, [false, true]))(
    'a cluster client (useReplicas %s) fails no command',
    async (replicas) => {
      await start();
      const client = createCluster({
        rootNodes: addressesOf(cluster.nodes).map((socket) => ({ socket })),
        useReplicas: replicas,
        RESP: 3,
      });
      client.on('error', () => {});
      await client.connect();
      let acknowledged = 0;
      const failed: string[] = [];
      let running = true;
      const loops = Array.from({ length: 4 }, async (_, at) => {
        while (running) {
          await client.incr(`key${at}`).then(
            () => acknowledged++,
            (error: Error) => failed.push(error.message),
          );
        }
      });
      const more = async () => {
        const before = acknowledged;
        await until(() => acknowledged > before + 50);
      };
      for (let round = 0; round < 3; round++) {
        await more();
        await cluster.changeLeader();
      }
      await more();
      running = false;
      await Promise.all(loops);
      client.destroy();
      expect(failed).toEqual([]);
    },
  );
});

it.each(['no', 'yes'])(
  'node-redis reconnects after a restart and a later crash, with maint-notifications %s',
  async (value) => {
    await start({ 'maint-notifications': value });
    const first = cluster.leader;
    const clients = await CountingClients.start(addressesOf([first]), nodeRedis({}));
    await moreCommands(clients, 'load before the restart');
    await first.stop();
    await first.start();
    await cluster.ready();
    await moreCommands(clients, 'load after the restart');
    const second = cluster.leader;
    second.crash();
    await second.start();
    await cluster.ready();
    await moreCommands(clients, 'load after the crash');
    expect(await first.command('CLIENT', 'LIST')).toContain('lib-name=node-redis');
    await clients.stop();
  },
);

describe('without maintenance notifications', { tags: 'release' }, () => {
  it('all nodes restarted in turn: only errors that clients retry, nothing lost', {
    tags: 'release',
  }, async () => {
    await start();
    const clients = await CountingClients.start(addressesOf(cluster.nodes), nodeRedis({}));
    await restartAll(clients);
    const values = await clients.stop();
    // Nothing whose outcome would be unknown: UNCERTAIN.
    const retried = /^(MOVED|CLUSTERDOWN|TRYAGAIN|LOADING|connection: )|^Socket closed|ECONN/;
    for (const text of clients.errors.keys()) expect(text).toMatch(retried);
    for (const [key, count] of clients.acknowledged) {
      expect(values.get(key)).toBeGreaterThanOrEqual(count);
    }
  });
});
