/** Parses certificates and private keys in PEM format, and checks that they belong together. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { TgError } from '../../errors.js';
import type { TlsFiles, TlsSettings } from './credential-files.js';

/** A certificate with its chain, its private key, and where they come from. */
export interface KeyPair {
  /** The setting that names the file of the certificate. */
  readonly setting: string;
  readonly file: string;
  readonly certificate: X509Certificate;
  /** The certificate and those of its issuers, as PEM text. */
  readonly chain: string;
  /** The private key as PEM text, without a password. */
  readonly key: string;
}

const certificatePattern = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g;

/** Returns all certificates in the text. Throws if one of them is damaged. */
export function parseCertificates(text: string): X509Certificate[] {
  return (text.match(certificatePattern) ?? []).map((block) => new X509Certificate(block));
}

export function unreadable(setting: string, file: string, error: Error): TgError {
  const { code = error.message } = error as NodeJS.ErrnoException;
  return unusable(setting, file, `cannot be read: ${code}`);
}

function unusable(setting: string, file: string, why: string): TgError {
  return new TgError('BAD_CONFIG', `${setting} ${file} ${why}`);
}

/** Returns the text of the file that a setting names. Throws TgError BAD_CONFIG. */
export function textOf(files: TlsFiles, setting: string, file: string): string {
  const text = files.texts.get(file) ?? new Error('no such file');
  if (typeof text === 'string') return text;
  throw unreadable(setting, file, text);
}

/** Throws TgError BAD_CONFIG if the file has no certificates, or a damaged one. */
export function certificatesOf(files: TlsFiles, setting: string, file: string): X509Certificate[] {
  const text = textOf(files, setting, file);
  let found: X509Certificate[];
  try {
    found = parseCertificates(text);
  } catch {
    throw unusable(setting, file, 'contains a damaged certificate');
  }
  if (found.length > 0) return found;
  throw unusable(setting, file, 'contains no certificate in PEM format');
}

/**
 * Returns the pair that `${kind}-cert-file` and `${kind}-key-file` name, or null if these settings
 * are empty. Throws TgError BAD_CONFIG if the files are unusable or do not belong together.
 */
export function readKeyPair(
  files: TlsFiles,
  settings: TlsSettings,
  kind: 'tls' | 'tls-client',
): KeyPair | null {
  const setting = `${kind}-cert-file`;
  const keySetting = `${kind}-key-file`;
  const file = settings.get(setting);
  const keyFile = settings.get(keySetting);
  if (file === '' || keyFile === '') return null;
  const [certificate] = certificatesOf(files, setting, file);
  const key = parseKey(textOf(files, keySetting, keyFile), settings, keySetting);
  if (!certificate!.checkPrivateKey(key)) {
    throw unusable(keySetting, keyFile, `is not the key of the first certificate in ${file}`);
  }
  const text = textOf(files, setting, file);
  const chain = (text.match(certificatePattern) ?? []).join('\n');
  const unlockedKey = key.export({ type: 'pkcs8', format: 'pem' }) as string;
  return { setting, file, certificate: certificate!, chain, key: unlockedKey };
}

function parseKey(text: string, settings: TlsSettings, setting: string): KeyObject {
  const file = settings.get(setting);
  const passphrase = settings.get(`${setting}-pass`);
  try {
    return createPrivateKey(passphrase === '' ? text : { key: text, passphrase });
  } catch (error) {
    const isLocked = /ENCRYPTED/.test(text);
    if (!isLocked) throw unusable(setting, file, 'contains no private key in PEM format');
    const why = passphrase === '' ? 'needs a password' : 'does not open with the password';
    const { code } = error as NodeJS.ErrnoException;
    throw unusable(setting, file, `${why} in ${setting}-pass (${code ?? 'wrong password'})`);
  }
}
