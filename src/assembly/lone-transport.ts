/** Creates a peer transport with which `recover` and `setup` contact a node's peers. */
import type { LoneTransport } from '../admin/restore/living-members.js';
import type { Logger } from '../log.js';
import { SystemClock } from '../node/time/system-clock.js';
import type { NodeConfig } from '../settings/node-config.js';
import { makeTlsPorts, peerTransport } from './peer-transport.js';

/** `warn` is told about certificates that load, but that would make handshakes fail. */
export async function loneTransport(
  config: NodeConfig,
  warn: Logger['warn'] = () => {},
): Promise<LoneTransport> {
  const clock = new SystemClock();
  const tls = await makeTlsPorts(config, { info: () => {}, warn }, clock);
  // Listen on any free local port, because the transport is only used for outgoing connections.
  const transport = peerTransport(config, clock, {
    listen: { host: '127.0.0.1', port: 0 },
    tls: tls?.forPeers() ?? null,
  });
  const stop = () => {
    tls?.stop();
    return transport.stop();
  };
  return { transport, stop };
}
