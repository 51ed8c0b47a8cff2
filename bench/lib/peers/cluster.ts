/** A tgcache cluster on free ports. */

import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { childrenOf } from '../../../jepsen-lite/child-processes.js';
import { Links } from '../../../jepsen-lite/links.js';
import { Relay } from '../../../jepsen-lite/relay.js';
import { SlowDisks } from '../../../jepsen-lite/slow-disks.js';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { ask, freePort, type Peer, Runner, until } from './process.js';

const ownDist = fileURLToPath(new URL('../../..', import.meta.url));

export interface BenchNode {
  readonly id: string;
  readonly port: number;
  /** 0: it does not listen for HTTP. */
  readonly httpPort: number;
  /** 0: it has no port for TLS. */
  readonly tlsPort: number;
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
  /** Each node writes its log to `runner.logFile`. */
  readonly keepsLogs?: true;
  /** True if the writes of nodes will be delayed (Cluster.slowDisks). */
  readonly slowDisks?: boolean;
}

/** The ports of a node; 0 if it does not have one. */
interface Place {
  readonly id: string;
  readonly client: number;
  readonly peer: number;
  readonly advertised: number;
  readonly web: number;
  readonly secure: number;
}

export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const { name, set = [], reads = 'leader', relayed = false, dist = ownDist } = options;
  const { nodeFlags = () => [], size = 3 } = options;
  const program = path.join(dist, 'cmd/tgcache-node.js');
  const links = new Links(new Prng());
  const relays: Relay[] = [];
  const places: Place[] = [];
  for (let number = 1; number <= size; number++) {
    const id = `n${number}`;
    const [client, peer] = [await freePort(), await freePort()];
    const advertised = relayed ? await freePort() : peer;
    if (relayed) relays.push(await Relay.start(links, id, peer, advertised));
    const web = options.http === true ? await freePort() : 0;
    const secure = options.withTls === true ? await freePort() : 0;
    places.push({ id, client, peer, advertised, web, secure });
  }
  const members = places.map(({ id, advertised }) => `${id}=127.0.0.1:${advertised}`).join(',');
  const nodes = places.map(({ id, client, peer, advertised, web, secure }) => {
    const runner = new Runner(process.execPath, (dir) => [
      ...nodeFlags(id),
      ...[program, 'start', '--id', id, '--data-dir', path.join(dir, id)],
      ...['--http-listen', web === 0 ? 'off' : `127.0.0.1:${web}`],
      ...['--client-listen', `127.0.0.1:${client}`, '--peer-listen', `127.0.0.1:${peer}`],
      ...['--peer-advertise', `127.0.0.1:${advertised}`, '--initial-cluster', members],
      ...set.flatMap((setting) => ['--set', setting]),
      ...(secure === 0 ? [] : ['--set', `tls-port=${secure}`]),
    ]);
    if (options.keepsLogs) runner.logFile = path.join(runner.dir, 'node.log');
    return { id, port: client, httpPort: web, tlsPort: secure, runner };
  });
  const slowDisks = options.slowDisks ? slowDisksOf(nodes) : null;
  for (const { runner } of nodes) runner.start();
  const leaderPort = () => findLeader(nodes);
  const stop = async () => {
    await Promise.all(nodes.map(({ runner }) => runner.remove()));
    await Promise.all(relays.map((relay) => relay.close()));
  };
  const leader = await leaderPort().catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return {
    name,
    ports: reads === 'leader' ? [leader] : nodes.map(({ port }) => port),
    ...(reads === 'all' ? { preamble: 'READONLY' } : {}),
    pids: () => nodes.flatMap(({ runner }) => [runner.pid, ...childrenOf(runner.pid)]),
    nodes,
    leaderPort,
    links,
    slowDisks,
    stop,
  };
}

function slowDisksOf(nodes: readonly BenchNode[]): SlowDisks {
  const disks = SlowDisks.make(nodes[0]!.runner.dir);
  if (typeof disks === 'string') throw new Error(disks);
  for (const { id, runner } of nodes) runner.env = disks.env(id);
  return disks;
}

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
