/** Creates a cluster in a directory, or resumes the one that is there. */
import path from 'node:path';
import { isSettingName } from '../../settings/known-names.js';
import { httpPortOffset, peerPortOffset } from '../../settings/node-config.js';
import { Settings } from '../../settings/settings.js';
import { gatherSettings } from '../../settings/sources.js';
import type { LoginOptions } from '../client/login.js';
import { CommandError } from '../command-error.js';
import { clusterCommand } from '../own-command.js';
import {
  type ClusterFile,
  clusterFileIn,
  nodeLocations,
  readClusterFile,
  writeClusterFile,
} from './cluster-file.js';
import { LocalCluster } from './local-cluster.js';
import { freeHttpPorts, refuseUsedPorts } from './local-ports.js';
import { generatedSecret } from './node-secrets.js';

export interface StartOptions extends Pick<LoginOptions, 'user' | 'password'> {
  /** Undefined if the flag was not given. */
  readonly nodes: number | undefined;
  readonly basePort: number | undefined;
  /** Undefined if neither --tls nor --no-tls was given. */
  readonly tls: boolean | undefined;
  readonly dir: string;
  /** The path of the nodes' configuration file. */
  readonly config: string | undefined;
  /** The NAME=VALUE settings from --set. */
  readonly set: readonly string[];
}

export const isShardName = (setting: string) => setting.startsWith('shard-name=');

const defaultNodes = 3;
export const defaultBasePort = 7001;

/**
 * Validates the options and writes cluster.json, so that the nodes can then be started. A new shard
 * takes the generated secret of `firstShard`, because shards must share theirs.
 */
export async function prepareCluster(
  options: StartOptions,
  say: (line: string) => void,
  firstShard?: ClusterFile,
): Promise<LocalCluster> {
  const dir = path.resolve(options.dir);
  const before = readClusterFile(dir);
  const wanted =
    before === null ? withSecret(newCluster(options), firstShard) : resumed(before, options);
  // This checks all values before the first node starts.
  const given = gatherSettings(wanted.set, wanted.config);
  const settings = new Settings(given.filter(({ name }) => isSettingName(name)));
  if (before === null) settings.refuseMistakes();
  const { user, password } = options;
  const login = {
    ...(user === undefined ? {} : { user }),
    ...(password === undefined ? {} : { password }),
  };
  // Check with the old cluster.json, because running nodes may still use its ports.
  await refuseWhenRunning(new LocalCluster(dir, before ?? wanted, { login, say }));
  const httpPorts = await freeHttpPorts(wanted);
  const file: ClusterFile = { ...wanted, httpPorts, state: 'running' };
  const cluster = new LocalCluster(dir, file, { login, say });
  const otherwise =
    before === null
      ? `choose another --base-port (peer ports are ${peerPortOffset} higher)`
      : 'start another cluster with --dir and --base-port';
  await refuseUsedPorts(cluster.locations, otherwise);
  await cluster.prepareTls();
  writeClusterFile(dir, file);
  const count = cluster.locations.length;
  const nodes = count === 1 ? '1 node' : `${count} nodes`;
  cluster.say(`${before === null ? 'Starting' : 'Resuming'} a cluster of ${nodes} in ${dir}`);
  if (before === null && firstShard === undefined && file.secret !== undefined)
    cluster.say(`  generated a cluster-secret, which is stored in ${clusterFileIn(dir)}`);
  for (const note of httpNotes(wanted, httpPorts)) cluster.say(note);
  return cluster;
}

function newCluster(options: StartOptions): ClusterFile {
  const { nodes = defaultNodes, basePort = defaultBasePort } = options;
  const highest = basePort + nodes - 1 + peerPortOffset;
  if (highest > 65535) {
    throw new CommandError(`--base-port ${basePort}: peer ports would go up to ${highest}`, 2);
  }
  const config = options.config === undefined ? null : path.resolve(options.config);
  const { tls = false } = options;
  return { version: 1, nodes, basePort, set: [...options.set], config, tls, state: 'running' };
}

function withSecret(cluster: ClusterFile, firstShard: ClusterFile | undefined): ClusterFile {
  const secret = firstShard === undefined ? generatedSecret(cluster) : firstShard.secret;
  return secret === undefined ? cluster : { ...cluster, secret };
}

/**
 * Applies the options to an existing cluster. Its settings can change, but its members and
 * addresses can't, because they are recorded in its log.
 */
function resumed(before: ClusterFile, options: StartOptions): ClusterFile {
  const { dir } = options;
  const count = nodeLocations(dir, before).length;
  const { nodes = count, basePort = before.basePort } = options;
  if (nodes !== count || basePort !== before.basePort) {
    throw new CommandError(
      `${dir} contains a cluster of ${count} at base port ${before.basePort}: start it without ` +
        "--nodes and --base-port, or choose another --dir; 'cluster scale' changes its size",
      2,
    );
  }
  // `shard-name` identifies the shard, so keep it when --set replaces the other settings.
  const name = options.set.some(isShardName) ? [] : before.set.filter(isShardName);
  const set = options.set.length > 0 ? [...options.set, ...name] : before.set;
  const config = options.config === undefined ? before.config : path.resolve(options.config);
  return { ...before, set, config, tls: options.tls ?? before.tls ?? false };
}

async function refuseWhenRunning(cluster: LocalCluster): Promise<void> {
  const running = cluster.running();
  if (running.length === 0) return;
  const down = (await cluster.members()).find((location) => !running.includes(location));
  const names = running.map(({ id }) => id).join(', ');
  throw new CommandError(
    `the cluster in ${cluster.dir} is already running (${names}); ` +
      (down === undefined
        ? `to see it: ${clusterCommand(cluster.dir, 'status')}`
        : `to start the others: ${clusterCommand(cluster.dir, 'restart', down.id)}`),
  );
}

/** Returns a message for each node whose HTTP port has changed. */
function httpNotes({ basePort, httpPorts }: ClusterFile, chosen: readonly number[]): string[] {
  return chosen.flatMap((port, at) => {
    const before = httpPorts?.[at] ?? basePort + at + httpPortOffset;
    return port === before
      ? []
      : [`  n${at + 1} serves HTTP on port ${port}, because ${before} is in use`];
  });
}
