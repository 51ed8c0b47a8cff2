/** The certificates of a local cluster with TLS. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { runCommand } from './node-command.js';

/** TLS options for a client. Pass them as `socket` to node-redis, or as `tls` to ioredis. */
export interface LocalTls {
  /** Always true, because clients expect this flag in their socket options. */
  readonly tls: true;
  /** The CA certificate, in PEM format. */
  readonly ca: string;
  /** The client certificate. */
  readonly cert: string;
  /** The client certificate's private key. */
  readonly key: string;
}

/** Creates a certificate for each node and one for clients, in the directory of the cluster. */
export async function createCertificates(dir: string, nodes: readonly string[]): Promise<LocalTls> {
  const certs = ['certs', '--dir', path.join(dir, 'tls'), ...nodes.map((id) => `${id}=127.0.0.1`)];
  await runCommand(certs);
  const read = (name: string) => readFileSync(fileIn(dir, name), 'utf8');
  return { tls: true, ca: read('ca.crt'), cert: read('client.crt'), key: read('client.key') };
}

function fileIn(dir: string, name: string): string {
  return path.join(dir, 'tls', name);
}

/** Returns the flags of a node that accepts only TLS from clients and other nodes. */
export function tlsFlags(dir: string, id: string, clientPort: number): string[] {
  const settings = {
    'tls-port': clientPort,
    'tls-cert-file': fileIn(dir, `${id}.crt`),
    'tls-key-file': fileIn(dir, `${id}.key`),
    'tls-ca-cert-file': fileIn(dir, 'ca.crt'),
    'tls-replication': 'yes',
    // Tests reach `httpUrls` in plain text.
    'http-tls': 'no',
  };
  return Object.entries(settings).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
}

/** Returns the flags with which commands of `tgcache-node` connect. */
export function clientFlags(dir: string): string[] {
  const files = { cacert: 'ca.crt', cert: 'client.crt', key: 'client.key' };
  return Object.entries(files).flatMap(([flag, name]) => [`--${flag}`, fileIn(dir, name)]);
}
