/** Presents a NodeCluster as a target for a benchmark's load. */

import path from 'node:path';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { freePorts } from '../../../src/testing/ports.js';
import { childrenOf } from '../../../test/harness/processes/shared/child-processes.js';
import { freePort } from '../../../test/harness/processes/shared/free-port.js';
import { Links } from '../../../test/harness/processes/shared/links.js';
import { NodeCluster } from '../../../test/harness/processes/shared/node-cluster.js';
import { Relay } from '../../../test/harness/processes/shared/relay.js';
import { makeTemporaryDir, type Runner } from '../../../test/harness/processes/shared/runner.js';
import { SlowDisks } from '../../../test/harness/processes/shared/slow-disks.js';
import { ask, type Peer, until } from './peer.js';

export interface BenchNode {
  readonly id: string;
  readonly port: number;
  /** 0: it does not listen for HTTP. */
  readonly httpPort: number;
  /** 0: it has no port for TLS. */
  readonly tlsPort: number;
  readonly dataDir: string;
  readonly logFile: string;
  readonly runner: Runner;
}

export interface Cluster extends Peer {
  readonly nodes: readonly BenchNode[];
  /** Client port of the node that leads now. */
  leaderPort(): Promise<number>;
  /** Rules of the links between the nodes; without effect unless they are relayed. */
  readonly links: Links;
  /** Null unless the options ask for it. */
  readonly slowDisks: SlowDisks | null;
}

export interface ClusterOptions {
  readonly name: string;
  /** The number of nodes; three if it is not set. */
  readonly size?: number;
  /** NAME=VALUE */
  readonly set?: readonly string[];
  /** 'leader' sends the whole load to the leader, 'all' spreads it over the nodes, READONLY. */
  readonly reads?: 'leader' | 'all';
  /** Flags for node itself. */
  readonly nodeFlags?: (id: string) => readonly string[];
  /** Each node also listens for HTTP. */
  readonly http?: true;
  /** Each node also has a port for TLS. `set` names the certificate. */
  readonly withTls?: true;
  /** The `dist` directory of another build. */
  readonly dist?: string;
  /** The nodes call each other through relays, which can cut links (Cluster.links). */
  readonly relayed?: true;
  /** True if the writes of nodes will be delayed (Cluster.slowDisks). */
  readonly slowDisks?: boolean;
}

export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const { name, size = 3, set = [], reads = 'leader', nodeFlags = () => [], dist } = options;
  const dir = makeTemporaryDir();
  const slowDisks = options.slowDisks ? SlowDisks.make(dir) : null;
  if (typeof slowDisks === 'string') throw new Error(slowDisks);
  const httpPort = await reservePorts(options.http ? size : 0);
  const tlsPort = await reservePorts(options.withTls ? size : 0);
  const links = new Links(new Prng());
  const relays: Relay[] = [];
  const relay = async (id: string, peerPort: number) => {
    const port = await freePort();
    relays.push(await Relay.start(links, id, peerPort, port));
    return port;
  };
  const closeRelays = () => Promise.all(relays.map((each) => each.close()));
  const cluster = await NodeCluster.start({
    nodes: size,
    set,
    nodeFlags,
    dir,
    // Preloaded probes write their results to the working directory.
    workingDir: (id) => path.join(dir, `${id}-probes`),
    ...(dist && { program: () => path.resolve(dist, 'cmd/tgcache-node.js') }),
    ...(options.http && { httpPort }),
    ...(options.withTls && { setPerNode: (id: string) => [`tls-port=${tlsPort(id)}`] }),
    ...(options.relayed && { relay }),
    ...(slowDisks && { env: (at: number) => slowDisks.env(`n${at + 1}`) }),
  }).catch(async (error: unknown) => {
    await closeRelays();
    throw error;
  });
  const nodes = cluster.nodes.map(({ id, clientPort, dataDir, logFile }) => {
    const ports = { port: clientPort, httpPort: httpPort(id), tlsPort: tlsPort(id) };
    return { id, ...ports, dataDir, logFile, runner: cluster.runner(id) };
  });
  const leaderPort = () => findLeader(nodes);
  const stop = async () => {
    await cluster.destroy();
    await closeRelays();
  };
  return {
    name,
    ports: reads === 'leader' ? [await leaderPort()] : nodes.map(({ port }) => port),
    ...(reads === 'all' ? { preamble: 'READONLY' } : {}),
    pids: () => nodes.flatMap(({ runner }) => [runner.pid, ...childrenOf(runner.pid)]),
    nodes,
    leaderPort,
    links,
    slowDisks,
    stop,
  };
}

/** Reserves a port for each of the first `count` nodes. The lookup returns 0 for other nodes. */
async function reservePorts(count: number): Promise<(id: string) => number> {
  const ports = new Map((await freePorts(count)).map((port, at) => [`n${at + 1}`, port]));
  return (id) => ports.get(id) ?? 0;
}

/** Unlike NodeCluster.leader(), this doesn't wait for a majority, so it doesn't skew timings. */
function findLeader(nodes: readonly BenchNode[]): Promise<number> {
  return until('a leader', async () => {
    for (const { port } of nodes) {
      const role = await ask(port, 'ROLE').catch(() => '');
      if (role.includes('master')) return port;
    }
    return null;
  });
}

/** A field of INFO as a number. */
export async function infoField(port: number, section: string, name: string): Promise<number> {
  const info = await ask(port, `INFO ${section}`);
  const found = new RegExp(`^${name}:(.*)$`, 'm').exec(info)?.[1];
  if (found === undefined) throw new Error(`INFO ${section} without ${name}`);
  return Number(found);
}
