/** A restart of all nodes on real sockets. test/cluster has the other planned changes. */
import { afterEach, expect, it } from 'vitest';
import { CountingClients, ioredis } from '../../harness/clients/counting-clients.js';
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
  cluster = await TestCluster.start({ set });
  const clients = await CountingClients.start(cluster.addresses, ioredis);
  await moreCommands(clients);
  await throughRestarts(cluster, () => moreCommands(clients));
  const values = await clients.stop();
  expect([...clients.errors]).toEqual([]);
  expect(values).toEqual(clients.acknowledged);
  expect(clients.total).toBe(clients.commands);
});
