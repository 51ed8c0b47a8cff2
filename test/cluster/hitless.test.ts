/**
 * Planned changes of the leader and restarts of all nodes under load by stock clients: with
 * maintenance notifications no command fails, without them only what clients retry by themselves.
 */
import { createCluster } from 'redis';
import { afterEach, describe, expect, it } from 'vitest';
import { newPython, redisPyStock } from '../clients/redis-py-kinds.js';
import { full, howMany } from '../full.js';
import { CountingClients, ioredis, nodeRedis } from '../system/counting-clients.js';
import { TestCluster, waitFor } from '../system/harness.js';

const transfers = howMany(2, 6);

let cluster: TestCluster;
afterEach(() => cluster.destroy());

const enabled = nodeRedis({ RESP: 3, maintNotifications: 'enabled' });
const disabled = nodeRedis({ RESP: 3, maintNotifications: 'disabled' });

if (newPython === null) console.warn('no redis-py that follows MOVING is installed: left out');
const stock = [enabled, ioredis, ...(newPython === null ? [] : [redisPyStock])];

/** As on machines of their own: redis-py goes to another host, but to no other port. */
const apart = { host: (id: string) => `127.0.0.${id.slice(1)}`, samePort: true };
/** Others have one address for themselves, unless more are set up. */
const hasHosts = process.platform === 'linux';

async function moreCommands(clients: CountingClients, what: string): Promise<void> {
  const before = clients.total;
  await waitFor(what, () => clients.total > before + 500 || null);
}

async function restartAll(clients: CountingClients): Promise<void> {
  for (const id of cluster.ids) {
    await moreCommands(clients, `load before ${id} restarts`);
    const begun = performance.now();
    expect(await cluster.terminate(id)).toBe(0);
    console.log(`${id} stopped in ${Math.round(performance.now() - begun)} ms`);
    cluster.restart(id);
    await cluster.ready();
  }
  await moreCommands(clients, 'load after the restarts');
}

/** The stock clients at this node have gone to the leader. */
async function haveMoved(node: string, libraries = /lib-name=(node-redis|ioredis|redis-py)/) {
  await waitFor(`the clients of ${node} to move`, async () =>
    libraries.test(String(await cluster.command(node, 'CLIENT', 'LIST'))) ? null : true,
  );
}

/** What names the connection of redis-py at this node. */
async function redisPyAt(node: string): Promise<string | undefined> {
  const list = String(await cluster.command(node, 'CLIENT', 'LIST')).split('\n');
  return list.find((line) => line.includes('lib-name=redis-py'))?.split(' ')[0];
}

function report(what: string, clients: CountingClients): void {
  const errors = [...clients.errors].map(([text, count]) => `${count} x ${text}`);
  console.log(`${what}: ${clients.commands} commands, ${clients.total} acknowledged; ${errors}`);
}

describe('with maintenance notifications', () => {
  it.runIf(full)(
    'all nodes restarted in turn: no command fails, the counters are exact',
    async () => {
      cluster = await TestCluster.start(hasHosts ? apart : {});
      const kinds = hasHosts ? stock : [enabled, ioredis];
      const clients = await CountingClients.start(cluster, cluster.ids, ...kinds);
      await restartAll(clients);
      const values = await clients.stop();
      report('rolling restart', clients);
      expect([...clients.errors]).toEqual([]);
      expect(values).toEqual(clients.acknowledged);
      expect(clients.total).toBe(clients.commands);
    },
  );

  it.runIf(full)(
    'a leader that stops while clients are on their way to it: no command fails',
    async () => {
      cluster = await TestCluster.start();
      for (let round = 0; round < 5; round++) {
        const leader = await cluster.leader();
        const clients = await CountingClients.start(
          cluster,
          [...cluster.ids, ...cluster.ids],
          enabled,
        );
        expect(await cluster.terminate(leader)).toBe(0);
        cluster.restart(leader);
        await cluster.ready();
        await moreCommands(clients, 'load after the restart');
        const values = await clients.stop();
        expect([...clients.errors]).toEqual([]);
        for (const [key, count] of clients.acknowledged) {
          expect(values.get(key)).toBeGreaterThanOrEqual(count);
        }
      }
    },
  );

  it('no command fails while leadership is transferred repeatedly', async () => {
    cluster = await TestCluster.start();
    const first = await cluster.leader();
    const clients = await CountingClients.start(cluster, [first], ...stock);
    const stays = await redisPyAt(first);
    for (let round = 0; round < transfers; round++) {
      await moreCommands(clients, 'load before the transfer');
      const old = await cluster.leader();
      await cluster.changeLeader();
      await haveMoved(old, /lib-name=(node-redis|ioredis)/);
    }
    await moreCommands(clients, 'load after the transfers');
    // On one machine redis-py would come back, again and again: it is served where it is.
    expect(await redisPyAt(first)).toBe(stays);
    const values = await clients.stop();
    report(`${transfers} transfers`, clients);
    expect([...clients.errors]).toEqual([]);
    expect(values).toEqual(clients.acknowledged);
  });
});

describe('clients of followers', () => {
  it.runIf(full)(
    'follower-writes forward: restarts fail no command, wherever the client is',
    async () => {
      cluster = await TestCluster.start({ set: ['follower-writes=forward'] });
      const clients = await CountingClients.start(
        cluster,
        [...cluster.ids, ...cluster.ids],
        enabled,
      );
      for (let round = 0; round < 3; round++) {
        await moreCommands(clients, 'load before the transfer');
        await cluster.changeLeader();
      }
      await restartAll(clients);
      const values = await clients.stop();
      report('forward', clients);
      expect([...clients.errors]).toEqual([]);
      expect(values).toEqual(clients.acknowledged);
    },
  );

  it.runIf(full).each([false, true])(
    'a cluster client (useReplicas %s) fails no command',
    async (replicas) => {
      cluster = await TestCluster.start();
      const client = createCluster({
        rootNodes: cluster.ids.map((id) => ({ socket: cluster.address(id) })),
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
        await waitFor('load', () => acknowledged > before + 200 || null);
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

describe('without maintenance notifications', () => {
  it.runIf(full)(
    'all nodes restarted in turn: only errors that clients retry, nothing lost',
    async () => {
      cluster = await TestCluster.start();
      const clients = await CountingClients.start(cluster, cluster.ids, disabled);
      await restartAll(clients);
      const values = await clients.stop();
      report('rolling restart without', clients);
      // Nothing whose outcome would be unknown: UNCERTAIN.
      const retried = /^(MOVED|CLUSTERDOWN|TRYAGAIN|LOADING|connection: )|^Socket closed|ECONN/;
      for (const text of clients.errors.keys()) expect(text).toMatch(retried);
      for (const [key, count] of clients.acknowledged) {
        expect(values.get(key)).toBeGreaterThanOrEqual(count);
      }
    },
  );
});
