/** The options with which commands find the nodes of a cluster, and log in there. */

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

/** Like nodesOf(), for commands that find all shards through any of them. */
export function anyShardOf(options: NodesOptions): NodeFinder {
  return new NamedNodes(options, print, true);
}

/** Adds the options that name the nodes, and --json. */
export function withNodesAndJson(command: Command): Command {
  return withNodes(command).option('--json', 'as JSON');
}

export function withNodes(command: Command): Command {
  return withLogin(command)
    .option(
      '--connect <HOST:PORT,...>',
      `client addresses of some nodes (default: those of the cluster in DIR, or ${usualAddress})`,
    )
    .option('--dir <DIR>', 'directory of a cluster on this machine', defaultDir);
}

/** Adds all options for connections. */
export function withLogin(command: Command): Command {
  return withTls(withUser(command));
}

export function withUser(command: Command): Command {
  return command
    .option('--user <NAME>', 'an ACL user (default: the default user)')
    .option('--password <TEXT>', 'its password (default: TGCACHE_REQUIREPASS)');
}

function withTls(command: Command): Command {
  return command
    .option('--tls', 'connect with TLS')
    .option('--cacert <FILE>', 'CA of the nodes (default: those that Node.js trusts)')
    .option('--cert <FILE>', 'client certificate')
    .option('--key <FILE>', 'its private key')
    .option('--key-pass <TEXT>', 'the password of that key (default: TGCACHE_TLS_KEY_FILE_PASS)')
    .option('--sni <NAME>', 'name in the certificates of the nodes (default: the host)');
}
