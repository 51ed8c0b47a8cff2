/** Three etcd nodes. */

import path from 'node:path';
import { freePort } from '../../../test/harness/processes/shared/free-port.js';
import { Runner } from '../../../test/harness/processes/shared/runner.js';
import { type Peer, until } from './peer.js';

export interface Etcd extends Peer {
  readonly members: readonly { readonly port: number; readonly runner: Runner }[];
}

export async function startEtcd(name: string): Promise<Etcd> {
  const places: { id: string; client: number; peer: number }[] = [];
  for (const id of ['e1', 'e2', 'e3']) {
    places.push({ id, client: await freePort(), peer: await freePort() });
  }
  const members = places.map(({ id, peer }) => `${id}=http://127.0.0.1:${peer}`).join(',');
  const runners = places.map(
    ({ id, client, peer }) =>
      new Runner((dir) => [
        'etcd',
        ...['--name', id, '--data-dir', path.join(dir, id), '--log-level', 'error'],
        ...['--listen-client-urls', `http://127.0.0.1:${client}`],
        ...['--advertise-client-urls', `http://127.0.0.1:${client}`],
        ...['--listen-peer-urls', `http://127.0.0.1:${peer}`],
        ...['--initial-advertise-peer-urls', `http://127.0.0.1:${peer}`],
        ...['--initial-cluster', members, '--initial-cluster-state', 'new'],
        ...['--quota-backend-bytes', String(4 * 2 ** 30)],
      ]),
  );
  for (const runner of runners) runner.start();
  const leader = await until('etcd to have a leader', () =>
    leaderOf(places.map(({ client }) => client)),
  );
  return {
    name,
    ports: [leader],
    members: places.map(({ client }, at) => ({ port: client, runner: runners[at]! })),
    pids: () => runners.map(({ pid }) => pid),
    stop: async () => {
      await Promise.all(runners.map((runner) => runner.remove()));
    },
  };
}

/** Returns the client port of the leader, or null if it is none of these. */
export async function leaderOf(ports: readonly number[]): Promise<number | null> {
  for (const client of ports) {
    const metrics = await (await fetch(`http://127.0.0.1:${client}/metrics`)).text();
    if (/^etcd_server_is_leader 1$/m.test(metrics)) return client;
  }
  return null;
}
