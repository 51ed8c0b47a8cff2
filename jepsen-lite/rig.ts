/** Sets up a cluster together with the network links, clocks and disks that nemeses manipulate. */

import { mkdirSync, rmSync } from 'node:fs';
import type { Prng } from '../src/statemachine/api/bytes.js';
import { freePorts } from '../src/testing/ports.js';
import { Clocks } from '../test/harness/processes/shared/clocks.js';
import { Links } from '../test/harness/processes/shared/links.js';
import { NodeCluster } from '../test/harness/processes/shared/node-cluster.js';
import type { NodeClusterOptions } from '../test/harness/processes/shared/places.js';
import { Relay } from '../test/harness/processes/shared/relay.js';
import { SlowDisks } from '../test/harness/processes/shared/slow-disks.js';
import { Disks } from './disks.js';
import { Namespaces } from './namespaces.js';
import type { FaultTargets } from './nemesis.js';

/** How the links between the nodes are controlled. */
export type Network = 'relays' | 'namespaces';

export interface RigOptions {
  readonly dir: string;
  readonly nodes: number;
  /** The number of spare nodes that may join. */
  readonly spares: number;
  /** Node settings, as NAME=VALUE. */
  readonly set: readonly string[];
  readonly network: Network;
  /** True to give each node a disk of its own, if this machine supports it. */
  readonly disks: boolean;
  /** True to set up the nodes so that a nemesis can delay or hang their synced disk writes. */
  readonly slowDisks?: boolean;
  readonly random: Prng;
  readonly holdMs: number;
}

export interface Rig {
  readonly harm: FaultTargets;
  /** The network in use, which falls back to relays if namespaces are unavailable. */
  readonly network: Network;
  /** The reason why there are no disks although they were requested, otherwise null. */
  readonly noDisks: string | null;
  /** The reason why there are relays although namespaces were requested, otherwise null. */
  readonly noNamespaces: string | null;
  /** Stops everything. The files are deleted only if `clean` is true. */
  stop(clean: boolean): Promise<void>;
}

/** The network between the nodes. `problem` says why namespaces were unavailable, if they were. */
interface Wires {
  readonly links: Links;
  /** Extra node settings that this kind of network requires. */
  readonly set: readonly string[];
  readonly options: Pick<NodeClusterOptions, 'host' | 'launcher' | 'relay' | 'httpPort'>;
  readonly problem: string | null;
  remove(): Promise<void>;
}

async function relays(
  ids: readonly string[],
  random: Prng,
  problem: string | null = null,
): Promise<Wires> {
  const links = new Links(random);
  const made: Relay[] = [];
  const relay = async (id: string, peerPort: number) => {
    const [port] = (await freePorts(1)) as [number];
    made.push(await Relay.start(links, id, peerPort, port));
    return port;
  };
  const remove = async () => {
    await Promise.all(made.map((each) => each.close()));
  };
  // Only relays get HTTP ports. Without a password a node accepts only local HTTP requests, and
  // with namespaces the clients aren't local.
  const httpPorts = await freePorts(ids.length);
  const httpPort = (id: string) => httpPorts[ids.indexOf(id)]!;
  return { links, set: [], options: { relay, httpPort }, problem, remove };
}

async function wires(ids: readonly string[], { network, random }: RigOptions): Promise<Wires> {
  if (network === 'relays') return relays(ids, random);
  const made = Namespaces.make(ids, random.next());
  if (typeof made === 'string') return relays(ids, random, made);
  const links = new Links(random, (from, to, state) => made.apply(from, to, state));
  const options = {
    host: (id: string) => made.host(id),
    // Returns the command prefix that runs a program in the node's namespace.
    launcher: (id: string) => made.launcher(id),
  };
  // The clients connect from outside of the namespaces of the nodes, and the peer ports aren't
  // on loopback.
  const set = ['protected-mode=no', 'cluster-secret=the-secret-of-jepsen-lite'];
  return { links, set, options, problem: null, remove: async () => made.remove() };
}

export async function startRig(options: RigOptions): Promise<Rig> {
  const { dir, nodes, spares, set, random, holdMs } = options;
  mkdirSync(dir, { recursive: true });
  const ids = Array.from({ length: nodes + spares }, (_, at) => `n${at + 1}`);
  const network = await wires(ids, options);
  const made = options.disks ? Disks.make(dir, ids) : null;
  const disks = made instanceof Disks ? made : null;
  const slowDisks = options.slowDisks ? SlowDisks.make(dir) : 'slow disks were not asked for';
  const clocks = new Clocks(dir);
  for (const id of ids) clocks.set(id, 0);
  const env = (at: number) => ({
    ...(typeof slowDisks === 'string' ? {} : slowDisks.env(ids[at]!)),
    ...clocks.env(ids[at]!),
  });
  const surprises: string[] = [];
  const onSurprise = (text: string) => surprises.push(text);
  const dataDir = disks === null ? {} : { dataDir: (id: string) => disks.dataDir(id) };
  const settings = { set: [...set, ...network.set] };
  const own = { nodes, ...settings, env, dir, onSurprise, ...dataDir, ...network.options };
  const remove = async () => {
    disks?.remove();
    await network.remove();
  };
  try {
    const cluster = await NodeCluster.start(own);
    // spare() prepares a node that doesn't belong to the cluster yet.
    for (const id of ids.slice(nodes)) await cluster.spare(id);
    // Tell the workloads when a node's link is cut or degraded. The queue checker, for example,
    // allows a job to be delivered twice after such a fault.
    network.links.onDisturbed = (id) => cluster.onDisturbed(id);
    const { links } = network;
    const harm = { cluster, links, clocks, disks, slowDisks, surprises, random, holdMs };
    const stop = async (clean: boolean) => {
      await cluster.killAll();
      await remove();
      if (clean) rmSync(dir, { recursive: true, force: true });
    };
    const noDisks = typeof made === 'string' ? made : null;
    const real = network.problem === null ? options.network : 'relays';
    return { harm, network: real, noDisks, noNamespaces: network.problem, stop };
  } catch (error) {
    await remove();
    throw error;
  }
}
