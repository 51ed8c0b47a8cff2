/**
 * Implements `tgcache-node export --listen`: servers that replicate from this port get all keys of
 * a running cluster, and then every change.
 */

import type { FollowerStatus } from '../src/move/psync/follower.js';
import { FollowerServer } from '../src/move/psync/follower-server.js';
import { formatHostPort, type HostPort } from '../src/net/host-port.js';
import { parseHostPort } from '../src/settings/node-config.js';
import { say, sizeText } from './backup.js';
import { ClusterChanges } from './cluster-changes.js';
import { CommandError } from './command-error.js';
import type { ListenOptions } from './data-commands.js';
import { nodesOf } from './member-commands.js';
import { StopSignals } from './stop-signals.js';

const reportEveryMs = 3000;

export async function exportLive(options: ListenOptions): Promise<void> {
  const address = listenAddress(options.listen);
  const changes = new ClusterChanges(options);
  await changes.check();
  const { password } = nodesOf(options);
  const server = new FollowerServer({
    source: changes,
    login: { password: options.listenPassword ?? password },
    backlogBytes: options.backlog * 1_000_000,
    note: say,
  });
  await server.start(address).catch((error: Error) => {
    throw new CommandError(`${formatHostPort(address)} cannot be used: ${error.message}`);
  });
  const stop = new StopSignals();
  const { host, port } = address;
  say(`Waiting for followers. To begin, send to your server:  REPLICAOF ${host} ${port}`);
  const shown = new Map<string, string>();
  const timer = setInterval(() => report(server.status(), shown), reportEveryMs);
  await stop.promise;
  clearInterval(timer);
  changes.close();
  await server.close();
}

/** A port alone is one of this machine. */
export function listenAddress(text: string): HostPort {
  const value = /^\d+$/.test(text) ? `127.0.0.1:${text}` : text;
  return parseHostPort({ name: '--listen', value, from: 'the command line' });
}

/** Prints the followers whose state has changed. */
function report(followers: readonly FollowerStatus[], shown: Map<string, string>): void {
  for (const follower of followers) {
    const text = describe(follower);
    if (shown.get(follower.address) !== text) say(`${follower.address} ${text}`);
    shown.set(follower.address, text);
  }
}

function describe({ state, behindBytes, copyBytes, sentBytes }: FollowerStatus): string {
  if (state === 'waiting') return 'waits for the keys';
  if (state === 'copying') return `has received ${sizeText(sentBytes)} of ${sizeText(copyBytes)}`;
  if (state === 'loading') return 'loads the keys';
  return behindBytes === 0 ? 'has all changes' : `is ${sizeText(behindBytes)} of changes behind`;
}
