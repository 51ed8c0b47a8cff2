/** Issues this machine's certificate from the cluster's CA, or takes over the operator's files. */
import { existsSync, readFileSync } from 'node:fs';
import {
  type Credentials,
  createAuthority,
  isPair,
  issueCertificate,
  readCertificate,
  withLoopback,
} from '../../certificates/authority.js';
import { normalHost } from '../../certificates/renewal.js';
import type { NodeConfig } from '../../settings/node-config.js';
import { usesTls } from '../../settings/settings-table.js';
import { decodeText } from '../../settings/text-file.js';
import { type CertificateFiles, conflict, refusal } from './machine.js';
import type { MachinePaths } from './machine-paths.js';
import type { NewFile } from './service.js';
import type { TokenTls } from './token.js';

/** Every machine has the CA's key, so a shorter lifetime would protect nothing. */
const centuryDays = 36_525;

export interface CertifiedNode {
  readonly id: string;
  /** The names and addresses that only lead to this machine. */
  readonly hosts: readonly string[];
}

export interface TlsTexts {
  readonly caCertificate: string;
  /** Null if the operator has their own CA. */
  readonly caKey: string | null;
  readonly node: Credentials;
}

const read = (file: string) => decodeText(readFileSync(file)).text;

export const newAuthority = (): Promise<Credentials> => createAuthority(new Date(), centuryDays);

export function certifiedNode({ id, peerAdvertise, clientAdvertise }: NodeConfig): CertifiedNode {
  return { id, hosts: [peerAdvertise.host, clientAdvertise.host] };
}

/** Unless `ownKey` is given, the node gets a new key. */
export async function issueTexts(
  { id, hosts }: CertifiedNode,
  names: readonly string[],
  authority: Credentials,
  ownKey?: string,
): Promise<TlsTexts> {
  const subject = { kind: 'node', name: id, hosts: [...hosts, ...names] } as const;
  const node = await issueCertificate(authority, subject, new Date(), centuryDays, ownKey);
  return { caCertificate: authority.certificate, caKey: authority.privateKey, node };
}

export function readTexts({ cacert, cert, key }: CertificateFiles): TlsTexts {
  const node = { certificate: read(cert), privateKey: read(key) };
  return { caCertificate: read(cacert), caKey: null, node };
}

export function tlsFiles({ caCertificate, caKey, node }: TlsTexts, paths: MachinePaths): NewFile[] {
  return [
    ...(caKey === null ? [] : [{ path: paths.caKey, text: caKey, mode: 0o600 }]),
    { path: paths.caCertificate, text: caCertificate, mode: 0o644 },
    { path: paths.key, text: node.privateKey, mode: 0o600, isForService: true },
    { path: paths.certificate, text: node.certificate, mode: 0o644 },
  ];
}

/** Throws CommandError if writing these texts would destroy the files of another CA. */
export function refuseOtherFiles({ caCertificate }: TlsTexts, paths: MachinePaths): void {
  const found = [paths.caCertificate, paths.caKey, paths.certificate, paths.key].find(existsSync);
  if (found === undefined || (found === paths.caCertificate && read(found) === caCertificate)) {
    return;
  }
  throw conflict(`${found} is in the way. To use your own files, pass --cacert, --cert and --key`);
}

/** Returns whether the node's certificate is one that `setup` has issued. */
export function hasIssuedCertificate({ settings }: NodeConfig, paths: MachinePaths): boolean {
  return settings.get('tls-cert-file') === paths.certificate && existsSync(paths.caKey);
}

/** Returns the names in the installed certificate that lead to other machines too. */
export function sharedNames(config: NodeConfig, paths: MachinePaths): string[] {
  const own = withLoopback(certifiedNode(config).hosts);
  const { hosts } = readCertificate(read(paths.certificate));
  return hosts.map(normalHost).filter((host) => !own.includes(host));
}

/** Returns what another machine needs for TLS, or null if the installed node doesn't use it. */
export function installedTls(config: NodeConfig, paths: MachinePaths): TokenTls | null {
  if (!usesTls((name) => config.settings.get(name))) return null;
  if (!hasIssuedCertificate(config, paths)) return { names: [], authority: null };
  const authority = { certificate: read(paths.caCertificate), privateKey: read(paths.caKey) };
  if (!isPair(authority)) {
    throw refusal(
      `${paths.caKey} doesn't belong to ${paths.caCertificate}. If --replace-secrets was ` +
        'interrupted, run it again. If you have switched to your own CA, delete the key',
    );
  }
  return { names: sharedNames(config, paths), authority };
}

/** Keeps the key, so that the running node never sees files that don't belong together. */
export async function reissuedCertificate(
  config: NodeConfig,
  names: readonly string[],
  authority: Credentials,
  paths: MachinePaths,
): Promise<NewFile> {
  const { node } = await issueTexts(certifiedNode(config), names, authority, read(paths.key));
  return { path: paths.certificate, text: node.certificate, mode: 0o644 };
}
