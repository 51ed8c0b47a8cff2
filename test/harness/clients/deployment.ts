/** Three nodes as programs in other processes reach them: in plain text, or with TLS. */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { makeAuthority, writePem } from '../../net/certificates.js';
import { freePorts, TestCluster } from '../processes/clusters.js';
import type { Address } from './process-client.js';

export type Scheme = 'redis' | 'rediss';

export interface Deployment {
  readonly cluster: TestCluster;
  readonly scheme: Scheme;
  readonly addresses: readonly Address[];
  /** Variables for the programs: `REDIS_SCHEME`, and those that make them trust the nodes. */
  readonly env: Readonly<Record<string, string>>;
}

/** `dir` is an empty folder for the nodes and their certificates. */
export async function deploy(scheme: Scheme, dir: string): Promise<Deployment> {
  const nodes = path.join(dir, 'nodes');
  if (scheme === 'redis') {
    const cluster = await TestCluster.start({ dir: nodes });
    return { cluster, scheme, addresses: cluster.addresses, env: { REDIS_SCHEME: scheme } };
  }
  const authority = await makeAuthority();
  const { ca, cert, key } = writePem(dir, { ca: authority.cert, ...(await authority.issue()) });
  const ports = await freePorts(3);
  const cluster = await TestCluster.start({
    dir: nodes,
    set: [
      `tls-cert-file=${cert}`,
      `tls-key-file=${key}`,
      `tls-ca-cert-file=${ca}`,
      'tls-auth-clients=no',
    ],
    env: (at) => ({ TGCACHE_TLS_PORT: String(ports[at]) }),
  });
  const addresses = ports.map((port) => ({ host: '127.0.0.1', port }));
  const env = { REDIS_SCHEME: scheme, SSL_CERT_FILE: ca, NODE_EXTRA_CA_CERTS: ca };
  return { cluster, scheme, addresses, env };
}

export const urlsOf = ({ scheme, addresses }: Deployment): string[] =>
  addresses.map(({ host, port }) => `${scheme}://${host}:${port}`);

/** Returns the flags with which Java trusts the nodes. It reads no PEM file for that. */
export function javaTrust({ env: { SSL_CERT_FILE: ca } }: Deployment): string[] {
  if (ca === undefined) return [];
  const [store, password] = [`${ca}.p12`, 'not secret'];
  const words = ['-importcert', '-noprompt', '-file', ca, '-keystore', store];
  execFileSync('keytool', [...words, '-storepass', password], { stdio: 'pipe' });
  return [`-Djavax.net.ssl.trustStore=${store}`, `-Djavax.net.ssl.trustStorePassword=${password}`];
}
