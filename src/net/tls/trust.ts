/**
 * Checks whether a certificate chains up to a trusted one. OpenSSL does this during the handshake,
 * but open connections must be checked again when the trusted certificates change.
 */
import type { X509Certificate } from 'node:crypto';

/** Maximum number of certificates between a certificate and a trusted one. */
const chainMax = 10;

/** The issuers that the other side has sent are read from `issuerCertificate`. */
export function isTrusted(
  certificate: X509Certificate,
  trusted: readonly X509Certificate[],
): boolean {
  let current: X509Certificate | undefined = certificate;
  for (let at = 0; at < chainMax && current !== undefined; at++) {
    const subject: X509Certificate = current;
    if (trusted.some((authority) => isSame(authority, subject) || hasIssued(authority, subject))) {
      return true;
    }
    const issuer: X509Certificate | undefined = subject.issuerCertificate;
    const continues =
      issuer !== undefined && !isSame(issuer, subject) && hasIssued(issuer, subject);
    current = continues ? issuer : undefined;
  }
  return false;
}

/**
 * Returns the certificate that expires first among the issuers of this one, up to the root. Null if
 * none is known. A renewed issuer often has the same name and key, so the one that is valid longest
 * counts.
 */
export function soonestIssuer(
  certificate: X509Certificate,
  candidates: readonly X509Certificate[],
): X509Certificate | null {
  const expiry = ({ validTo }: X509Certificate) => Date.parse(validTo);
  let soonest: X509Certificate | null = null;
  let subject = certificate;
  for (let at = 0; at < chainMax && !subject.checkIssued(subject); at++) {
    const issuers = candidates.filter((each) => hasIssued(each, subject));
    if (issuers.length === 0) break;
    subject = issuers.reduce((best, each) => (expiry(each) > expiry(best) ? each : best));
    if (soonest === null || expiry(subject) < expiry(soonest)) soonest = subject;
  }
  return soonest;
}

function isSame(a: X509Certificate, b: X509Certificate): boolean {
  return a.fingerprint256 === b.fingerprint256;
}

function hasIssued(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
