/** Reads the certificate that the other side of a connection has presented. */
import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';

const encodings = new WeakMap<TLSSocket, Buffer>();
const chains = new WeakMap<TLSSocket, X509Certificate>();

function encodingOf(socket: TLSSocket): Buffer | undefined {
  const raw: Buffer | undefined = encodings.get(socket) ?? socket.getPeerCertificate()?.raw;
  if (raw !== undefined) encodings.set(socket, raw);
  return raw;
}

export function hasPeerCertificate(socket: TLSSocket): boolean {
  return encodingOf(socket) !== undefined;
}

/** Returns the certificate without its issuers, or undefined if the other side presented none. */
export function peerCertificate(socket: TLSSocket): X509Certificate | undefined {
  const raw = encodingOf(socket);
  if (raw === undefined) return undefined;
  // Convert the DER bytes to PEM, because X509Certificate searches its input for PEM text first. An
  // attacker could embed a trusted certificate's PEM text in an extension of their own certificate.
  // Given the DER bytes, the parser would then return that trusted certificate instead.
  const lines = raw.toString('base64').replace(/.{1,64}/g, '$&\n');
  return new X509Certificate(`-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`);
}

/**
 * Returns the certificate with the issuers that the other side sent. Don't call this for every
 * connection, because Node.js 20 and 24 never free those issuers, and only return them once.
 *
 * getPeerCertificate(true) doesn't leak, but it adds issuers from the CAs that were trusted during
 * the handshake, so an intermediate CA would still count after the operator has removed it.
 */
export function peerChain(socket: TLSSocket): X509Certificate | undefined {
  const certificate = chains.get(socket) ?? socket.getPeerX509Certificate();
  if (certificate !== undefined) chains.set(socket, certificate);
  return certificate;
}
