/** The TLS options of the commands that connect to nodes. Most of them match redis-cli's. */

import { readFileSync } from 'node:fs';
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { serverProblem } from '../../net/tls/causes.js';
import { type Connect, connectWithTls } from '../../net/tls/client-tls.js';
import { CommandError } from '../command-error.js';

export interface TlsOptions {
  readonly tls?: boolean;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly keyPass?: string;
  readonly sni?: string;
}

/**
 * Returns the TLS connection options, or null for plain text. Specifying a certificate, a key or a
 * server name implies --tls. Throws CommandError if a file can't be used.
 */
export function tlsOf({
  tls,
  cacert,
  cert,
  key,
  keyPass,
  sni,
}: TlsOptions): ConnectionOptions | null {
  const given = [cacert, cert, key, sni].filter((option) => option !== undefined);
  if (tls !== true && given.length === 0) return null;
  if ((cert === undefined) !== (key === undefined)) {
    throw new CommandError('--cert and --key must be given together', 2);
  }
  const options: ConnectionOptions = {
    ...(cacert === undefined ? {} : { ca: read('--cacert', cacert) }),
    ...(cert === undefined ? {} : { cert: read('--cert', cert) }),
    ...(key === undefined ? {} : { key: read('--key', key), passphrase: keyPass }),
  };
  const names = [cacert, cert, key].filter((file) => file !== undefined).join(', ');
  try {
    // All connections share this context, so that the files are parsed only once.
    const secureContext = createSecureContext(options);
    return { secureContext, ...(sni === undefined ? {} : { servername: sni }) };
  } catch (error) {
    throw new CommandError(`${names}: cannot be used for TLS: ${(error as Error).message}`, 2, {
      cause: error,
    });
  }
}

/** Returns the connect function for dial(), or undefined for plain text. */
export function connectOf(tls: ConnectionOptions | null = null): Connect | undefined {
  return tls === null ? undefined : connectWithTls(tls);
}

function read(option: string, file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new CommandError(`${option}: ${(error as Error).message}`, 2, { cause: error });
  }
}

const hints: readonly (readonly [RegExp, string])[] = [
  [/WRONG_VERSION_NUMBER/, 'connect without --tls'],
  [/ALERT_.*CERTIFICATE|ALERT_UNKNOWN_CA/, 'use --cert and --key'],
  [/^(UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_)/, 'use --cacert'],
  [/^ERR_TLS_CERT_ALTNAME/, 'specify the expected name with --sni'],
];

/** A connection failed because of TLS, so there is no point in retrying the same node. */
export class TlsError extends Error {}

/** Adds advice for the operator to a TLS error, and returns other errors unchanged. */
export function explainTlsError(error: NodeJS.ErrnoException): Error {
  const problem = serverProblem(error);
  if (problem === null) return error;
  const hint = hints.find(([pattern]) => pattern.test(error.code ?? ''))?.[1];
  return new TlsError(hint === undefined ? problem : `${problem}: ${hint}`, { cause: error });
}
