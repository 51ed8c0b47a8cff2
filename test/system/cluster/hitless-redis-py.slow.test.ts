/** Planned changes under the load of a redis-py that follows MOVING. */
import { afterEach, expect, it } from 'vitest';
import { CountingClients } from '../../harness/clients/counting-clients.js';
import { redisPyStock } from '../../harness/clients/redis-py-kinds.js';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { throughRestarts } from '../../harness/processes/elections.js';

const set = ['maint-notifications=yes'];

let cluster: TestCluster;
afterEach(() => cluster.destroy());

async function moreCommands(clients: CountingClients): Promise<void> {
  const before = clients.total;
  await waitFor('load', () => clients.total > before + 500 || null);
}

it('all nodes restarted in turn: no command fails, the counters are exact', async () => {
  // The nodes are like machines of their own: redis-py goes to another host, but to no other port.
  cluster = await TestCluster.start({
    host: (id) => `127.0.0.${id.slice(1)}`,
    samePort: true,
    set,
  });
  const clients = await CountingClients.start(cluster.addresses, redisPyStock);
  await moreCommands(clients);
  await throughRestarts(cluster, () => moreCommands(clients));
  const values = await clients.stop();
  expect([...clients.errors]).toEqual([]);
  expect(values).toEqual(clients.acknowledged);
  expect(clients.total).toBe(clients.commands);
});

it('no command fails while leadership is transferred repeatedly', async () => {
  cluster = await TestCluster.start({ set });
  const first = await cluster.leader();
  const clients = await CountingClients.start([cluster.address(first)], redisPyStock);
  const connectionId = async () => {
    const list = String(await cluster.command(first, 'CLIENT', 'LIST')).split('\n');
    return list.find((line) => line.includes('lib-name=redis-py'))!.split(' ')[0];
  };
  const stays = await connectionId();
  for (let round = 0; round < 6; round++) {
    await moreCommands(clients);
    await cluster.changeLeader();
  }
  await moreCommands(clients);
  // On one machine redis-py would come back again and again, so it is served where it is.
  expect(await connectionId()).toBe(stays);
  const values = await clients.stop();
  expect([...clients.errors]).toEqual([]);
  expect(values).toEqual(clients.acknowledged);
});
