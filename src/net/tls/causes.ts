/** Explains why a TLS connection failed, for the log and for clients. */
import type { TLSSocket } from 'node:tls';
import { hasPeerCertificate } from './peer-certificate.js';

/** `setup` recognizes this refusal of a running node. */
export const requiresCertificate = 'this port requires a client certificate';
const untrusted = 'the client certificate was not issued by a CA that this node trusts';

const certificateProblems: ReadonlyMap<string, string> = new Map([
  ['CERT_HAS_EXPIRED', 'the client certificate has expired'],
  ['CERT_NOT_YET_VALID', 'the client certificate is not valid yet: check the clocks'],
  ['CERT_REVOKED', 'the client certificate was revoked'],
  ['INVALID_PURPOSE', 'the client certificate is only for servers'],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', untrusted],
  ['SELF_SIGNED_CERT_IN_CHAIN', untrusted],
  ['UNABLE_TO_GET_ISSUER_CERT', untrusted],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', untrusted],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', untrusted],
]);

/**
 * Returns why the certificate of a client is refused, or null if it is accepted. A missing one is
 * only refused if it is required.
 */
export function certificateProblem(socket: TLSSocket, isRequired: boolean): string | null {
  if (socket.authorized) return null;
  if (!hasPeerCertificate(socket)) {
    return isRequired ? requiresCertificate : null;
  }
  const code = String(socket.authorizationError);
  return certificateProblems.get(code) ?? `the client certificate is not accepted: ${code}`;
}

/** Explanations of failed handshakes, by a pattern for OpenSSL's error code. */
const handshakeProblems: readonly (readonly [RegExp, string])[] = [
  [
    /ALERT_(UNKNOWN_CA|BAD_CERTIFICATE)|ALERT_CERTIFICATE_UNKNOWN/,
    "the client does not trust this node's certificate",
  ],
  [/ALERT_CERTIFICATE_EXPIRED/, "the client reports that this node's certificate has expired"],
  [
    /UNSUPPORTED_PROTOCOL|ALERT_PROTOCOL_VERSION/,
    'the client supports none of the versions in tls-protocols',
  ],
  [/NO_SHARED_CIPHER|ALERT_HANDSHAKE_FAILURE/, "the client supports none of this node's ciphers"],
  [
    /NO_SHARED_GROUP|NO_SUITABLE_KEY_SHARE/,
    "the client supports none of this node's elliptic curves",
  ],
  [/HANDSHAKE_TIMEOUT/, 'the client did not complete the TLS handshake in time'],
];

/** Returns why a handshake failed. */
export function handshakeProblem({ code = '', message }: NodeJS.ErrnoException): string {
  const matching = handshakeProblems.find(([pattern]) => pattern.test(code));
  return matching?.[1] ?? `the TLS handshake failed: ${code || message}`;
}

/**
 * Explanations of failed outgoing connections, by a pattern for Node.js's or OpenSSL's error code.
 */
const serverProblems: readonly (readonly [RegExp, string])[] = [
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/, 'the server does not use TLS at this port'],
  [/ALERT_CERTIFICATE_REQUIRED/, 'the server requires a client certificate'],
  [
    /ALERT_(UNKNOWN_CA|BAD_CERTIFICATE|(UNSUPPORTED_)?CERTIFICATE)/,
    'the server does not accept the client certificate',
  ],
  [/^CERT_HAS_EXPIRED/, 'the certificate of the server has expired'],
  [/^CERT_NOT_YET_VALID/, 'the certificate of the server is not valid yet: check the clocks'],
  [/^INVALID_PURPOSE/, 'the certificate of the server is only for clients'],
  [
    /^(UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_)/,
    'the certificate of the server was not issued by a trusted CA',
  ],
  [/^ERR_TLS_CERT_ALTNAME/, 'the certificate of the server is for other names'],
];

/** Returns why a connection to a server failed, or null if the reason is not TLS. */
export function serverProblem({ code = '' }: NodeJS.ErrnoException): string | null {
  return serverProblems.find(([pattern]) => pattern.test(code))?.[1] ?? null;
}
