/** Starts tgcache or a replicated Redis, with TLS on all connections or on none. */
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import { freePort } from '../../../test/harness/processes/shared/free-port.js';
import type { Files } from '../../lib/peers/certificates.js';
import { type Cluster, startCluster } from '../../lib/peers/cluster.js';
import { ask, type Peer, until } from '../../lib/peers/peer.js';
import { appendfsyncAlways, startServer } from '../../lib/peers/redis.js';

/** Its `ports` stay in plain text, for preparing a workload. */
export interface System extends Peer {
  /** The CA's file, or null without TLS. */
  readonly caFile: string | null;
  /** The leader's port for the workload. */
  readonly port: number;
  /** Null for Redis. */
  readonly cluster: Cluster | null;
}

export async function startNodes(files: Files | null, dist?: string): Promise<System> {
  const set = files && [
    ...[`tls-cert-file=${files.cert}`, `tls-key-file=${files.key}`, `tls-ca-cert-file=${files.ca}`],
    ...['tls-replication=yes', 'http-tls=yes', 'tls-auth-clients=no', 'tls-peer-names=localhost'],
  ];
  const options = { name: 'tgcache', http: true, ...(dist && { dist }) } as const;
  const cluster = await startCluster(set ? { ...options, set, withTls: true } : options);
  const leader = cluster.nodes.find(({ port }) => port === cluster.ports[0])!;
  const port = files ? leader.tlsPort : leader.port;
  return { ...cluster, caFile: files?.ca ?? null, port, cluster };
}

export async function startReplicatedRedis(files: Files | null): Promise<System> {
  const start = async (...flags: string[]) => {
    const tlsPort = await freePort();
    const tlsFlags = files && [
      ...['--tls-cert-file', files.cert, '--tls-key-file', files.key],
      ...['--tls-ca-cert-file', files.ca, '--tls-port', String(tlsPort)],
      ...['--tls-replication', 'yes', '--tls-auth-clients', 'no'],
    ];
    const quickSync = ['--repl-diskless-sync-delay', '0'];
    const server = await startServer([
      ...appendfsyncAlways,
      ...quickSync,
      ...(tlsFlags ?? []),
      ...flags,
    ]);
    return { ...server, loadPort: files ? tlsPort : server.port };
  };
  const primary = await start();
  const follow = ['--replicaof', '127.0.0.1', String(primary.loadPort)];
  const all = [primary, await start(...follow), await start(...follow)];
  await until('the replicas', async () => {
    const info = await ask(primary.port, 'INFO replication');
    return info.match(/state=online/g)?.length === 2 || null;
  });
  return {
    name: 'Redis',
    ports: [primary.port],
    port: primary.loadPort,
    caFile: files?.ca ?? null,
    cluster: null,
    pids: () => all.map(({ runner }) => runner.pid),
    stop: async () => void (await Promise.all(all.map((server) => server.stop()))),
  };
}

/** Returns the workload's ports of the nodes that didn't lead at the start. */
export function followerPorts({ cluster, caFile, ports }: System): number[] {
  const followers = cluster!.nodes.filter(({ port }) => port !== ports[0]);
  return followers.map(({ port, tlsPort }) => (caFile === null ? port : tlsPort));
}

const contexts = new Map<string, tls.SecureContext>();

/** Clients share a context, so that they only parse the CA once. */
export function contextOf(caFile: string): tls.SecureContext {
  if (!contexts.has(caFile)) {
    contexts.set(caFile, tls.createSecureContext({ ca: readFileSync(caFile) }));
  }
  return contexts.get(caFile)!;
}

export function dial({ caFile }: System, port: number, session?: Buffer): net.Socket {
  const address = { host: '127.0.0.1', port };
  const socket =
    caFile === null
      ? net.connect(address)
      : tls.connect({ ...address, secureContext: contextOf(caFile), ...(session && { session }) });
  return socket.setNoDelay();
}

/** These work for redis-benchmark and for tgcache-node. */
export function tlsFlags({ caFile }: System): string[] {
  return caFile === null ? [] : ['--tls', '--cacert', caFile];
}
