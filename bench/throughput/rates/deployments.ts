/** What a load can be sent to. Deployments with the same `start` share their processes. */

import { startFloor } from '../../floor/floor.js';
import { startBare } from '../../lib/peers/bare.js';
import { type Cluster, type ClusterOptions, startCluster } from '../../lib/peers/cluster.js';
import { startEtcd } from '../../lib/peers/etcd.js';
import type { Peer } from '../../lib/peers/peer.js';
import {
  appendfsyncAlways,
  noPersistence,
  startRedis,
  startReplicated,
} from '../../lib/peers/redis.js';

export interface Deployment {
  readonly name: string;
  /** The program that must be installed. */
  readonly needs?: string;
  /** The result takes writes. `dist` is the folder of another build of tgcache. */
  readonly start: (dist?: string) => Promise<Peer>;
  /** Returns where the load goes, if that is not where writes go. */
  readonly view?: (started: Peer) => Partial<Peer>;
  /** `wait` sends WAIT after each SET, and `bare` answers its one command without having keys. */
  readonly protocol?: 'etcd' | 'wait' | 'bare';
  readonly dist?: string;
}

const nodes =
  (set: readonly string[] = [], more: Partial<ClusterOptions> = {}) =>
  (dist?: string) =>
    startCluster({ name: 'tgcache', set, ...more, ...(dist === undefined ? {} : { dist }) });
const redis = (...flags: string[]) => ({
  needs: 'redis-server',
  start: () => startRedis('redis', flags),
});

const nodesOf = (peer: Peer) => (peer as Cluster).nodes;
const followerOf = (peer: Peer) => nodesOf(peer).find(({ port }) => port !== peer.ports[0])!;
const atFollower = (peer: Peer) => ({ ports: [followerOf(peer).port] });
const atAll = (peer: Peer) => ({ ports: nodesOf(peer).map(({ port }) => port) });
const readOnly = (peer: Peer) => ({ ...atAll(peer), preamble: 'READONLY' });

async function startDistant(dist?: string): Promise<Peer> {
  const cluster = await nodes([leaseAll], { relayed: true })(dist);
  const far = followerOf(cluster);
  for (const { id } of cluster.nodes.filter((node) => node !== far)) {
    cluster.links.set(id, far.id, { delayMs: 20 });
    cluster.links.set(far.id, id, { delayMs: 20 });
  }
  return cluster;
}

const replicatedRedis = {
  needs: 'redis-server',
  start: () => startReplicated('redis', appendfsyncAlways),
};
const usual = nodes();
const leaseAll = 'read-consistency=lease-all';

export const deployments = {
  tgcache: { name: 'tgcache', start: usual },
  local: { name: 'tgcache, local reads', start: nodes(['replica-reads=local']), view: readOnly },
  lease: { name: 'tgcache, lease', start: nodes(['read-consistency=lease']) },
  leased: { name: 'tgcache, lease at a follower', start: nodes([leaseAll]), view: atFollower },
  distant: { name: 'tgcache, lease 40 ms away', start: startDistant, view: atFollower },
  files: { name: 'tgcache, storage files', start: nodes(['storage=files']) },
  small: { name: 'tgcache, one of 512 MiB', start: nodes(['memory-limit=512mb'], { size: 1 }) },
  redisSynced: { name: 'Redis, fsync', ...redis(...appendfsyncAlways) },
  redisInMemory: { name: 'Redis, no disk', ...redis(...noPersistence) },
  redisReplicated: { name: 'Redis, fsync, 2 replicas', ...replicatedRedis },
  redisWait: { name: 'Redis, 2 replicas, WAIT 1', protocol: 'wait', ...replicatedRedis },
  etcd: { name: 'etcd', needs: 'etcd', protocol: 'etcd', start: () => startEtcd('etcd') },
  bare: { name: 'three bare processes', protocol: 'bare', start: () => startBare('bare') },
  floor: { name: 'the floor', protocol: 'bare', start: () => startFloor('floor', '') },
} satisfies Record<string, Deployment>;

export type DeploymentId = keyof typeof deployments;
