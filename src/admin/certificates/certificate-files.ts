/**
 * Maintains the directory of `tgcache-node certs`, which holds a certificate and a key for the CA
 * and for each node and client. Files are replaced atomically, so a node never reads a partial one.
 */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import {
  type Credentials,
  canSignWith,
  createAuthority,
  type IssuedCertificate,
  isIssuedBy,
  isPair,
  issueCertificate,
  readCertificate,
  type Subject,
} from '../../certificates/authority.js';
import { type Existing, reasonToIssue } from '../../certificates/renewal.js';
import { replaceFile } from '../../settings/replace-file.js';
import { CommandError } from '../command-error.js';

export interface CertificateRequest {
  /** The nodes and clients that need a certificate, besides those already in the directory. */
  readonly subjects: readonly Subject[];
  /** How many days new certificates are valid for. */
  readonly days: number;
  /** Whether to renew all certificates, even those that don't expire soon. */
  readonly renewsAll: boolean;
  /** `new` adds a new CA and keeps trusting the old ones. `only` removes all former CAs. */
  readonly authority: 'keep' | 'new' | 'only';
}

export interface CertificateState {
  readonly file: string;
  readonly certificate: IssuedCertificate;
  /** What was done and why, or null if the certificate was kept. */
  readonly change: string | null;
}

interface AuthorityFiles {
  /** The CA that issues new certificates. */
  readonly present: Credentials;
  /** The certificates of former CAs, which nodes and clients still accept. */
  readonly former: readonly string[];
  readonly change: string | null;
}

const certificateForm = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\n?/g;
export const authorityName = 'ca';
export const defaultClient = 'client';

/** Returns the paths of the files for a node or client. */
export function credentialFiles(dir: string, name: string) {
  return { certificate: path.join(dir, `${name}.crt`), privateKey: path.join(dir, `${name}.key`) };
}

/**
 * Creates missing certificates and renews those that expire soon. Returns the state of every
 * certificate, starting with the CA's. Throws CommandError, before changing anything, if it would
 * have to overwrite a file that it didn't create.
 */
export async function updateCertificates(
  dir: string,
  options: CertificateRequest,
  now: Date,
): Promise<CertificateState[]> {
  const before = readAuthority(dir);
  const authorities = before === null ? [] : [before.present.certificate, ...before.former];
  const stored = authorities.length === 0 ? [] : readIssued(dir, authorities);
  const subjects = allSubjects(options.subjects, stored);
  const added = subjects.filter(({ name }) => !stored.some((each) => each.name === name));
  for (const { name } of added) refuseOthers(dir, name);
  mkdirSync(dir, { recursive: true });
  const authority = await updateAuthority(dir, before, options.authority, now);
  const states = [stateOf(dir, authorityName, authority.change)];
  for (const subject of subjects) {
    const found = stored.find(({ name }) => name === subject.name) ?? null;
    const existing = found === null ? null : existingOf(dir, found, authority.present);
    const due = reasonToIssue(subject, existing, now);
    const change = due ?? (options.renewsAll ? 'renewed' : null);
    if (change !== null) {
      const issued = await issueCertificate(authority.present, subject, now, options.days);
      write(dir, subject.name, issued);
    }
    states.push(stateOf(dir, subject.name, change));
  }
  return states;
}

/** Returns null if the directory has no CA yet. */
function readAuthority(dir: string): AuthorityFiles | null {
  const files = credentialFiles(dir, authorityName);
  const [bundle, privateKey] = [readIfAny(files.certificate), readIfAny(files.privateKey)];
  if (bundle === null && privateKey === null) return null;
  const certificates = bundle?.match(certificateForm) ?? [];
  if (certificates.length === 0 || privateKey === null) {
    const missing = certificates.length === 0 ? files.certificate : files.privateKey;
    throw new CommandError(
      `${missing} is missing or empty, so no certificates can be issued: restore it, or ` +
        'choose another directory for a new CA',
    );
  }
  // Search all certificates, because the first has no key if adding a new CA was interrupted.
  const certificate = certificates.find(
    (each) => attempt(() => isPair({ certificate: each, privateKey })) === true,
  );
  if (certificate === undefined || attempt(() => canSignWith(privateKey)) !== true) {
    throw new CommandError(
      `${files.privateKey} is not a P-256 key for a certificate in ${files.certificate}: ` +
        "choose another directory, or use that CA's own tools",
    );
  }
  const former = certificates.filter((each) => each !== certificate);
  return { present: { certificate, privateKey }, former, change: null };
}

async function updateAuthority(
  dir: string,
  before: AuthorityFiles | null,
  wanted: CertificateRequest['authority'],
  now: Date,
): Promise<AuthorityFiles> {
  if (before !== null && wanted === 'keep') return before;
  if (before !== null && wanted === 'only') {
    if (before.former.length === 0) return before;
    writeAuthority(dir, { ...before, former: [] });
    return { ...before, former: [], change: 'former CAs removed' };
  }
  const present = await createAuthority(now);
  const former = before === null ? [] : [before.present.certificate, ...before.former];
  const authority = { present, former, change: before === null ? 'created' : 'new CA added' };
  writeAuthority(dir, authority);
  return authority;
}

function writeAuthority(dir: string, { present, former }: AuthorityFiles): void {
  const certificates = [present.certificate, ...former].map((each) => `${each.trimEnd()}\n`);
  write(dir, authorityName, { ...present, certificate: certificates.join('') });
}

function stateOf(dir: string, name: string, change: string | null): CertificateState {
  const file = credentialFiles(dir, name).certificate;
  return { file, certificate: readCertificate(readIfAny(file)!), change };
}

/**
 * Writes the certificate before the key. If this is interrupted, the next run recognizes the
 * certificate as ours, sees that the key doesn't match, and reissues it.
 */
function write(dir: string, name: string, { certificate, privateKey }: Credentials): void {
  const files = credentialFiles(dir, name);
  replaceFile(files.certificate, certificate, 0o644);
  replaceFile(files.privateKey, privateKey, 0o600);
}

/** Returns the certificates in the directory that these CAs have issued. */
function readIssued(dir: string, authorities: readonly string[]): IssuedCertificate[] {
  const names = readdirSync(dir).filter((file) => file.endsWith('.crt'));
  return names.flatMap((file) => {
    const name = file.slice(0, -'.crt'.length);
    const text = readIfAny(path.join(dir, file)) ?? '';
    const isOwn = attempt(() => authorities.some((each) => isIssuedBy(text, each))) === true;
    if (name === authorityName || !isOwn) return [];
    const issued = readCertificate(text);
    return issued.name === name ? [issued] : [];
  });
}

function existingOf(dir: string, certificate: IssuedCertificate, present: Credentials): Existing {
  const files = credentialFiles(dir, certificate.name);
  const text = readIfAny(files.certificate)!;
  const privateKey = readIfAny(files.privateKey) ?? '';
  return {
    certificate,
    hasKey: attempt(() => isPair({ certificate: text, privateKey })) === true,
    isOfPresentAuthority: isIssuedBy(text, present.certificate),
  };
}

/**
 * Combines the given subjects with those in the directory, nodes first. Adds a default client if
 * there isn't one.
 */
function allSubjects(given: readonly Subject[], stored: readonly IssuedCertificate[]): Subject[] {
  for (const { name, kind } of given) {
    const other = stored.find((each) => each.name === name);
    if (other === undefined || other.kind === kind) continue;
    throw new CommandError(`${name} is already the name of a ${other.kind}: choose another one`, 2);
  }
  const others = stored.filter(({ name }) => !given.some((each) => each.name === name));
  const all: Subject[] = [
    ...given,
    ...others.map(({ kind, name, hosts }) => ({ kind, name, hosts })),
  ];
  if (!all.some(({ kind }) => kind === 'node')) {
    throw new CommandError('specify the nodes, such as n1=cache1.example.com,10.0.0.1', 2);
  }
  if (!all.some(({ kind }) => kind === 'client')) {
    all.push({ kind: 'client', name: defaultClient, hosts: [] });
  }
  const rank = ({ kind, name }: Subject) => (kind === 'node' ? `0 ${name}` : `1 ${name}`);
  return all.sort((a, b) => rank(a).localeCompare(rank(b), 'en', { numeric: true }));
}

function refuseOthers(dir: string, name: string): void {
  for (const file of Object.values(credentialFiles(dir, name))) {
    if (readIfAny(file) === null) continue;
    throw new CommandError(
      `${file} was not created by this command and will not be overwritten: move it, or ` +
        'choose another directory',
    );
  }
}

function readIfAny(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}`, 1, { cause: error });
  }
}

/** Returns null if `read` throws, as it does when a file isn't a valid certificate or key. */
function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
