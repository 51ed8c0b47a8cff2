/** Published messages and blocking timeouts in a cluster that is being upgraded. */
import { Redis } from 'ioredis';
import { afterAll, expect, it } from 'vitest';
import { waitFor } from '../../../harness/processes/shared/wait-for.js';
import { VersionedCluster } from './versions.js';

let cluster: VersionedCluster;
const clients: Redis[] = [];
afterAll(() => {
  for (const client of clients) client.disconnect();
  return cluster?.nodes.destroy();
});

function connect(id: string): Redis {
  clients.push(new Redis(cluster.nodes.port(id), '127.0.0.1'));
  return clients.at(-1)!;
}

it('bursts arrive in order beside nodes of the last release', { timeout: 300_000 }, async () => {
  cluster = await VersionedCluster.start('last');
  for (const id of ['n1', 'n2']) await cluster.replace(id, 'this');
  const { ids } = cluster.nodes;
  const received = ids.map((): number[] => []);
  for (const [at, id] of ids.entries()) {
    const subscriber = connect(id);
    subscriber.on('pmessage', (_pattern, _channel, text) => received[at]!.push(Number(text)));
    await subscriber.psubscribe('news:*', `only:${id}`);
  }
  const numbers = Array.from({ length: 600 }, (_, at) => at);
  for (const id of ids) {
    const publisher = connect(id);
    await waitFor('the subscriptions', async () => {
      const counts = await publisher.pubsub('NUMPAT');
      return Number(counts) === 1 + ids.length || null;
    });
    await Promise.all(numbers.map((at) => publisher.publish('news:a', `${at}`.padEnd(10_000))));
    await waitFor(
      'the messages',
      async () => received.every(({ length }) => length >= 600) || null,
    );
    expect(received.map((each) => each.splice(0))).toEqual(ids.map(() => numbers));
  }
  for (const leader of ['n1', 'n3']) {
    await cluster.lead(leader);
    for (const id of ids) expect(await connect(id).brpop('first', 'second', 0.2)).toBeNull();
  }
});
