/**
 * Reads and writes `DIR/cluster.json`, which describes the cluster that `cluster start` created.
 * Later commands use it to find the nodes, and to resume the cluster.
 */

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { httpPortOffset, peerPortOffset } from '../../settings/node-config.js';
import { replaceFile } from '../../settings/replace-file.js';
import { setsSecret } from '../../settings/sources.js';
import { CommandError } from '../command-error.js';
import { clusterCommand } from '../own-command.js';
import { tlsSettings } from './cluster-tls.js';
import { refuseShards } from './shards-file.js';

/** The maximum number of nodes over a cluster's lifetime, including removed ones. */
export const nodesMax = 64;

const schema = z.object({
  version: z.literal(1),
  /** Number of nodes that the cluster has ever had. */
  nodes: z.int().min(1).max(nodesMax),
  /**
   * Whether nodes must join the cluster instead of forming it, because it has gained nodes or was
   * restored or recovered. Absent means false.
   */
  hasGrown: z.boolean().optional(),
  /**
   * The IDs of the nodes that `cluster scale` has removed or is removing. IDs are never reused,
   * because a new node with an old ID would be mistaken for the old node.
   */
  removed: z.array(z.string()).optional(),
  basePort: z.int().min(1).max(65535),
  /** NAME=VALUE, as given with --set. */
  set: z.array(z.string()),
  /** The generated `cluster-secret`, which the nodes use unless their settings have one. */
  secret: z.string().optional(),
  /** The absolute path of the YAML file, or null. */
  config: z.string().nullable(),
  /** The HTTP port of each node. If absent, the nodes use the default ports. */
  httpPorts: z.array(z.int().min(1).max(65535)).optional(),
  /** Whether all ports use TLS, with the certificates in DIR/tls. Absent means false. */
  tls: z.boolean().optional(),
  /** `stopped` tells a `cluster start` in the foreground that the nodes were stopped on purpose. */
  state: z.enum(['running', 'stopped']),
});

export type ClusterFile = Readonly<z.infer<typeof schema>>;

export interface NodeLocation {
  readonly id: string;
  readonly dataDir: string;
  readonly pidFile: string;
  readonly logFile: string;
  readonly client: HostPort;
  readonly peer: HostPort;
  readonly http: HostPort;
}

export function clusterFileIn(dir: string): string {
  return path.join(dir, 'cluster.json');
}

/**
 * Returns null if there is no such file. Throws CommandError if it cannot be read or is invalid.
 */
export function readClusterFile(dir: string): ClusterFile | null {
  const file = clusterFileIn(dir);
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw new CommandError(`cannot read the cluster: ${(error as Error).message}`, 1, {
      cause: error,
    });
  }
  try {
    return Object.freeze(schema.parse(JSON.parse(text)));
  } catch (error) {
    throw new CommandError(`${file} is damaged or was written by another version`, 1, {
      cause: error,
    });
  }
}

/** Reads the file for commands that need a cluster. Throws CommandError if there is none. */
export function clusterIn(dir: string): ClusterFile {
  const cluster = readClusterFile(dir);
  if (cluster !== null) return cluster;
  refuseShards(dir);
  throw new CommandError(
    `${dir} contains no cluster; to start one: ${clusterCommand(dir, 'start')}`,
  );
}

export function writeClusterFile(dir: string, cluster: ClusterFile): void {
  const file = clusterFileIn(dir);
  try {
    mkdirSync(dir, { recursive: true });
    // The settings may contain a password.
    replaceFile(file, `${JSON.stringify(cluster, null, 2)}\n`, 0o600);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code === 'ENOSPC' ? 'its disk is full: free some space' : message;
    throw new CommandError(`${file} cannot be written: ${why}`, 1, { cause: error });
  }
}

/**
 * Call it after the node in `dataDir` has become a new one-node cluster, through a restore or a
 * recovery. It makes the other nodes in `cluster.json` join that cluster instead of forming their
 * own. Returns the directory of `cluster.json`, or null if the node isn't part of a local cluster.
 */
export function letOthersJoin(dataDir: string): string | null {
  const dir = path.dirname(dataDir);
  const cluster = readClusterFile(dir);
  if (
    cluster === null ||
    !nodeLocations(dir, cluster).some((location) => location.dataDir === dataDir)
  ) {
    return null;
  }
  writeClusterFile(dir, { ...cluster, hasGrown: true });
  return dir;
}

/**
 * Returns the addresses and paths of the current nodes. A node whose removal was interrupted may
 * still be a voter, so it is included until its data is deleted, which is the last step.
 */
export function nodeLocations(dir: string, cluster: ClusterFile): readonly NodeLocation[] {
  return allNodeLocations(dir, cluster).filter(
    ({ id, dataDir }) => !cluster.removed?.includes(id) || existsSync(dataDir),
  );
}

/**
 * Returns the addresses and paths of all nodes that the cluster has ever had. Node i is `n<i>` at
 * port base-port + i - 1, with its data in DIR/n<i>.
 */
export function allNodeLocations(dir: string, cluster: ClusterFile): readonly NodeLocation[] {
  return Array.from({ length: cluster.nodes }, (_, at) => {
    const id = `n${at + 1}`;
    const port = cluster.basePort + at;
    const address = (offset: number): HostPort => ({ host: '127.0.0.1', port: port + offset });
    const httpPort = cluster.httpPorts?.[at];
    return {
      id,
      dataDir: path.join(dir, id),
      pidFile: path.join(dir, `${id}.pid`),
      logFile: path.join(dir, id, 'node.log'),
      client: address(0),
      peer: address(peerPortOffset),
      http:
        httpPort === undefined ? address(httpPortOffset) : { host: '127.0.0.1', port: httpPort },
    };
  });
}

/**
 * Returns the `tgcache-node` arguments that start a node. Once the cluster has grown, every node
 * gets --join instead of --initial-cluster. Otherwise, the original nodes could form a second
 * cluster if they lost their data. A node that still has its data is already a member, and uses the
 * --join addresses to find its peers.
 */
export function nodeArguments(
  location: NodeLocation,
  locations: readonly NodeLocation[],
  cluster: ClusterFile,
): string[] {
  const others = locations.filter(({ id }) => id !== location.id);
  const joins = cluster.hasGrown === true && others.length > 0;
  const members = locations.map(({ id, peer }) => `${id}=${formatHostPort(peer)}`);
  const seeds = others.map(({ peer }) => formatHostPort(peer));
  const settingsForTls =
    cluster.tls === true ? tlsSettings(path.dirname(location.dataDir), location) : [];
  // The secrets go into the environment instead (node-secrets.ts).
  const publicSettings = cluster.set.filter((text) => !setsSecret(text));
  return [
    'start',
    ...['--id', location.id],
    ...['--data-dir', location.dataDir],
    ...['--client-listen', formatHostPort(location.client)],
    ...['--peer-listen', formatHostPort(location.peer)],
    ...['--http-listen', formatHostPort(location.http)],
    ...(joins ? ['--join', seeds.join(',')] : ['--initial-cluster', members.join(',')]),
    ...(cluster.config === null ? [] : ['--config', cluster.config]),
    ...[...settingsForTls, ...publicSettings].flatMap((text) => ['--set', text]),
  ];
}
