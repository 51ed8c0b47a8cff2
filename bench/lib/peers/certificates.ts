/** Certificates for the servers of a benchmark. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createAuthority, issueCertificate } from '../../../src/certificates/authority.js';

/** Paths of PEM files. */
export interface Files {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** The files are deleted when this process ends. */
export async function temporaryCertificates(): Promise<Files> {
  const dir = mkdtempSync(path.join(tmpdir(), 'bench-tls-'));
  process.on('exit', () => rmSync(dir, { recursive: true, force: true }));
  const now = new Date();
  const authority = await createAuthority(now);
  const subject = { kind: 'node', name: 'bench', hosts: ['127.0.0.1'] } as const;
  const { certificate, privateKey } = await issueCertificate(authority, subject, now, 1);
  const write = (name: string, text: string) => {
    const file = path.join(dir, name);
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  };
  return {
    ca: write('ca.crt', authority.certificate),
    cert: write('server.crt', certificate),
    key: write('server.key', privateKey),
  };
}
