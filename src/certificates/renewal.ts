/** Decides which certificates must be issued again. */
import { isIP } from 'node:net';
import { type IssuedCertificate, type Subject, withLoopback } from './authority.js';

/** The existing certificate with its state. */
export interface Existing {
  readonly certificate: IssuedCertificate;
  /** False if its private key is missing or belongs to another certificate. */
  readonly hasKey: boolean;
  /** True if the current CA issued it, rather than an earlier one. */
  readonly isOfPresentAuthority: boolean;
}

/** A certificate is renewed when less than this fraction of its lifetime remains. */
const leastPart = 1 / 3;

/** Returns why a certificate must be issued, or null if the existing one can stay. */
export function reasonToIssue(
  wanted: Subject,
  existing: Existing | null,
  now: Date,
): string | null {
  if (existing === null) return 'created';
  const { certificate, hasKey, isOfPresentAuthority } = existing;
  if (!hasKey) return 'its key did not match';
  if (!isOfPresentAuthority) return 'renewed for the new CA';
  if (!hasHosts(certificate, wanted)) return 'renewed with other names';
  return isDue(certificate, now) ? 'renewed' : null;
}

export function isDue({ from, until }: Pick<IssuedCertificate, 'from' | 'until'>, now: Date) {
  const left = until.getTime() - now.getTime();
  return left < leastPart * (until.getTime() - from.getTime());
}

/**
 * Returns whether a node's certificate lists exactly the wanted hosts and the loopback hosts, which
 * every node's certificate includes. A client's certificate always passes.
 */
function hasHosts(certificate: IssuedCertificate, { kind, hosts }: Subject): boolean {
  const sorted = (names: readonly string[]) => names.map(normalHost).sort().join();
  return kind === 'client' || sorted(certificate.hosts) === sorted(withLoopback(hosts));
}

/** Returns a host name in lower case, and an IP address in its shortest form. */
export function normalHost(host: string): string {
  const address = host.replace(/^\[(.*)\]$/, '$1');
  return isIP(address) === 6
    ? new URL(`http://[${address}]`).hostname.slice(1, -1)
    : address.toLowerCase();
}
