/**
 * Sets up TLS for a local cluster. The certificates are in DIR/tls, where both the nodes and the
 * commands that manage them look for them.
 */
import path from 'node:path';
import type { HostPort } from '../../net/host-port.js';
import type { TlsOptions } from '../client/tls-options.js';

export const clientName = 'client';

interface NodeName {
  readonly id: string;
  readonly client: HostPort;
}

/** Returns the path of a file in the directory of the certificates. */
export function tlsFileIn(dir: string, name: string): string {
  return path.join(dir, 'tls', name);
}

/** Creates or renews the certificates of the nodes and of a client. */
export async function prepareCertificates(dir: string, locations: readonly NodeName[]) {
  // Load this lazily, because most commands don't need it.
  const { updateCertificates } = await import('../certificates/certificate-files.js');
  const subjects = locations.map(({ id, client }) => {
    return { kind: 'node', name: id, hosts: [client.host] } as const;
  });
  const order = { subjects, days: 365, renewsAll: false, authority: 'keep' } as const;
  await updateCertificates(path.join(dir, 'tls'), order, new Date());
}

/** Returns the NAME=VALUE settings that make all of a node's ports accept only TLS. */
export function tlsSettings(dir: string, { id, client }: NodeName): string[] {
  return [
    `tls-port=${client.port}`,
    `tls-cert-file=${tlsFileIn(dir, `${id}.crt`)}`,
    `tls-key-file=${tlsFileIn(dir, `${id}.key`)}`,
    `tls-ca-cert-file=${tlsFileIn(dir, 'ca.crt')}`,
    'tls-replication=yes',
    'http-tls=yes',
  ];
}

/** Returns the TLS options for connecting to the nodes. `given` overrides the default files. */
export function clientTls(dir: string, given: TlsOptions = {}): TlsOptions {
  const pair = {
    cert: tlsFileIn(dir, `${clientName}.crt`),
    key: tlsFileIn(dir, `${clientName}.key`),
  };
  const hasOther = given.cert !== undefined || given.key !== undefined;
  return { cacert: tlsFileIn(dir, 'ca.crt'), ...(hasOther ? {} : pair), ...given };
}
