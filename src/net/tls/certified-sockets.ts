/** Closes open connections when the certificate of their other side is no longer trusted. */
import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { hasPeerCertificate, peerCertificate, peerChain } from './peer-certificate.js';
import { isTrusted } from './trust.js';

/**
 * Number of open connections whose certificate one event loop iteration checks after the trusted
 * authorities have changed.
 */
const tlsChecksPerIteration = 16;

export class CertifiedSockets {
  private readonly sockets = new Set<TLSSocket>();
  /** The version of the credentials that last removed a CA. */
  private removalVersion = 0;

  constructor(
    private trusted: readonly X509Certificate[],
    private readonly logger: { warn(fields: Record<string, unknown>, text: string): void },
  ) {}

  /** `version` is the credentials' version when the handshake began. */
  add(socket: TLSSocket, version: number): void {
    if (!hasPeerCertificate(socket)) return;
    if (version < this.removalVersion && !isPeerTrusted(socket, this.trusted)) {
      socket.destroy();
      return;
    }
    this.sockets.add(socket);
    socket.once('close', () => this.sockets.delete(socket));
  }

  /**
   * Takes the CAs from a new version of the credentials. If any was removed, it closes the
   * connections that the rest don't cover. Otherwise it checks nothing, because a resumed session
   * lacks its intermediate CAs and would fail the check.
   */
  async trust(trusted: readonly X509Certificate[], version: number): Promise<void> {
    const before = this.trusted;
    this.trusted = trusted;
    if (includesAll(trusted, before)) return;
    this.removalVersion = version;
    let checked = 0;
    let closed = 0;
    for (const socket of [...this.sockets]) {
      // A further removal has started its own check.
      if (version !== this.removalVersion) return;
      if (!socket.destroyed && !isPeerTrusted(socket, this.trusted)) {
        closed++;
        socket.destroy();
      }
      // Verifying signatures is slow, so let other work run in between.
      if (++checked % tlsChecksPerIteration === 0) {
        await new Promise((resolve) => setImmediate(resolve));
      }
    }
    if (closed === 0) return;
    const text = 'closed connections whose certificate is no longer trusted';
    this.logger.warn({ connections: closed }, text);
  }
}

/**
 * Checks the peer's own certificate first, to avoid peerChain() if a trusted CA is the direct
 * issuer.
 */
function isPeerTrusted(socket: TLSSocket, trusted: readonly X509Certificate[]): boolean {
  return [peerCertificate, peerChain].some((read) => {
    const certificate = read(socket);
    return certificate !== undefined && isTrusted(certificate, trusted);
  });
}

function includesAll(now: readonly X509Certificate[], before: readonly X509Certificate[]): boolean {
  // An empty list stands for Node.js's built-in CAs, which any other list replaces.
  if (before.length === 0) return now.length === 0;
  const fingerprints = new Set(now.map(({ fingerprint256 }) => fingerprint256));
  return before.every(({ fingerprint256 }) => fingerprints.has(fingerprint256));
}
