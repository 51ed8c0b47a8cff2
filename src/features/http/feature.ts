/** The HTTP listener: keys and commands, health, metrics and the files of the console. */

import type { MemberOutcome } from '../../group/membership.js';
import { formatHostPort } from '../../net/host-port.js';
import { RefusalLog } from '../../net/tls/refusal-log.js';
import type { TlsPort } from '../../net/tls/server-tls.js';
import type { Extension } from '../../server/extension.js';
import type { Feature, FeatureHost } from '../feature.js';
import { type Credentials, confirmLogin } from './confirm-login.js';
import type { ForwardedSocket } from './forwarding/forwarded-socket.js';
import type { HttpFeature } from './http-feature.js';
import { HttpListener } from './http-listener.js';
import { handleMemberRequest, type UserMemberRequest } from './member-requests.js';
import { checkTls, httpCertificates } from './required-tls.js';
import { routesOf } from './routes.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Asks the leader to change the members on a user's behalf. */
    'member-order': { params: UserMemberRequest; result: MemberOutcome };
    /** Checks a provisional login (see confirmLogin()). */
    'confirm-login': { params: Credentials; result: boolean | null };
  }
}

export interface HttpParts extends Extension {
  serveForwarded(socket: ForwardedSocket): void;
}

export const http: Feature<HttpParts> = {
  create(host) {
    const listeners = listenersOf(host);
    let [listener] = listeners;
    return {
      listeners,
      // Other nodes send these RPCs on behalf of their HTTP clients, so this node must answer them
      // even if it doesn't serve HTTP itself.
      rpcHandlers: {
        'member-order': (params) => handleMemberRequest(host.server, params),
        'confirm-login': (params) => confirmLogin(host.server, params),
      },
      serveForwarded(socket) {
        listener ??= new HttpListener(host.server, { ...commonOptions(host), ...nowhere });
        listener.serveForwarded(socket);
      },
    };
  },
};

/**
 * The address of a listener that is never opened. A node without an HTTP port uses such a listener
 * to serve the requests that other shards forward to it.
 */
const nowhere = { host: '', port: 0, names: [] };

function commonOptions({ features, use, machine, logger }: FeatureHost) {
  const sharding = (features as readonly HttpFeature[]).find((each) => each.otherShards);
  return {
    network: machine.network,
    routes: routesOf(features, use),
    otherShards: () => sharding?.otherShards?.(use(sharding)) ?? null,
    onError: (what: string, error: unknown) => logger.warn({ error: String(error) }, what),
  };
}

/** Returns one listener, or none if the node does not serve HTTP. */
function listenersOf(host: FeatureHost): readonly HttpListener[] {
  const { server, config, logger, machine } = host;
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
  const tlsPort: TlsPort = {
    name: 'HTTP port',
    clientCertificates: () => httpCertificates(config),
    refusalText,
  };
  const listener = new HttpListener(server, {
    ...httpListen,
    ...commonOptions(host),
    names: advertised.flatMap((address) => (address === null ? [] : [address.host.toLowerCase()])),
    ...(httpIsAsked ? {} : { onTaken }),
    tls: settings.get('http-tls') === 'yes' ? machine.tlsFor(tlsPort) : null,
    checkTls: (socket) => checkTls(config, socket),
    refusals: new RefusalLog(logger, tlsPort.name),
  });
  return [listener];
}

/** Returns the response for a client that the TLS port refuses, such as for using plain text. */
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
