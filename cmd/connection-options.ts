/** The shared command-line options for finding a cluster's nodes and logging in to them. */

import type { Command } from 'commander';
import type { NodeFinder } from '../src/admin/client/nodes.js';
import {
  NamedNodes,
  type NodesOptions,
  usualAddress,
} from '../src/admin/local-cluster/named-nodes.js';
import { defaultDir } from '../src/admin/own-command.js';
import { print } from './terminal.js';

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
      `client addresses of one or more nodes (default: the cluster in DIR, or ${usualAddress})`,
    )
    .option('--dir <DIR>', 'directory of a local cluster', defaultDir);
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
