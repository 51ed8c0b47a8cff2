/** Creates the real connections with peers, and their TLS, from the settings of a node. */

import type { Logger } from '../log.js';
import type { HostPort } from '../net/host-port.js';
import type { Clock } from '../ports.js';
import { clusterSecrets } from '../settings/cluster-secrets.js';
import type { NodeConfig } from '../settings/node-config.js';
import { usesTls } from '../settings/settings-table.js';
import type { PeerTls } from '../transport/peer-tls.js';
import { TcpTransport, type TransportLogger } from '../transport/tcp-transport.js';
import type { TlsPorts } from './tls-ports.js';

const silenceMsMin = 3000;

/**
 * Returns how long a peer connection may be silent before it is closed. This allows three election
 * timeouts, so that a leader that is merely slow doesn't lose the connections to its followers.
 */
function silenceMsOf({ settings }: NodeConfig): number {
  return Math.max(silenceMsMin, 3 * settings.number('election-timeout-ms'));
}

/** Null if no port uses TLS. */
export async function makeTlsPorts(
  config: NodeConfig,
  logger: Pick<Logger, 'info' | 'warn'>,
  clock: Clock,
): Promise<TlsPorts | null> {
  if (!usesTls((name) => config.settings.get(name))) return null;
  const { TlsPorts } = await import('./tls-ports.js');
  return new TlsPorts({ config, logger, clock });
}

interface PeerTransportOptions {
  readonly listen: HostPort;
  /** Null if connections with peers are plain text. */
  readonly tls: PeerTls | null;
  readonly logger?: TransportLogger;
}

export function peerTransport(
  config: NodeConfig,
  clock: Clock,
  { listen, tls, logger }: PeerTransportOptions,
): TcpTransport {
  return new TcpTransport({
    nodeId: config.id,
    listenHost: listen.host,
    listenPort: listen.port,
    silenceMs: silenceMsOf(config),
    clock,
    secrets: clusterSecrets(config.settings),
    tls,
    ...(logger === undefined ? {} : { logger }),
  });
}
