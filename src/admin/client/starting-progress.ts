/** Asks the HTTP port for the progress of a node whose client port is still closed. */
import { get } from 'node:http';
import { type StartingNode, startingHeader } from '../../group/starting-node.js';
import type { HostPort } from '../../net/host-port.js';
import { dial } from '../../net/sockets.js';
import type { Login } from './login.js';
import { connectOf } from './tls-options.js';

/** Resolves to null unless a starting node answers in time. No password is sent. */
export async function askProgress(
  http: HostPort,
  tls: Login['tls'],
  timeoutMs: number,
): Promise<StartingNode | null> {
  const signal = AbortSignal.timeout(timeoutMs);
  // HTTP may use plain text even if the client port uses TLS.
  for (const options of tls ? [tls, null] : [null]) {
    const createConnection = () => dial(http, { open: connectOf(options) });
    const header = await new Promise<string | null>((resolve) => {
      get({ ...http, path: '/readyz', signal, createConnection }, (response) => {
        resolve(String(response.headers[startingHeader] ?? 'null'));
        response.destroy();
      }).on('error', () => resolve(null));
    });
    if (header !== null) return JSON.parse(header);
  }
  return null;
}
