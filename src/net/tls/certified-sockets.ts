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

  constructor(
    private trusted: readonly X509Certificate[],
    private readonly logger: { warn(fields: Record<string, unknown>, text: string): void },
  ) {}

  /** `isOld` means that the credentials have changed since the handshake began. */
  add(socket: TLSSocket, isOld: boolean): void {
    if (!hasPeerCertificate(socket)) return;
    if (isOld && !isPeerTrusted(socket, this.trusted)) {
      socket.destroy();
      return;
    }
    this.sockets.add(socket);
    socket.once('close', () => this.sockets.delete(socket));
  }

  /** Changes the trusted authorities, and closes the connections that they do not cover. */
  async trust(trusted: readonly X509Certificate[]): Promise<void> {
    // Keep the old array, because replacing it would stop a check that is in progress.
    if (identityOf(trusted) === identityOf(this.trusted)) return;
    this.trusted = trusted;
    let checked = 0;
    let closed = 0;
    for (const socket of [...this.sockets]) {
      // A further change has started its own check.
      if (trusted !== this.trusted) return;
      if (!socket.destroyed && !isPeerTrusted(socket, trusted)) {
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
 * Checks the peer's own certificate first. In Node.js, reading its whole chain leaks memory, so we
 * only do that if no trusted CA is the direct issuer.
 */
function isPeerTrusted(socket: TLSSocket, trusted: readonly X509Certificate[]): boolean {
  return [peerCertificate, peerChain].some((read) => {
    const certificate = read(socket);
    return certificate !== undefined && isTrusted(certificate, trusted);
  });
}

function identityOf(certificates: readonly X509Certificate[]): string {
  return certificates.map(({ fingerprint256 }) => fingerprint256).join();
}
