/** Certificates for the nodes of a test, and the settings with which nodes use them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  credentialFiles,
  updateCertificates,
} from '../../../src/admin/certificates/certificate-files.js';

export class NodeCertificates {
  private constructor(readonly dir: string) {}

  /** Creates a CA, and a certificate for each of these nodes. */
  static async create(...ids: readonly string[]): Promise<NodeCertificates> {
    const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-certificates-'));
    const subjects = ids.map((name) => ({ kind: 'node', name, hosts: ['127.0.0.1'] }) as const);
    const order = { subjects, days: 30, renewsAll: false, authority: 'keep' } as const;
    await updateCertificates(dir, order, new Date());
    return new NodeCertificates(dir);
  }

  /** Returns the names and values of the settings of a node. */
  settings(id: string): Record<string, string> {
    const { certificate, privateKey } = credentialFiles(this.dir, id);
    return {
      'tls-cert-file': certificate,
      'tls-key-file': privateKey,
      'tls-ca-cert-file': credentialFiles(this.dir, 'ca').certificate,
    };
  }

  /** Returns the environment of a node that uses TLS for other nodes. */
  environment(id: string, mode: 'optional' | 'yes'): NodeJS.ProcessEnv {
    const settings = { ...this.settings(id), 'tls-replication': mode };
    return Object.fromEntries(
      Object.entries(settings).map(([name, value]) => [
        `TGCACHE_${name.toUpperCase().replaceAll('-', '_')}`,
        value,
      ]),
    );
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true });
  }
}
