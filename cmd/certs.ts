/** Runs `tgcache-node certs`, which creates and renews the certificates of a cluster. */
import path from 'node:path';
import {
  authorityName,
  type CertificateState,
  credentialFiles,
  updateCertificates,
} from '../src/admin/certificates/certificate-files.js';
import { parseClient, parseNode } from '../src/admin/certificates/subjects.js';
import { CommandError } from '../src/admin/command-error.js';
import { quoted } from '../src/admin/own-command.js';
import type { Subject } from '../src/certificates/authority.js';
import { isDue } from '../src/certificates/renewal.js';
import { type Columns, layTable } from './table.js';
import { print } from './terminal.js';

export interface CertsOptions {
  readonly dir: string;
  readonly client: readonly string[];
  readonly days: number;
  readonly renew?: true;
  readonly newCa?: true;
  readonly dropOldCa?: true;
}

export async function certs(nodes: readonly string[], options: CertsOptions): Promise<void> {
  const { dir, client, days, renew = false, newCa, dropOldCa } = options;
  if (newCa && dropOldCa) {
    throw new CommandError(
      '--drop-old-ca is a separate step: run it once all nodes accept the new CA',
      2,
    );
  }
  const given = [...nodes.map(parseNode), ...client.map(parseClient)];
  const authority = newCa ? 'new' : dropOldCa ? 'only' : 'keep';
  const request = { subjects: given, days, renewsAll: renew, authority } as const;
  const states = await updateCertificates(path.resolve(dir), request, new Date());
  print(describe(states, dir));
}

const columns: Columns<CertificateState> = [
  ['file', ({ file }) => path.basename(file)],
  ['for', ({ certificate }) => certificate.name],
  ['hosts', ({ certificate }) => certificate.hosts.join(', ') || '-'],
  ['expires', ({ certificate }) => certificate.until.toISOString().slice(0, 10)],
  ['change', ({ change }) => change ?? '-'],
];

function describe(states: readonly CertificateState[], dir: string): string {
  const titles = columns.map(([title]) => title);
  const table = layTable(columns, states, titles, ({ change }) =>
    change === null ? null : 'green',
  );
  // The CA's certificate always comes first.
  const [authority, ...others] = states;
  const now = new Date();
  const { until } = authority!.certificate;
  // A certificate is due for renewal in the last third of its lifetime.
  const isOld = isDue(authority!.certificate, now);
  return [
    table,
    ...(isOld ? [`\nThe CA expires on ${until.toISOString().slice(0, 10)}: see --new-ca.`] : []),
    ...(authority!.change === 'created' ? [`\n${usage(others, dir)}`] : []),
  ].join('\n');
}

/** Returns instructions for configuring a node and a client with their new certificates. */
function usage(states: readonly CertificateState[], dir: string): string {
  const nameOf = (kind: Subject['kind']) =>
    states.find(({ certificate }) => certificate.kind === kind)!.certificate.name;
  const ca = quoted(credentialFiles(dir, authorityName).certificate);
  const [node, client] = [nameOf('node'), nameOf('client')];
  const ofNode = credentialFiles(dir, node);
  const ofClient = credentialFiles(dir, client);
  return [
    `Add these settings to ${node}'s configuration file, or pass them with --set:`,
    `  tls-ca-cert-file: ${path.resolve(credentialFiles(dir, authorityName).certificate)}`,
    `  tls-cert-file: ${path.resolve(ofNode.certificate)}`,
    `  tls-key-file: ${path.resolve(ofNode.privateKey)}`,
    '  tls-replication: yes',
    'Client:',
    `  redis-cli --tls --cacert ${ca} --cert ${quoted(ofClient.certificate)} ` +
      `--key ${quoted(ofClient.privateKey)}`,
  ].join('\n');
}
