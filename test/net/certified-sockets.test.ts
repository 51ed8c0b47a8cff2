import { X509Certificate } from 'node:crypto';
import { PassThrough } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { beforeAll, expect, it } from 'vitest';
import { CertifiedSockets } from '../../src/net/tls/certified-sockets.js';
import { makeAuthority } from './certificates.js';

/** `issuer` has issued the peers' certificate. */
let issuer: X509Certificate;
let one: X509Certificate;
let other: X509Certificate;
let certificate: X509Certificate;

beforeAll(async () => {
  const authority = await makeAuthority('Issuer');
  issuer = new X509Certificate(authority.cert);
  certificate = new X509Certificate((await authority.issue()).cert);
  one = new X509Certificate((await makeAuthority('One')).cert);
  other = new X509Certificate((await makeAuthority('Other')).cert);
});

const trusting = (...trusted: X509Certificate[]) => new CertifiedSockets(trusted, { warn() {} });

/** Adds a socket whose handshake began before any change. */
function addSocket(certified: CertifiedSockets): PassThrough {
  const peer = { getPeerCertificate: () => certificate, getPeerX509Certificate: () => certificate };
  const socket = Object.assign(new PassThrough(), peer);
  certified.add(socket as unknown as TLSSocket, 0);
  return socket;
}

it.each([
  ['the same CAs are loaded again', () => [one]],
  ['a CA is added', () => [one, other]],
  ['a further CA is removed', () => [other]],
])('closes all untrusted connections even if %s meanwhile', async (_, next) => {
  const certified = trusting(issuer);
  const sockets = Array.from({ length: 40 }, () => addSocket(certified));
  await Promise.all([certified.trust([one], 1), certified.trust(next(), 2)]);
  expect(sockets.filter(({ destroyed }) => !destroyed).length).toBe(0);
});

it('checks a handshake that overlapped a change only if a CA was removed', async () => {
  // As in a resumed session, the peer's chain to a trusted CA is unknown.
  const certified = trusting(one);
  await certified.trust([one, other], 1);
  expect(addSocket(certified).destroyed).toBe(false);
  await certified.trust([other], 2);
  await certified.trust([other, one], 3);
  expect(addSocket(certified).destroyed).toBe(true);
});

it('checks the connections when a CA file replaces the built-in CAs', async () => {
  const certified = trusting();
  const socket = addSocket(certified);
  await certified.trust([one], 1);
  expect(socket.destroyed).toBe(true);
});
