/** The nodes of a cluster that a command talks to. */

import type { HostPort } from '../../net/host-port.js';
import { defaultClientPort, listOf, parseHostPort } from '../../settings/node-config.js';
import { type Login, urlsIn } from './login.js';

export interface Nodes extends Login {
  /** The client addresses of some of the nodes. */
  readonly addresses: readonly HostPort[];
}

/** The node in this machine's /etc/tgcache. */
export interface InstalledNode {
  /** Only this node is listed, because other members' addresses may have been reassigned. */
  readonly nodes: Nodes;
  /** True if the password came from the node's files, so it must stay within the node's cluster. */
  readonly hasOwnPassword: boolean;
}

export interface NodeFinder {
  /** Returns the nodes that can be asked now. Throws CommandError if there are none. */
  find(): Nodes;
  /** True if the operator didn't specify a node, so that we're trying the default address. */
  readonly isGuess: boolean;
}

/** Parses the addresses of --connect, which may be URLs. Throws TgError BAD_CONFIG. */
export function parseConnect(text: string): HostPort[] {
  return listOf(text).map((value) => {
    const url = urlsIn(value)[0]?.url;
    const address =
      url === undefined
        ? value
        : `${url.hostname}:${url.port === '' ? defaultClientPort : url.port}`;
    return parseHostPort({ name: 'each address', value: address, from: '--connect' });
  });
}
