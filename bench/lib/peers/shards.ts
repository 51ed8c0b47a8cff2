/** Shards of tgcache and of Valkey Cluster, which take the same commands to move slots. */

import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { HASH_SLOTS, type SlotRange } from '../../../src/statemachine/api/shards.js';
import { freePort } from '../../../test/harness/processes/shared/free-port.js';
import type { Runner } from '../../../test/harness/processes/shared/runner.js';
import { startCluster } from './cluster.js';
import { ask, type Peer, until } from './peer.js';
import { appendfsyncAlways, startServer } from './redis.js';

export const valkey = fileURLToPath(
  new URL('../../../../node_modules/.cache/valkey-9/bin/valkey-server', import.meta.url),
);

/** At first, the first shard has all slots. `ports` of a shard has that of its leader. */
export interface Deployment {
  readonly name: string;
  readonly shards: readonly Peer[];
}

export async function command(
  { ports }: Pick<Peer, 'ports'>,
  name: string,
  ...words: (string | number)[]
): Promise<unknown> {
  const client = new Redis(ports[0]!, '127.0.0.1', { enableReadyCheck: false, protocol: 2 });
  try {
    return await client.call(name, ...words);
  } finally {
    client.disconnect();
  }
}

export async function startOwn(count: number): Promise<Deployment> {
  const shards: Peer[] = [];
  for (let nth = 0; nth < count; nth++) {
    const name = `shard${nth}`;
    const shard = await startCluster({ name });
    const invitation = nth > 0 && String(await command(shards[0]!, 'TGCACHE', 'SHARD', 'INVITE'));
    await command(
      shard,
      'TGCACHE',
      'SHARD',
      ...(invitation ? ['JOIN', name, invitation] : ['ENABLE', name]),
    );
    shards.push(shard);
  }
  await allKnow(
    shards.flatMap(({ ports }) => ports),
    3 * count,
  );
  return { name: 'tgcache', shards };
}

/** Like ours, each shard has three processes, which sync what they write. */
export async function startValkey(count: number): Promise<Deployment> {
  const [name, size] = ['Valkey', 3];
  const servers: { runner: Runner; ports: [number]; bus: number }[] = [];
  while (servers.length < count * size) {
    const bus = await freePort();
    const flags = [
      ...['--cluster-enabled', 'yes', '--cluster-allow-replica-migration', 'no'],
      ...['--cluster-port', `${bus}`, '--repl-diskless-sync-delay', '0', ...appendfsyncAlways],
    ];
    const { runner, port } = await startServer(flags, { program: valkey });
    for (const other of servers) await command(other, 'CLUSTER', 'MEET', '127.0.0.1', port, bus);
    servers.push({ runner, ports: [port], bus });
  }
  await command(servers[0]!, 'CLUSTER', 'ADDSLOTSRANGE', 0, HASH_SLOTS - 1);
  await allKnow(
    servers.flatMap(({ ports }) => ports),
    servers.length,
  );
  const shards: Peer[] = [];
  while (servers.length > 0) {
    const members = servers.splice(0, size);
    const id = String(await command(members[0]!, 'CLUSTER', 'MYID'));
    for (const replica of members.slice(1)) {
      await command(replica, 'CLUSTER', 'REPLICATE', id);
      await until(
        'a replica',
        async () =>
          (await ask(replica.ports[0], 'INFO replication')).includes('link_status:up') || null,
      );
    }
    shards.push({
      name,
      ports: members[0]!.ports,
      pids: () => members.map(({ runner }) => runner.pid),
      stop: async () => void (await Promise.all(members.map(({ runner }) => runner.remove()))),
    });
  }
  return { name, shards };
}

async function allKnow(ports: readonly number[], nodes: number): Promise<void> {
  for (const port of ports) {
    await until('all nodes to be known', async () => {
      const info = await ask(port, 'CLUSTER INFO');
      return (info.includes(`known_nodes:${nodes}\r`) && info.includes('state:ok')) || null;
    });
  }
}

/** Resolves when the source reports the success. */
export async function move(from: Peer, to: Peer, slots: SlotRange): Promise<void> {
  const id = String(await command(to, 'CLUSTER', 'MYID'));
  await command(from, 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', ...slots, 'NODE', id);
  const client = new Redis(from.ports[0]!, '127.0.0.1', { protocol: 2 });
  const ended = await until(
    'the end of the move',
    async () => {
      const [newest] = (await client.call('CLUSTER', 'GETSLOTMIGRATIONS')) as unknown[];
      return /state,(success|failed|cancelled),.*/.exec(String(newest));
    },
    600_000,
  ).finally(() => client.disconnect());
  if (ended[1] !== 'success') throw new Error(`the move has ended with ${ended[0]}`);
}

export async function stopAll(deployments: readonly Deployment[]): Promise<void> {
  await Promise.all(deployments.flatMap(({ shards }) => shards.map((shard) => shard.stop())));
}
