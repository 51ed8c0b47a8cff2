/**
 * Makes certificates for tests: an authority (CA), and certificates that it issues, valid or with a
 * chosen fault.
 */
import 'reflect-metadata';
import { randomBytes, webcrypto } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import * as x509 from '@peculiar/x509';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const dayMs = 86_400_000;

export interface CertificateWishes {
  /** Common name; the user if the setting `tls-auth-clients-user` is `cn`. */
  readonly cn?: string;
  /** Host names and IP addresses. */
  readonly names?: readonly string[];
  readonly uris?: readonly string[];
  /** The extended key usages. By default, the certificate has no restriction. */
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[];
  /** Days from now. A negative number gives an expired certificate. */
  readonly days?: number;
  /** Text for a private extension. */
  readonly note?: string;
}

/** PEM texts. */
export interface TestCertificate {
  readonly cert: string;
  readonly key: string;
}

export interface TestAuthority extends TestCertificate {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
  issue(wishes?: CertificateWishes): Promise<TestCertificate>;
}

export interface AuthorityWishes {
  readonly days?: number;
  /** The authority that issues its certificate. If absent, it is a root. */
  readonly issuer?: TestAuthority;
  /** If absent, it has new ones. */
  readonly keys?: webcrypto.CryptoKeyPair;
}

export async function makeAuthority(
  name = 'Test CA',
  { days = 365, issuer, keys: given }: AuthorityWishes = {},
): Promise<TestAuthority> {
  const keys = given ?? (await newKeys());
  const self = await x509.X509CertificateGenerator.create({
    ...validity(days),
    subject: `CN=${name}`,
    issuer: `CN=${issuer?.name ?? name}`,
    publicKey: keys.publicKey,
    signingKey: (issuer?.keys ?? keys).privateKey,
    signingAlgorithm: algorithm,
    extensions: [new x509.BasicConstraintsExtension(true, undefined, true)],
  });
  const issue = async (wishes: CertificateWishes = {}) => {
    const own = await newKeys();
    const usages = wishes.usages?.map((name) => x509.ExtendedKeyUsage[name]);
    const certificate = await x509.X509CertificateGenerator.create({
      ...validity(wishes.days ?? 90),
      subject: `CN=${wishes.cn ?? 'test'}`,
      issuer: self.subject,
      publicKey: own.publicKey,
      signingKey: keys.privateKey,
      signingAlgorithm: algorithm,
      extensions: [
        new x509.BasicConstraintsExtension(false),
        new x509.SubjectAlternativeNameExtension(alternativeNames(wishes)),
        ...(usages ? [new x509.ExtendedKeyUsageExtension(usages)] : []),
        ...(wishes.note ? [new x509.Extension('1.2.3.4', false, Buffer.from(wishes.note))] : []),
      ],
    });
    return { cert: `${certificate.toString('pem')}\n`, key: await pemOfKey(own) };
  };
  return { cert: `${self.toString('pem')}\n`, key: await pemOfKey(keys), name, keys, issue };
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
}

function validity(days: number) {
  const now = Date.now();
  const [from, to] =
    days < 0 ? [now + 2 * days * dayMs, now + days * dayMs] : [now - dayMs, now + days * dayMs];
  const serialNumber = `01${randomBytes(8).toString('hex')}`;
  return { serialNumber, notBefore: new Date(from), notAfter: new Date(to) };
}

function alternativeNames({ names = ['localhost', '127.0.0.1'], uris = [] }: CertificateWishes) {
  const isAddress = (name: string) => /^[\d.]+$|:/.test(name);
  return [
    ...names.map((value) => ({
      type: isAddress(value) ? ('ip' as const) : ('dns' as const),
      value,
    })),
    ...uris.map((value) => ({ type: 'url' as const, value })),
  ];
}

async function pemOfKey({ privateKey }: webcrypto.CryptoKeyPair): Promise<string> {
  const bytes = await webcrypto.subtle.exportKey('pkcs8', privateKey);
  const lines = Buffer.from(bytes)
    .toString('base64')
    .match(/.{1,64}/g)!;
  return `-----BEGIN PRIVATE KEY-----\n${lines.join('\n')}\n-----END PRIVATE KEY-----\n`;
}

/** Writes the texts as files in the folder, each by rename, and returns their paths. */
export function writePem<Name extends string>(
  folder: string,
  texts: Readonly<Record<Name, string>>,
): Readonly<Record<Name, string>> {
  mkdirSync(folder, { recursive: true });
  const paths = Object.entries<string>(texts).map(([name, text]) => {
    const file = path.join(folder, `${name}.pem`);
    writeFileSync(`${file}.new`, text, { mode: 0o600 });
    renameSync(`${file}.new`, file);
    return [name, file];
  });
  return Object.fromEntries(paths);
}
