/** The shared command-line options for finding a cluster's nodes and logging in to them. */

import type { Command } from 'commander';
import type { InstalledNode, NodeFinder } from '../src/admin/client/nodes.js';
import { isPortOpen } from '../src/admin/client/open-port.js';
import { CommandError } from '../src/admin/command-error.js';
import {
  hasLocalCluster,
  NamedNodes,
  type NodesOptions,
} from '../src/admin/local-cluster/named-nodes.js';
import { defaultDir } from '../src/admin/own-command.js';
import {
  installedNode,
  keepsDefaultAddress,
  readInstalledConfig,
} from '../src/admin/setup/installed-node.js';
import { MachinePaths } from '../src/admin/setup/machine-paths.js';
import { print, say } from './terminal.js';

export interface JsonOptions extends NodesOptions {
  readonly json?: true;
}

export function nodesOf(options: NodesOptions): NodeFinder {
  return new NamedNodes(options, print);
}

/** Like `nodesOf`, but for commands that can start from any shard and discover the others. */
export function anyShardOf(options: NodesOptions): NodeFinder {
  return new NamedNodes(options, print, true);
}

/** Adds the options for connecting to a cluster, and --json. */
export function withNodesAndJson(command: Command): Command {
  return withNodes(command).option('--json', 'as JSON');
}

export function withNodes(command: Command): Command {
  return withLogin(command)
    .option(
      '--connect <HOST:PORT,...>',
      "client addresses of one or more nodes (default: the cluster in DIR, or this machine's node)",
    )
    .option('--dir <DIR>', 'directory of a local cluster', defaultDir)
    .hook('preAction', (_, action) => findInstalledNode(action, { hasDefaultAddress: true }));
}

/** Sets the option `installed`, unless the command has another cluster to go to. */
export async function findInstalledNode(
  command: Command,
  { hasDefaultAddress }: { readonly hasDefaultAddress: boolean },
): Promise<void> {
  const options = command.opts<NodesOptions>();
  const isNamed =
    options.connect !== undefined || command.getOptionValueSource('dir') !== 'default';
  if (isNamed || hasLocalCluster(options.dir)) return;
  const paths = new MachinePaths();
  const config = readInstalledConfig(paths, say);
  if (config === null) return;
  if (hasDefaultAddress && (await keepsDefaultAddress(config, isPortOpen, say))) return;
  // Some commands work on files instead, and must not fail because of the node's certificates.
  let node: InstalledNode | undefined;
  command.setOptionValue('installed', () => (node ??= installedNode(config, options, paths, say)));
}

/** For commands that also log in to clusters that the installed node doesn't belong to. */
export function refuseInstalledPassword({ installed }: NodesOptions): void {
  if (!installed?.().hasOwnPassword) return;
  throw new CommandError(
    "this command also logs in to other clusters, so it doesn't use the password in " +
      '/etc/tgcache. Put the password in TGCACHE_REQUIREPASS',
    2,
  );
}

/** Adds the options for credentials and TLS. */
export function withLogin(command: Command): Command {
  return withTls(withUser(command));
}

export function withUser(command: Command): Command {
  return command
    .option('--user <NAME>', 'ACL user to log in as (default: the default user)')
    .option('--password <TEXT>', 'password to log in with (default: TGCACHE_REQUIREPASS)');
}

function withTls(command: Command): Command {
  return command
    .option('--tls', 'connect with TLS')
    .option(
      '--cacert <FILE>',
      'CA certificate for verifying the nodes (default: the CAs that Node.js trusts)',
    )
    .option('--cert <FILE>', 'client certificate')
    .option('--key <FILE>', 'private key for the client certificate')
    .option(
      '--key-pass <TEXT>',
      'password for the private key (default: TGCACHE_TLS_KEY_FILE_PASS)',
    )
    .option('--sni <NAME>', "name to expect in the nodes' certificates (default: the host)");
}
