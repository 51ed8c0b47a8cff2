/** Warns before certificates expire. */
import type { X509Certificate } from 'node:crypto';
import type { Logger } from '../../log.js';

/**
 * What a node reports about a certificate: what it is used for, its common name, its serial number,
 * when it expires, and whether it is overdue for renewal (`isDue`).
 */
export type CertificateFacts = ReturnType<typeof factsOf>;

const dayMs = 86_400_000;
/**
 * A certificate is overdue for renewal 14 days before it expires, or in the last fifth of its
 * lifetime if that is shorter. Short-lived ones are normally renewed after two thirds.
 */
const dueMsMax = 14 * dayMs;
const dueShare = 0.2;

export function factsOf(
  use: 'server' | 'client' | 'authority',
  certificate: X509Certificate,
  nowMs: number,
) {
  const expiresAtMs = Date.parse(certificate.validTo);
  const lifetimeMs = expiresAtMs - Date.parse(certificate.validFrom);
  const isDue = expiresAtMs - nowMs < Math.min(dueMsMax, dueShare * lifetimeMs);
  // The subject has one attribute per line, the common name last.
  const name = /^CN=(.*)$/m.exec(certificate.subject)?.[1] ?? certificate.subject;
  return { use, name, serial: certificate.serialNumber, expiresAtMs, isDue };
}

/** Logs each certificate that is due once per day. */
export class ExpiryLog {
  private readonly loggedAtMs = new Map<string, number>();

  constructor(private readonly logger: Pick<Logger, 'warn'>) {}

  check(certificates: readonly CertificateFacts[]): void {
    const now = Date.now();
    const due = certificates.filter(({ isDue }) => isDue);
    // Forgets certificates that were renewed.
    for (const serial of this.loggedAtMs.keys()) {
      if (!due.some((each) => each.serial === serial)) this.loggedAtMs.delete(serial);
    }
    for (const { use, name, serial, expiresAtMs } of due) {
      if (now - (this.loggedAtMs.get(serial) ?? 0) < dayMs) continue;
      this.loggedAtMs.set(serial, now);
      const expires = new Date(expiresAtMs).toISOString();
      const what = use === 'authority' ? 'the CA certificate' : "this node's certificate";
      const state = expiresAtMs < now ? 'has expired' : 'expires soon';
      this.logger.warn({ name, expires }, `${what} ${state}: renew it`);
    }
  }
}
