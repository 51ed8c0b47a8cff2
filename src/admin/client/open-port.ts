/** Checks whether anything listens at an address, without sending it any data. */
import { once } from 'node:events';
import type { HostPort } from '../../net/host-port.js';
import { dial } from '../../net/sockets.js';

const connectMs = 2000;

export function isPortOpen(address: HostPort): Promise<boolean> {
  const socket = dial(address);
  return once(socket, 'connect', { signal: AbortSignal.timeout(connectMs) })
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
