/**
 * Keeps strangers away from the peer port. Whoever can join through it gets all data and can add an
 * administrator, and the clients' password doesn't protect it.
 */
import { TgError } from '../errors.js';
import { formatHostPort, type HostPort, isLoopback } from '../net/host-port.js';
import { clusterSecrets } from './cluster-secrets.js';
import type { NodeConfig } from './node-config.js';

/**
 * Returns the configuration to run with. If the peer port would be open without any protection, it
 * moves to loopback, unless the options name other members. Throws TgError BAD_CONFIG in that case.
 */
export function guardPeerPort(config: NodeConfig): NodeConfig {
  const { peerListen, settings, initialCluster, join } = config;
  if (isLoopback(peerListen.host) || settings.get('tls-replication') === 'yes') return config;
  const secrets = clusterSecrets(settings);
  if (!secrets.includes('')) return config;
  const address = formatHostPort(peerListen);
  // A running cluster has to accept peers without a secret for two rounds while it adds its first.
  if (secrets.some((secret) => secret !== '')) {
    const text = `${address} accepts peers without a cluster-secret until you finish adding it`;
    return Object.freeze({ ...config, notes: [...config.notes, { level: 'warn', text } as const] });
  }
  if (initialCluster.length > 1 || join.length > 0) throw openPeerPort(peerListen);
  const text =
    `the peer port listens on 127.0.0.1 instead of ${address}: set a cluster-secret before you ` +
    'add nodes on other machines';
  return Object.freeze({
    ...config,
    peerListen: { host: '127.0.0.1', port: peerListen.port },
    withheldPeerListen: peerListen,
    notes: [...config.notes, { level: 'info', text } as const],
  });
}

/**
 * A node that began alone keeps its options when its cluster grows, so only its log shows that the
 * other members need the port that was withheld. Throws TgError BAD_CONFIG if they do.
 */
export function checkWithheldPeerPort({ withheldPeerListen }: NodeConfig, members: number): void {
  if (withheldPeerListen !== undefined && members > 1) throw openPeerPort(withheldPeerListen);
}

function openPeerPort(address: HostPort): TgError {
  return new TgError(
    'BAD_CONFIG',
    `the peer port ${formatHostPort(address)} would let anyone join the cluster: give all nodes ` +
      'the same cluster-secret (TGCACHE_CLUSTER_SECRET), or set tls-replication yes. If the ' +
      'other nodes are running without a secret, start this one with the new secret as ' +
      'second-cluster-secret instead, and follow "Add the first secret" in docs/operate/access.md',
  );
}
