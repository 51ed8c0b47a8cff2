/** Nodes that change to TLS while others still run the last release without it. */
import { afterAll, describe, expect, it } from 'vitest';
import { NodeCertificates } from '../../../harness/processes/node-certificates.js';
import { VersionedCluster } from './versions.js';

const release = '0.4.0';
const cleanups: (() => unknown)[] = [];
afterAll(async () => {
  for (const clean of cleanups) await clean();
});

describe('with tls-replication optional', () => {
  it('new nodes use TLS between them, and plain text with nodes of the last release', async () => {
    const certificates = await NodeCertificates.create('n1', 'n2');
    cleanups.push(() => certificates.remove());
    const secure = new Set<string>();
    const env = (at: number) => {
      const id = `n${at + 1}`;
      return secure.has(id) ? certificates.environment(id, 'optional') : {};
    };
    const cluster = await VersionedCluster.start(release, { env });
    const { nodes } = cluster;
    cleanups.unshift(() => nodes.destroy());
    const plainTextPeers = async (id: string) => (await nodes.raft(id)).get('plain_text_peers');
    for (const [id, peers] of [
      ['n1', '2'],
      ['n2', '1'],
    ] as const) {
      secure.add(id);
      await cluster.replace(id, 'this');
      await cluster.lead(id);
      expect(await nodes.command(id, 'SET', 'k', id)).toBe('OK');
      await nodes.equalDigest();
      expect(await plainTextPeers(id)).toBe(peers);
    }
    expect(await plainTextPeers('n1')).toBe('1');
  });
});
