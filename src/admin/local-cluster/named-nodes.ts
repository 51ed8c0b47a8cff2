/**
 * Finds the nodes that a command should talk to: those in --connect, the local cluster in --dir, or
 * this machine's installed node.
 */

import path from 'node:path';
import { formatHostPort } from '../../net/host-port.js';
import { defaultClientPort } from '../../settings/node-config.js';
import { type LoginOptions, loginOf } from '../client/login.js';
import { type InstalledNode, type NodeFinder, type Nodes, parseConnect } from '../client/nodes.js';
import { shardNameAt } from '../shards/one-shard.js';
import { readClusterFile } from './cluster-file.js';
import { LocalCluster } from './local-cluster.js';
import { shardDirs } from './local-shards.js';
import { refuseShards } from './shards-file.js';

export interface NodesOptions extends LoginOptions {
  readonly dir: string;
  /** Returns this machine's own node. It's only set if the command has nowhere else to go. */
  readonly installed?: () => InstalledNode;
}

const usualAddress = `127.0.0.1:${defaultClientPort}`;

export function hasLocalCluster(dir: string): boolean {
  return shardDirs(dir) !== null || readClusterFile(path.resolve(dir)) !== null;
}

export class NamedNodes implements NodeFinder {
  constructor(
    private readonly options: NodesOptions,
    private readonly say: (line: string) => void,
    /** If --dir holds several shards, whether to pick a running one instead of failing. */
    private readonly takesAnyShard = false,
  ) {}

  find(): Nodes {
    const { options } = this;
    if (options.installed !== undefined) {
      const { nodes, hasOwnPassword } = options.installed();
      return { ...nodes, isInstalled: hasOwnPassword };
    }
    const cluster = this.localCluster();
    if (cluster === null) {
      return { addresses: parseConnect(options.connect ?? usualAddress), ...loginOf(options) };
    }
    return cluster.nodes.find();
  }

  get isGuess(): boolean {
    return this.options.connect === undefined && this.localCluster() === null;
  }

  /** Returns null if --connect is given or the directory contains no cluster. */
  private localCluster(): LocalCluster | null {
    const { options, say } = this;
    const dir = path.resolve(options.dir);
    if (options.connect !== undefined) return null;
    if (!this.takesAnyShard) refuseShards(dir);
    const dirs = shardDirs(dir) ?? (readClusterFile(dir) === null ? [] : [dir]);
    const clusters = dirs.map((each) => LocalCluster.open(each, { login: options, say }));
    return clusters.find((cluster) => cluster.running().length > 0) ?? clusters[0] ?? null;
  }
}

/**
 * Returns one address per running shard in --dir. A repair needs them, because a shard that has
 * lost its data doesn't know where the others are.
 */
export async function localShardAddresses(
  options: NodesOptions,
  say: (line: string) => void,
): Promise<string[]> {
  const addresses: string[] = [];
  for (const dir of options.connect === undefined ? (shardDirs(options.dir) ?? []) : []) {
    const cluster = LocalCluster.open(dir, { login: options, say });
    const [location] = cluster.running();
    if (location === undefined || (await shardNameAt(cluster.nodes)) === null) continue;
    addresses.push(formatHostPort(location.client));
  }
  return addresses;
}
