/**
 * Implements `tgcache-node export serve`: servers that replicate from this port get all keys of
 * a running cluster, and then every change.
 */

import { CommandError } from '../../admin/command-error.js';
import { type Operator, reportEveryMs, sizeText } from '../../admin/operator.js';
import { shardNameAt } from '../../admin/shards/one-shard.js';
import { formatHostPort, type HostPort } from '../../net/host-port.js';
import { parseHostPort } from '../../settings/node-config.js';
import { moveLimits } from '../limits.js';
import type { FollowerStatus } from '../psync/follower.js';
import { FollowerServer } from '../psync/follower-server.js';
import { type ChangesOptions, ClusterChanges } from './cluster-changes.js';

export interface LiveExportOptions extends ChangesOptions {
  /** The address to listen on, as the operator has typed it. */
  readonly listen: string;
  /** The password that followers must send as `masterauth`. Defaults to the nodes' password. */
  readonly listenPassword?: string;
  /** The size of the replication backlog in bytes. */
  readonly backlog?: number;
}

/** Calls `untilStopped` once the port is open, and serves followers until its promise resolves. */
export async function exportLive(
  options: LiveExportOptions,
  untilStopped: () => Promise<unknown>,
): Promise<void> {
  const { say } = options.operator;
  const address = listenAddress(options.listen);
  if ((await shardNameAt(options.nodes)) !== null) {
    throw new CommandError(
      "a server cannot replicate a shard, because its keys may migrate: use 'export file' " +
        'for each shard',
    );
  }
  const changes = new ClusterChanges(options);
  await changes.check();
  const { password } = options.nodes.find();
  const server = new FollowerServer({
    source: changes,
    // The follower may already have `masteruser` set.
    login: { user: null, password: options.listenPassword ?? password },
    backlogBytes: options.backlog ?? moveLimits.followerBacklogBytes,
    note: say,
  });
  await server.start(address).catch((error: Error) => {
    throw new CommandError(`can't listen on ${formatHostPort(address)}: ${error.message}`);
  });
  const stopped = untilStopped();
  const { host, port } = address;
  say(`Waiting for followers. To begin, run this on your server:  REPLICAOF ${host} ${port}`);
  const shown = new Map<string, string>();
  const timer = setInterval(() => report(server.status(), shown, say), reportEveryMs);
  await stopped;
  clearInterval(timer);
  changes.close();
  await server.close();
  changes.checkLosses();
}

/** Parses HOST:PORT, or a bare port number, which means that port on 127.0.0.1. */
export function listenAddress(text: string): HostPort {
  const value = /^\d+$/.test(text) ? `127.0.0.1:${text}` : text;
  return parseHostPort({ name: 'the address to listen on', value, from: 'the command line' });
}

/** Prints the followers whose state has changed. */
function report(
  followers: readonly FollowerStatus[],
  shown: Map<string, string>,
  say: Operator['say'],
): void {
  for (const follower of followers) {
    const text = describe(follower);
    if (shown.get(follower.address) !== text) say(`${follower.address} ${text}`);
    shown.set(follower.address, text);
  }
}

function describe({ state, behindBytes, copyBytes, sentBytes }: FollowerStatus): string {
  if (state === 'waiting') return 'is waiting for the keys';
  if (state === 'copying') return `has received ${sizeText(sentBytes)} of ${sizeText(copyBytes)}`;
  if (state === 'loading') return 'is loading the keys';
  return behindBytes === 0 ? 'has all changes' : `is ${sizeText(behindBytes)} behind`;
}
