/**
 * Reads the files of the settings `tls-*`. A file that cannot be read gives an Error in place of
 * its text, so that the reason can be reported together with the setting.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';

/** Reads the settings, in the format of CONFIG GET. */
export interface TlsSettings {
  get(name: string): string;
}

export interface TlsFiles {
  /** The text of each file by its path, or the reason why it could not be read. */
  readonly texts: ReadonlyMap<string, string | Error>;
  /** The paths of the files in `tls-ca-cert-dir`, or the reason why it could not be read. */
  readonly directory: readonly string[] | Error;
}

const fileSettings = [
  'tls-cert-file',
  'tls-key-file',
  'tls-client-cert-file',
  'tls-client-key-file',
  'tls-ca-cert-file',
] as const;

/** All settings that determine the certificates and the encryption. */
export const credentialSettings: readonly string[] = [
  ...fileSettings,
  'tls-key-file-pass',
  'tls-client-key-file-pass',
  'tls-ca-cert-dir',
  'tls-protocols',
  'tls-ciphers',
  'tls-ciphersuites',
];

/** Blocks the process, which is acceptable at the start and for CONFIG SET. */
export function readNow(settings: TlsSettings): TlsFiles {
  const named = settings.get('tls-ca-cert-dir');
  const directory = attempt(() => (named === '' ? [] : inFolder(named, readdirSync(named))));
  const paths = pathsOf(settings, directory);
  const texts = paths.map((file) => attempt(() => readFileSync(file, 'utf8')));
  return { texts: new Map(paths.map((file, at) => [file, texts[at]!])), directory };
}

/** Does not block the process, even if the disk or the network behind it hangs. */
export async function readInBackground(settings: TlsSettings): Promise<TlsFiles> {
  const named = settings.get('tls-ca-cert-dir');
  const listed = named === '' ? [] : await readdir(named).catch(errorOf);
  const directory = listed instanceof Error ? listed : inFolder(named, listed);
  const paths = pathsOf(settings, directory);
  const texts = await Promise.all(paths.map((file) => readFile(file, 'utf8').catch(errorOf)));
  return { texts: new Map(paths.map((file, at) => [file, texts[at]!])), directory };
}

function inFolder(directory: string, names: readonly string[]): readonly string[] {
  return [...names].sort().map((name) => path.join(directory, name));
}

function pathsOf(settings: TlsSettings, directory: readonly string[] | Error): readonly string[] {
  const named = fileSettings.map((name) => settings.get(name)).filter((file) => file !== '');
  return [...new Set([...named, ...(directory instanceof Error ? [] : directory)])];
}

function attempt<T>(read: () => T): T | Error {
  try {
    return read();
  } catch (error) {
    return errorOf(error);
  }
}

function errorOf(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
