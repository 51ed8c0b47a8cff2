/**
 * Stops HTTP from being a way around a client port that only accepts TLS. Both ports reach the same
 * keys, so a request needs the same encryption and certificate, unless the operator has replaced
 * `auto` in `http-tls` or `http-tls-auth-clients` with a choice of their own.
 */
import type { Socket } from 'node:net';
import { isCertified, isEncrypted } from '../../net/tls/is-encrypted.js';
import type { ClientCertificates } from '../../net/tls/server-tls.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { HttpError } from './http-error.js';

type Config = Pick<NodeConfig, 'settings' | 'clientListen' | 'clientTlsListen'>;

function needsTls({ settings, clientListen, clientTlsListen }: Config): boolean {
  return clientTlsListen?.port === clientListen.port && settings.get('http-tls') !== 'no';
}

function needsCertificate(config: Config): boolean {
  const { settings } = config;
  const followsClients = needsTls(config) && settings.get('http-tls-auth-clients') === 'auto';
  return followsClients && settings.get('tls-auth-clients') === 'yes';
}

/** Returns what the handshake asks for. With `auto` it can't insist, because probes have none. */
export function httpCertificates(config: Config): ClientCertificates {
  const chosen = config.settings.get('http-tls-auth-clients');
  if (chosen !== 'auto') return chosen as ClientCertificates;
  return needsCertificate(config) ? 'optional' : 'no';
}

/** Throws HttpError 403 if the connection has less protection than the client port requires. */
export function checkTls(config: Config, socket: Socket): void {
  if (needsTls(config) && !isEncrypted(socket)) {
    throw new HttpError(
      403,
      'DENIED the client port requires TLS, so plain HTTP only serves /livez, /readyz and ' +
        '/metrics: set http-tls to yes, or to no to allow plain HTTP',
    );
  }
  if (needsCertificate(config) && !isCertified(socket)) {
    throw new HttpError(
      403,
      'DENIED the client port requires a client certificate, so this request needs one too: ' +
        'present one, or set http-tls-auth-clients to no',
    );
  }
}
