/** Defines the commands `tgcache-node cluster ...`, which check any cluster or run a local one. */

import path from 'node:path';
import type { Command } from 'commander';
import type { Login, LoginOptions } from '../src/admin/client/login.js';
import type { Nodes } from '../src/admin/client/nodes.js';
import { type NodeStatus, statusOfMembers, unjoinedMembers } from '../src/admin/client/status.js';
import { verifyCluster } from '../src/admin/client/verify.js';
import { CommandError } from '../src/admin/command-error.js';
import {
  type NodeLocation,
  nodesMax,
  readClusterFile,
} from '../src/admin/local-cluster/cluster-file.js';
import { LocalCluster } from '../src/admin/local-cluster/local-cluster.js';
import {
  localShardsMax,
  sayFor,
  shardDirs,
  wipeShards,
} from '../src/admin/local-cluster/local-shards.js';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { scaleCluster } from '../src/admin/local-cluster/scale.js';
import {
  killNode,
  pauseNode,
  restartAll,
  restartNode,
  restartRolling,
  resumeNode,
  stopCluster,
} from '../src/admin/local-cluster/stop-and-restart.js';
import { defaultDir } from '../src/admin/own-command.js';
import { startCluster } from './cluster-start.js';
import {
  findInstalledNode,
  nodesOf,
  withLogin,
  withNodes,
  withUser,
} from './connection-options.js';
import { wholeNumber } from './option-values.js';
import { settingOption } from './settings-help.js';
import { statusTable } from './status-table.js';
import { judgeStatus, summaryOf, withProblems } from './status-verdict.js';
import { print } from './terminal.js';

interface ClusterOptions extends LoginOptions {
  readonly dir: string;
}

const nodeNames = 'n1, n2, ... or leader';

export function addClusterCommands(program: Command): void {
  const cluster = program
    .command('cluster')
    .description("check a cluster's status and data, or run a cluster on this machine");
  addStart(cluster);
  withDir(
    cluster
      .command('status')
      .description('show nodes and problems; exit with code 1 unless the leader responds'),
  )
    .option('--connect <HOST:PORT,...>', 'query these nodes and every member they know about')
    .option('--json', 'as JSON')
    .option('--check', 'exit with code 1 if there is any problem')
    .hook('preAction', (status) => findInstalledNode(status, { hasDefaultAddress: false }))
    .action(showStatus);
  withNodes(cluster.command('verify'))
    .description("compare the nodes' data; exit with code 1 unless it is confirmed to be identical")
    .option('--clear', 'accept the data once a dispute is over, and delete the saved copies')
    .action((options) => verify(nodesOf(options).find(), options.clear));
  withDir(cluster.command('stop').description('stop all nodes'))
    .option('--wipe', 'also delete the cluster and its data')
    .action(stop);
  withDir(cluster.command('restart').description('restart one node or all nodes'))
    .argument('[NODE]', `${nodeNames} (default: all nodes)`)
    .option('--rolling', 'avoid an outage by restarting one node at a time, the leader last')
    .action(restart);
  withDir(cluster.command('scale').description('add or remove nodes while the cluster is running'))
    .argument('<N>', 'the new number of nodes', wholeNumber(1, nodesMax))
    .action(scale);
  addNodeCommand(cluster, 'kill', 'kill a node immediately (SIGKILL)', killNode);
  addNodeCommand(cluster, 'pause', 'freeze a node (SIGSTOP)', pauseNode);
  addNodeCommand(cluster, 'resume', 'resume a frozen node (SIGCONT)', resumeNode);
}

function withDir(command: Command): Command {
  return withLogin(dirOption(command));
}

function dirOption(command: Command): Command {
  return command.option('--dir <DIR>', 'cluster directory', defaultDir);
}

function addStart(cluster: Command): void {
  const start = cluster.command('start').description('start a cluster, or resume the one in DIR');
  withUser(dirOption(start))
    .option('--nodes <N>', 'number of nodes (default: 3)', wholeNumber(1, nodesMax))
    .option(
      '--shards <N>',
      'number of shards, each with that many nodes (default: none)',
      wholeNumber(1, localShardsMax),
    )
    .option('--shared', 'share users, tokens and settings across all shards')
    .option(
      '--base-port <PORT>',
      'client port of the first node (default: 7001)',
      wholeNumber(1, 65535),
    )
    .option('--restore <FOLDER>', "restore a 'shard backup' into a new DIR and start its shards")
    .option('--tls', 'require TLS, using certificates generated in DIR/tls')
    .option('--no-tls', 'turn TLS off again')
    .option('--detach', 'return once the cluster is ready, and leave it running', false)
    .option('--config <FILE>', 'YAML file of settings for all nodes')
    .addOption(settingOption('a setting for all nodes; repeatable'))
    .addHelpText('after', "\n'tgcache-node start --help' lists the settings.")
    .action(startCluster);
}

function open(options: ClusterOptions): LocalCluster {
  return LocalCluster.open(path.resolve(options.dir), { login: options, say: print });
}

/** Opens every shard in the cluster directory, or the single cluster if it isn't sharded. */
function openAll(options: ClusterOptions): LocalCluster[] {
  const shard = (dir: string) =>
    LocalCluster.open(dir, { login: options, say: sayFor(dir, print) });
  return shardDirs(options.dir)?.map(shard) ?? [open(options)];
}

async function stop(options: ClusterOptions & { wipe?: true }): Promise<void> {
  for (const cluster of openAll(options)) await stopCluster(cluster, options.wipe === true);
  if (options.wipe && shardDirs(options.dir) !== null) wipeShards(path.resolve(options.dir));
}

type NodeAction = (cluster: LocalCluster, location: NodeLocation) => Promise<void> | void;

function addNodeCommand(cluster: Command, name: string, text: string, run: NodeAction): void {
  withDir(cluster.command(name).description(text))
    .argument('<NODE>', nodeNames)
    .action(onNode(run));
}

function onNode(run: NodeAction) {
  return async (node: string, options: ClusterOptions) => {
    const opened = open(options);
    await run(opened, await opened.find(node));
  };
}

async function scale(nodes: number, options: ClusterOptions): Promise<void> {
  for (const cluster of openAll(options)) {
    await scaleCluster(cluster, nodes);
    cluster.say(`\n${statusTable(await cluster.status())}`);
  }
}

async function restart(
  node: string | undefined,
  { rolling, ...options }: ClusterOptions & { rolling?: true },
): Promise<void> {
  if (node !== undefined) {
    if (rolling)
      throw new CommandError(
        '--rolling restarts all nodes, so it cannot be combined with a node name',
        2,
      );
    return onNode(restartNode)(node, options);
  }
  for (const cluster of openAll(options)) {
    if (rolling) await restartRolling(cluster);
    else await restartAll(cluster);
    cluster.say(`\n${statusTable(await cluster.status())}`);
  }
}

interface StatusOptions extends NodesOptions {
  readonly check?: true;
  readonly json?: true;
}

async function showStatus(options: StatusOptions): Promise<void> {
  if (options.connect === undefined && shardDirs(options.dir) !== null) return showShards(options);
  const local = (options.connect ?? options.installed) === undefined ? localCluster(options) : null;
  const remote = () => nodesOf(options).find();
  const login = local?.login ?? remote();
  const asked = await (local?.status() ?? statusOfMembers(remote().addresses, login));
  const nodes = await withUnjoined(asked, login);
  const summary = summaryOf(nodes);
  print(options.json ? JSON.stringify(summary, null, 2) : withProblems(statusTable(nodes), nodes));
  if (summary.leader === null) local?.requireAwake();
  judgeStatus([summary], options.check);
}

async function showShards(options: StatusOptions): Promise<void> {
  const shards = [];
  for (const cluster of openAll(options)) {
    const nodes = await withUnjoined(await cluster.status(), cluster.login);
    if (!options.json) cluster.say(withProblems(statusTable(nodes), nodes));
    shards.push({ name: path.basename(cluster.dir), ...summaryOf(nodes) });
  }
  if (options.json) print(JSON.stringify({ shards }, null, 2));
  judgeStatus(shards, options.check);
}

/** Adds a row for each member that was added to the cluster but has never connected. */
async function withUnjoined(nodes: readonly NodeStatus[], login: Login): Promise<NodeStatus[]> {
  return [...nodes, ...(await unjoinedMembers(nodes, login))];
}

function localCluster(options: StatusOptions): LocalCluster {
  const dir = path.resolve(options.dir);
  if (readClusterFile(dir) !== null) return open(options);
  throw new CommandError(`${dir} contains no cluster: use --dir, or --connect HOST:PORT`);
}

/**
 * Runs `cluster verify`. Throws CommandError unless all nodes are confirmed to have the same data.
 */
async function verify(nodes: Nodes, clears?: boolean): Promise<void> {
  const rows = await verifyCluster(nodes, clears);
  for (const [id, result, detail] of rows) print(`${id}  ${result.padEnd(11)}  ${detail}`);
  const others = rows.filter(([, result]) => result !== 'equal');
  if (others.length > 0)
    throw new CommandError(others.map(([id, result]) => `${id} is ${result}`).join(', '));
}
