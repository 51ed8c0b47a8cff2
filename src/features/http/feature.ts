/** The HTTP listener: keys and commands, health, metrics and the files of the console. */

import { formatHostPort } from '../../net/host-port.js';
import { RefusalLog } from '../../net/tls/refusal-log.js';
import type { TlsPort } from '../../net/tls/server-tls.js';
import type { Extension } from '../../server/extension.js';
import type { Feature, FeatureHost } from '../feature.js';
import { HttpListener } from './http-listener.js';
import { handleMemberRequest } from './member-requests.js';
import { routesOf } from './routes.js';

export const http: Feature = {
  create: (host) => ({
    listeners: listenersOf(host),
    // A node without HTTP answers too, because the request may have come to another one.
    answers: { 'member-order': (details) => handleMemberRequest(host.server, details) },
  }),
};

const tlsPort: TlsPort = {
  name: 'HTTP port',
  clientsSetting: 'http-tls-auth-clients',
  refusalText,
};

/** Returns one listener, or none if the node does not serve HTTP. */
function listenersOf(host: FeatureHost): NonNullable<Extension['listeners']> {
  const { server, config, logger, machine, features, use } = host;
  const { httpListen, httpIsAsked, httpAdvertise, settings } = config;
  if (httpListen === null) return [];
  const { clientAdvertise, clientTlsAdvertise, peerAdvertise } = config;
  const advertised = [
    httpListen,
    httpAdvertise,
    clientAdvertise,
    clientTlsAdvertise,
    peerAdvertise,
  ];
  const onTaken = () =>
    logger.warn(
      `${formatHostPort(httpListen)} is in use, so this node does not serve HTTP: choose another ` +
        'port with --http-listen, or turn it off with --http-listen off',
    );
  const listener = new HttpListener(server, {
    ...httpListen,
    network: machine.network,
    routes: routesOf(features, use),
    names: advertised.flatMap((address) => (address === null ? [] : [address.host.toLowerCase()])),
    ...(httpIsAsked ? {} : { onTaken }),
    tls: settings.get('http-tls') === 'yes' ? machine.tlsFor(tlsPort) : null,
    refusals: new RefusalLog(logger, tlsPort.name),
    onError: (what, error) => logger.warn({ error: String(error) }, what),
  });
  return [listener];
}

function refusalText(reason: string): string {
  const body = `${JSON.stringify({ error: reason })}\n`;
  const lines = [
    'HTTP/1.1 400 Bad Request',
    'connection: close',
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
  ];
  return `${lines.join('\r\n')}\r\n\r\n${body}`;
}
