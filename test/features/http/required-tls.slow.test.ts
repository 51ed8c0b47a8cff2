/** The HTTP port of a node whose client port only accepts TLS. */
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../src/testing/ports.js';
import { waitFor } from '../../harness/processes/shared/wait-for.js';
import { startRealNode } from '../../harness/scenario/real-node.js';
import type { Given } from '../../harness/scenario/test-node.js';
import { makeAuthority, type TestCertificate, writePem } from '../../net/certificates.js';

const authority = await makeAuthority();
const pair = await authority.issue();
const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
afterAll(() => rmSync(dir, { recursive: true }));
const files = writePem(dir, { ca: authority.cert, cert: pair.cert, key: pair.key });

async function start(set: Given, { isTlsOnly } = { isTlsOnly: true }) {
  const [port] = (await freePorts(1)) as [number];
  const node = await startRealNode({
    ...(isTlsOnly && { 'client-listen': `127.0.0.1:${port}` }),
    'tls-port': port,
    'tls-cert-file': files.cert,
    'tls-key-file': files.key,
    'tls-ca-cert-file': files.ca,
    ...set,
  });
  onTestFinished(() => node.stop());
  const { get } = set['http-tls'] === 'yes' ? https : http;
  const address = { host: '127.0.0.1', port: node.httpPort, agent: false, ca: authority.cert };
  return (path: string, certificate?: TestCertificate) =>
    new Promise((resolve, reject) => {
      const options = { ...address, path, ...certificate };
      get(options, (response) => resolve(response.resume().statusCode)).on('error', reject);
    });
}

it.each<[string, Given]>([
  ['plain text', {}],
  ['plain text, if clients need no certificate', { 'tls-auth-clients': 'no' }],
  ['plain text, if only certificates are waived', { 'http-tls-auth-clients': 'no' }],
  ['TLS without a certificate', { 'http-tls': 'yes', 'protected-mode': 'no' }],
])('only serves probes and metrics over %s', async (_, set) => {
  const statusOf = await start(set);
  for (const path of ['/v1/keys', '/v1/keys/k', '/v1/cluster', '/'])
    expect(await statusOf(path), path).toBe(403);
  for (const path of ['/livez', '/metrics']) expect(await statusOf(path), path).toBe(200);
  await waitFor('readiness', async () => (await statusOf('/readyz')) === 200 || null);
});

it('serves a client that has a trusted certificate', async () => {
  const statusOf = await start({ 'http-tls': 'yes' });
  expect(await statusOf('/v1/keys', pair)).toBe(200);
});

it.each<[string, Given]>([
  ['TLS is waived', { 'http-tls': 'no' }],
  ['certificates are waived', { 'http-tls': 'yes', 'http-tls-auth-clients': 'no' }],
  ['Redis clients need none', { 'http-tls': 'yes', 'tls-auth-clients': 'optional' }],
])('needs no certificate if %s', async (_, set) => {
  expect(await (await start(set))('/v1/keys')).toBe(200);
});

it('serves plain text while the client port does', async () => {
  expect(await (await start({}, { isTlsOnly: false }))('/v1/keys')).toBe(200);
});
