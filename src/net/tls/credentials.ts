/**
 * The certificates, keys and trusted authorities of this node. They are read from the files that
 * the settings `tls-*` name, and again when a file or a setting changes. New ones are checked
 * first: if they cannot be used, the previous ones stay in use, and the log says why.
 *
 * The contents of the files are compared, not their times, so it does not matter whether a file was
 * written, renamed or reached through a new symbolic link, as in Kubernetes.
 */
import { constants, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import {
  createSecureContext,
  DEFAULT_CIPHERS,
  type SecureContextOptions,
  type SecureVersion,
  type TLSSocket,
} from 'node:tls';
import { TgError } from '../../errors.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import { CertifiedSockets } from './certified-sockets.js';
import {
  credentialSettings,
  readInBackground,
  readNow,
  type TlsFiles,
  type TlsSettings,
} from './credential-files.js';
import { type CertificateFacts, ExpiryLog, factsOf } from './expiry.js';
import {
  certificatesOf,
  type KeyPair,
  parseCertificates,
  readKeyPair,
  unreadable,
} from './key-pair.js';
import { soonestIssuer } from './trust.js';

/** Interval at which the files of certificates and keys are read again. */
const tlsFilesCheckMs = 5000;

export interface CredentialsOptions {
  readonly settings: TlsSettings;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

interface Loaded {
  /** The certificate that servers of this node show, or null without `tls-cert-file`. */
  readonly own: KeyPair | null;
  /** The certificate for outgoing connections. */
  readonly client: KeyPair | null;
  readonly trusted: readonly X509Certificate[];
  /** The issuer of `own`, up to the root, that expires first. Null if none is known. */
  readonly authority: X509Certificate | null;
  readonly server: SecureContextOptions;
  readonly outgoing: SecureContextOptions;
}

export class Credentials {
  private loaded: Loaded;
  /** Files and settings from which `loaded` was made. */
  private source: string;
  /** Files and settings that could not be used, or an empty string. */
  private refused = '';
  /** The refused files and settings that the log has reported. */
  private reported = '';
  /** Increases with each renewal. */
  version = 0;
  private readonly watchers: (() => void)[] = [];
  private readonly expiryLog: ExpiryLog;
  /** Open connections whose other side has shown a certificate. */
  private readonly certified: CertifiedSockets;

  /** Throws TgError BAD_CONFIG if the files are missing, damaged or do not belong together. */
  constructor(private readonly options: CredentialsOptions) {
    this.expiryLog = new ExpiryLog(options.logger);
    const files = readNow(options.settings);
    this.loaded = load(files, options.settings);
    this.source = sourceOf(files, options.settings);
    this.certified = new CertifiedSockets(this.trusted, options.logger);
  }

  /** Options for tls.createServer(). The object changes with each renewal. */
  get server(): SecureContextOptions {
    return this.loaded.server;
  }

  /** Options for tls.connect(). The object changes with each renewal. */
  get outgoing(): SecureContextOptions {
    return this.loaded.outgoing;
  }

  /** This node's own server and client certificates, with their keys. */
  get pairs(): readonly KeyPair[] {
    const { own, client } = this.loaded;
    return [own, client === own ? null : client].filter((pair) => pair !== null);
  }

  get trusted(): readonly X509Certificate[] {
    return this.loaded.trusted;
  }

  /** Describes the certificates in use, and the CA in this node's chain that expires first. */
  facts(nowMs: number): readonly CertificateFacts[] {
    const { own, client, authority } = this.loaded;
    return [
      ...(own === null ? [] : [factsOf('server', own.certificate, nowMs)]),
      ...(client === null ? [] : [factsOf('client', client.certificate, nowMs)]),
      ...(authority === null ? [] : [factsOf('authority', authority, nowMs)]),
    ];
  }

  /** Returns whether clients that connect to this name or address accept the certificate. */
  covers(host: string): boolean {
    const certificate = this.loaded.own?.certificate;
    if (certificate === undefined) return false;
    const name = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
    return name !== undefined;
  }

  /** Calls `run` after each renewal. */
  onChange(run: () => void): void {
    this.watchers.push(run);
  }

  /** Checks the files periodically. Returns a function that ends it. */
  watch(clock: Pick<Clock, 'every'>): () => void {
    return clock.every(tlsFilesCheckMs, () => void this.check());
  }

  /**
   * Reloads the files if they have changed. A certificate and its key aren't replaced atomically,
   * so an unusable pair is only reported if it is still the same at the next check.
   */
  async check(): Promise<void> {
    const { settings, logger } = this.options;
    this.expiryLog.check(this.facts(Date.now()));
    const { version } = this;
    const files = await readInBackground(settings);
    // A reload happened while we were reading, so these contents may be stale.
    if (version !== this.version) return;
    const before = this.refused;
    const problem = this.renew(files);
    if (problem === null || this.refused !== before || this.reported === before) return;
    this.reported = before;
    logger.warn(
      { reason: problem },
      'the changed TLS files cannot be used; keeping the previous ones',
    );
  }

  /** Reads files and settings at once, for CONFIG SET. Returns why they cannot be used, or null. */
  checkNow(): string | null {
    return this.renew(readNow(this.options.settings));
  }

  private renew(files: TlsFiles): string | null {
    const { settings, logger } = this.options;
    const source = sourceOf(files, settings);
    if (source === this.source) {
      this.refused = '';
      return null;
    }
    try {
      this.loaded = load(files, settings);
    } catch (error) {
      if (!(error instanceof TgError)) throw error;
      this.refused = source;
      return error.message;
    }
    this.source = source;
    this.refused = '';
    this.version++;
    const expires = this.loaded.own?.certificate.validTo;
    logger.info({ expires }, 'reloaded the TLS files for new connections');
    for (const run of this.watchers) run();
    void this.certified.trust(this.trusted, this.version);
    return null;
  }

  guard(socket: TLSSocket, version: number): void {
    this.certified.add(socket, version);
  }
}

/** Returns a text that differs whenever a file or setting does. */
function sourceOf(files: TlsFiles, settings: TlsSettings): string {
  const texts = [...files.texts].map(([file, text]) => [file, String(text)]);
  return JSON.stringify([
    texts,
    String(files.directory),
    credentialSettings.map((name) => settings.get(name)),
  ]);
}

/** Throws TgError BAD_CONFIG. */
function load(files: TlsFiles, settings: TlsSettings): Loaded {
  const own = readKeyPair(files, settings, 'tls');
  const client = readKeyPair(files, settings, 'tls-client') ?? own;
  const trusted = trustedIn(files, settings);
  const protocols = settings.get('tls-protocols').split(' ') as SecureVersion[];
  const common: SecureContextOptions = {
    minVersion: protocols.at(0)!,
    maxVersion: protocols.at(-1)!,
    ciphers: ciphersOf(settings),
    // Without an authority, outgoing connections trust those that Node.js knows.
    ...(trusted.length === 0 ? {} : { ca: trusted.map(String) }),
  };
  const withPair = (pair: KeyPair | null) => {
    const options = pair === null ? common : { ...common, cert: pair.chain, key: pair.key };
    checkOptions(options);
    return options;
  };
  const server = { ...withPair(own), secureOptions: constants.SSL_OP_NO_RENEGOTIATION };
  const authority =
    own && soonestIssuer(own.certificate, [...parseCertificates(own.chain), ...trusted]);
  return { own, client, trusted, authority, server, outgoing: withPair(client) };
}

function trustedIn(files: TlsFiles, settings: TlsSettings): readonly X509Certificate[] {
  const file = settings.get('tls-ca-cert-file');
  const found = file === '' ? [] : certificatesOf(files, 'tls-ca-cert-file', file);
  const directory = settings.get('tls-ca-cert-dir');
  if (directory !== '') found.push(...authoritiesIn(files, directory));
  return [...new Map(found.map((each) => [each.fingerprint256, each])).values()];
}

/**
 * Returns the CA certificates in a directory, ignoring other files such as keys and server
 * certificates. `name` is the directory's path, and `directory` lists its files.
 */
function authoritiesIn({ texts, directory }: TlsFiles, name: string): readonly X509Certificate[] {
  if (directory instanceof Error) throw unreadable('tls-ca-cert-dir', name, directory);
  const readable = directory
    .map((file) => texts.get(file))
    .filter((text) => typeof text === 'string');
  const found = readable.flatMap(parseReadable).filter(({ ca }) => ca);
  if (found.length > 0) return found;
  throw new TgError('BAD_CONFIG', `tls-ca-cert-dir ${name} contains no CA certificates`);
}

function parseReadable(text: string): X509Certificate[] {
  try {
    return parseCertificates(text);
  } catch {
    return [];
  }
}

/** Node.js expects the suites of TLS 1.3 and the ciphers of TLS 1.2 in one list. */
function ciphersOf(settings: TlsSettings): string {
  const defaults = DEFAULT_CIPHERS.split(':');
  const isSuite = (name: string) => name.startsWith('TLS_');
  const suites = settings.get('tls-ciphersuites') || defaults.filter(isSuite).join(':');
  const ciphers =
    settings.get('tls-ciphers') || defaults.filter((name) => !isSuite(name)).join(':');
  return `${suites}:${ciphers}`;
}

function checkOptions(options: SecureContextOptions): void {
  try {
    createSecureContext(options);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isCipher = /CIPHER/i.test(code ?? message);
    const setting = isCipher ? 'tls-ciphers or tls-ciphersuites' : 'tls-cert-file';
    throw new TgError('BAD_CONFIG', `${setting} cannot be used: ${message}`);
  }
}
