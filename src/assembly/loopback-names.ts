/**
 * Detects a listen name that only leads to loopback. Debian and others map a machine's own name to
 * 127.0.1.1, and may begin to do so long after the node was set up.
 */
import { isIP } from 'node:net';
import { isLoopback, readHostPort } from '../net/host-port.js';
import type { NodeConfig } from '../settings/node-config.js';

type Lookup = (host: string) => Promise<{ readonly address: string }>;

/** Returns a warning for each such name, unless all other nodes are on this machine too. */
export async function loopbackWarnings(config: NodeConfig, lookup: Lookup): Promise<string[]> {
  const { clientListen, clientTlsListen, peerListen, httpListen, initialCluster, join } = config;
  // A name that can't be resolved isn't on this machine. Listening on it fails with its own error.
  const loopbackOf = (host: string) =>
    lookup(host).then(
      ({ address }) => (isLoopback(address) ? address : null),
      () => null,
    );
  const listens = [clientListen, clientTlsListen, peerListen, httpListen];
  const hosts = new Set(listens.flatMap((listen) => listen?.host ?? []));
  const warnings: string[] = [];
  for (const name of [...hosts].filter((host) => isIP(host) === 0 && !isLoopback(host))) {
    const address = await loopbackOf(name);
    if (address === null) continue;
    warnings.push(
      `${name} resolves to the loopback address ${address}, so other machines can't reach this ` +
        "node there: correct /etc/hosts, or listen on this machine's IP address, and restart it",
    );
  }
  if (warnings.length === 0) return [];
  const peers = [...initialCluster.map(({ peerAddress }) => peerAddress), ...join];
  const found = await Promise.all(peers.map((peer) => loopbackOf(readHostPort(peer)!.host)));
  return found.includes(null) ? warnings : [];
}
