/**
 * Reads the name of a user from the certificate of a client, for the setting
 * `tls-auth-clients-user`.
 */
import type { TLSSocket } from 'node:tls';
import { alternativeNamesIn } from './peer-names.js';

/** `CN` is the common name, `URI` the first URI in the SAN, as SPIFFE uses it. */
export type UserPart = 'off' | 'CN' | 'URI';

/** The parts of a socket that this file uses. Sockets without TLS have none of them. */
type Certified = Partial<Pick<TLSSocket, 'authorized' | 'getPeerCertificate'>>;

/** The name of the user for each value of the setting; null if the certificate has no such name. */
export type CertificateUsers = Readonly<Record<UserPart, string | null>>;

const nobody: CertificateUsers = { off: null, CN: null, URI: null };

/**
 * Reads the names when the connection opens, because the setting can change later. The listener has
 * already checked the certificate.
 */
export function certificateUsers(socket: object): CertificateUsers {
  const certified: Certified = socket;
  // With `tls-auth-clients optional`, a client without a certificate is served too.
  if (certified.authorized !== true) return nobody;
  const { subject, subjectaltname } = certified.getPeerCertificate!();
  const names = [subject?.CN ?? []].flat();
  const uris = alternativeNamesIn(subjectaltname, 'URI');
  return { off: null, CN: userIn(names), URI: userIn(uris) };
}

/**
 * Returns the first name as a Latin-1 string of its UTF-8 bytes, which is how user names are
 * stored.
 */
function userIn([name]: readonly string[]): string | null {
  return name === undefined ? null : Buffer.from(name).toString('latin1');
}
