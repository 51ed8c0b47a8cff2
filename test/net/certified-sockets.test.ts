import { X509Certificate } from 'node:crypto';
import { PassThrough } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { expect, it } from 'vitest';
import { CertifiedSockets } from '../../src/net/tls/certified-sockets.js';
import { makeAuthority } from './certificates.js';

it('closes all untrusted connections even if the same CAs are loaded again meanwhile', async () => {
  const [removed, kept] = await Promise.all([makeAuthority('Removed'), makeAuthority('Kept')]);
  const certificate = new X509Certificate((await removed.issue()).cert);
  const certified = new CertifiedSockets([new X509Certificate(removed.cert)], { warn() {} });
  const peer = { getPeerCertificate: () => certificate, getPeerX509Certificate: () => certificate };
  const sockets = Array.from({ length: 40 }, () => Object.assign(new PassThrough(), peer));
  for (const socket of sockets) certified.add(socket as unknown as TLSSocket, false);

  const load = () => certified.trust([new X509Certificate(kept.cert)]);
  await Promise.all([load(), load()]);

  expect(sockets.filter(({ destroyed }) => !destroyed).length).toBe(0);
});
