/** The warnings about TLS files that load correctly, but would make handshakes fail. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { TlsPorts } from '../../src/assembly/tls-ports.js';
import { nodeConfig } from '../../src/settings/node-config.js';
import { makeAuthority, writePem } from '../net/certificates.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-tls-'));
afterAll(() => rmSync(dir, { recursive: true }));

const root = await makeAuthority();
const own = await root.issue();
const serverOnly = await root.issue({ usages: ['serverAuth'] });

function load(pems: Record<'ca' | 'cert' | 'key', string>, more: Record<string, string> = {}) {
  const { ca, cert, key } = writePem(dir, pems);
  const files = { 'tls-ca-cert-file': ca, 'tls-cert-file': cert, 'tls-key-file': key };
  const given = { id: 'n1', 'data-dir': dir, 'tls-replication': 'yes', ...files, ...more };
  const config = nodeConfig(
    Object.entries(given).map(([name, value]) => ({ name, value, from: 'test' })),
  );
  const warnings: unknown[] = [];
  const logger = { info: () => {}, warn: (text: unknown) => void warnings.push(text) };
  const { credentials } = new TlsPorts({ config, logger, clock: { every: () => () => {} } });
  return { credentials, warnings };
}

it('warns if the CA file only contains an intermediate CA', async () => {
  const intermediate = await makeAuthority('Intermediate', { issuer: root });
  const pair = await intermediate.issue();
  expect(load({ ca: intermediate.cert, ...pair }).warnings).toEqual([
    expect.stringContaining("don't include a root CA"),
  ]);
  expect(load({ ca: intermediate.cert + root.cert, ...pair }).warnings).toEqual([]);
});

it('warns if a renewed certificate is only valid for servers', async () => {
  const both = await root.issue({ usages: ['serverAuth', 'clientAuth'] });
  const { credentials, warnings } = load({ ca: root.cert, ...both });
  expect(warnings).toEqual([]);
  writePem(dir, { ...serverOnly });
  await credentials.check();
  expect(warnings).toEqual([expect.stringContaining('tls-cert-file lacks the clientAuth')]);
});

it("accepts a server certificate without a warning if the node doesn't show it to peers", () => {
  const pems = { ca: root.cert, ...serverOnly };
  expect(load(pems, { 'tls-replication': 'no' }).warnings).toEqual([]);
  const { cert, key } = writePem(path.join(dir, 'client'), { ...own });
  const separate = { 'tls-client-cert-file': cert, 'tls-client-key-file': key };
  expect(load(pems, separate).warnings).toEqual([]);
});
