/**
 * Creates a certificate authority (CA) and issues certificates for nodes and clients. All keys are
 * P-256, because a handshake with them needs the least CPU. Certificates and keys are texts in PEM
 * format.
 */
import 'reflect-metadata';
import {
  createPrivateKey,
  createPublicKey,
  KeyObject,
  randomBytes,
  type webcrypto,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { nodeIdIn, nodeUri } from '../net/tls/peer-names.js';

/** A certificate with its private key. */
export interface Credentials {
  readonly certificate: string;
  readonly privateKey: string;
}

/** What a certificate is issued for. */
export interface Subject {
  /** A node may act as a peer and as a server; a client may only connect. */
  readonly kind: 'node' | 'client';
  /** The id of the node, or the name of the client. */
  readonly name: string;
  /** A node's host names and IP addresses. Its certificate also includes the loopback names. */
  readonly hosts: readonly string[];
}

export interface Validity {
  readonly from: Date;
  readonly until: Date;
}

export interface IssuedCertificate extends Subject, Validity {}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const dayMs = 86_400_000;
const authorityDays = 3650;
/** Certificates are backdated by this much, in case another machine's clock is behind. */
const clockDifferenceMs = 3_600_000;
/** A verifier must reject a certificate if it doesn't understand a critical extension. */
const isCritical = true;
/** These names always belong to the machine itself, so local tools can connect by them. */
const loopbackHosts = ['localhost', '127.0.0.1', '::1'];

/** Creates a new CA. Its name is unique, so that the old and the new one can be distinguished. */
export async function createAuthority(now: Date, days = authorityDays): Promise<Credentials> {
  const isAuthority = true;
  const intermediatesMax = 0;
  const keys = await newKeys();
  const name = `tgcache CA ${now.toISOString().slice(0, 10)} ${randomBytes(4).toString('hex')}`;
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ O: ['tgcache'] }, { CN: [name] }],
    notBefore: new Date(now.getTime() - clockDifferenceMs),
    notAfter: new Date(now.getTime() + days * dayMs),
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(isAuthority, intermediatesMax, isCritical),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, isCritical),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: pemOf(certificate), privateKey: privateKeyOf(keys) };
}

/**
 * Issues a certificate, which never outlives the CA's. Unless `ownKey` is given, it has a new key.
 */
export async function issueCertificate(
  authority: Credentials,
  subject: Subject,
  now: Date,
  days: number,
  ownKey?: string,
): Promise<Credentials> {
  const privateKey = ownKey ?? privateKeyOf(await newKeys());
  const publicKey = new x509.PublicKey(
    createPublicKey(privateKey).export({ type: 'spki', format: 'der' }),
  );
  const issuer = new x509.X509Certificate(authority.certificate);
  const until = Math.min(now.getTime() + days * dayMs, issuer.notAfter.getTime());
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ O: ['tgcache'] }, { CN: [subject.name] }],
    issuer: issuer.subjectName,
    notBefore: new Date(now.getTime() - clockDifferenceMs),
    notAfter: new Date(until),
    signingAlgorithm: algorithm,
    publicKey,
    signingKey: await signingKeyOf(authority.privateKey),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, isCritical),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, isCritical),
      new x509.ExtendedKeyUsageExtension(usesOf(subject)),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...alternativeNames(subject),
    ],
  });
  return { certificate: pemOf(certificate), privateKey };
}

/** Returns what a certificate of this module was issued for, and when it is valid. */
export function readCertificate(pem: string): IssuedCertificate {
  const certificate = new x509.X509Certificate(pem);
  const names = certificate.getExtension(x509.SubjectAlternativeNameExtension)?.names.items ?? [];
  const uris = names.filter(({ type }) => type === 'url').map(({ value }) => value);
  const nodeId = uris.map(nodeIdIn).find((id) => id !== null) ?? null;
  const hosts = names.filter(({ type }) => type === 'dns' || type === 'ip');
  return {
    kind: nodeId === null ? 'client' : 'node',
    name: nodeId ?? certificate.subjectName.getField('CN')[0] ?? '',
    hosts: hosts.map(({ value }) => value),
    from: certificate.notBefore,
    until: certificate.notAfter,
  };
}

/** Returns whether the CA has signed the certificate. */
export function isIssuedBy(certificate: string, authority: string): boolean {
  const [issued, issuer] = [new X509Certificate(certificate), new X509Certificate(authority)];
  return issued.checkIssued(issuer) && issued.verify(issuer.publicKey);
}

/** Returns whether certificate and private key belong together. Throws if one is damaged. */
export function isPair({ certificate, privateKey }: Credentials): boolean {
  return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(privateKey));
}

/** Returns whether this module can issue certificates with the key of a CA. */
export function canSignWith(privateKey: string): boolean {
  return createPrivateKey(privateKey).asymmetricKeyDetails?.namedCurve === 'prime256v1';
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
}

function signingKeyOf(privateKey: string): Promise<webcrypto.CryptoKey> {
  const bytes = createPrivateKey(privateKey).export({ type: 'pkcs8', format: 'der' });
  return crypto.subtle.importKey('pkcs8', bytes, algorithm, false, ['sign']);
}

function pemOf(certificate: x509.X509Certificate): string {
  return `${certificate.toString('pem')}\n`;
}

function privateKeyOf({ privateKey }: webcrypto.CryptoKeyPair): string {
  return String(KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }));
}

/**
 * Returns the extended key usages. Clients don't get `serverAuth`, so they can't pose as a node.
 */
function usesOf({ kind }: Subject): string[] {
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  return kind === 'node' ? [serverAuth, clientAuth] : [clientAuth];
}

/** Returns the hosts that the certificate of a node contains. */
export function withLoopback(hosts: readonly string[]): string[] {
  return [...new Set([...hosts, ...loopbackHosts])];
}

function alternativeNames({ kind, name, hosts }: Subject): x509.Extension[] {
  if (kind === 'client') return [];
  const names = withLoopback(hosts).map(
    (value) => ({ type: isIP(value) > 0 ? 'ip' : 'dns', value }) as const,
  );
  return [
    new x509.SubjectAlternativeNameExtension([{ type: 'url', value: nodeUri(name) }, ...names]),
  ];
}
