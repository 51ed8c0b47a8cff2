/**
 * The token that carries a cluster's members, secrets and CA from one machine to the others. It
 * isn't encrypted. Its checksum only catches mistakes in copying it.
 */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Credentials } from '../../certificates/authority.js';
import { CommandError } from '../command-error.js';
import { parseHost, parseHosts } from './hosts.js';

export interface Secrets {
  readonly password: string;
  readonly clusterSecret: string;
}

/** Values by the settings' names. */
export type SettingValues = Readonly<Record<string, string>>;

export interface TokenTls {
  /** The names that all machines' certificates share. */
  readonly names: readonly string[];
  /** Null if the operator has their own CA. */
  readonly authority: Credentials | null;
}

export interface Token extends Secrets {
  /** The initial members. Their order determines their IDs. */
  readonly hosts: readonly string[];
  /** Null if the cluster doesn't use TLS. */
  readonly tls: TokenTls | null;
  /** The settings that all machines must agree on (passed-settings.ts). */
  readonly settings: SettingValues;
}

/** The most text that is read in search of a token. It's enough for the largest cluster. */
export const tokenLengthMax = 65_536;

/** The short form has no TLS or settings, so that 0.15.0 can read it. */
const [shortPrefix, longPrefix] = ['tgcache1_', 'tgcache2_'];
const anyVersion = /tgcache\d+_/;
const checksumLength = 8;

/** Each secret becomes one line in a file. */
const secret = z.string().regex(/^\P{Cc}+$/u);
const texts = z.array(z.string());
const credentials = z.object({ certificate: z.string(), privateKey: z.string() });
const tlsPart = z.object({ names: texts, authority: credentials.nullable() });
const contents = z.union([
  z.tuple([texts, secret, secret]),
  z.tuple([texts, secret, secret, tlsPart.nullable(), z.record(z.string(), z.string())]),
]);

function checksumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, checksumLength);
}

export function formatToken({ hosts, password, clusterSecret, tls, settings }: Token): string {
  const isShort = tls === null && Object.keys(settings).length === 0;
  const sorted = Object.fromEntries(Object.entries(settings).sort());
  const fields = [hosts, password, clusterSecret, ...(isShort ? [] : [tls, sorted])];
  const body = Buffer.from(JSON.stringify(fields)).toString('base64url');
  return (isShort ? shortPrefix : longPrefix) + body + checksumOf(body);
}

export function containsToken(text: string): boolean {
  return anyVersion.test(text);
}

/**
 * Ignores white space, because terminals and email wrap long lines. Throws CommandError, whose
 * message never quotes the text.
 */
export function parseToken(given: string): Token {
  const text = given.replace(/\s/g, '');
  const refuse = (problem: string) =>
    new CommandError(`${problem}. To see it again, run setup on a machine of the cluster`, 2);
  if (text === '') throw refuse('the token is missing');
  const prefix = [shortPrefix, longPrefix].find((each) => text.startsWith(each));
  if (prefix === undefined) {
    if (text.search(anyVersion) !== 0) throw refuse('the token must begin with tgcache');
    throw new CommandError('the token is damaged or from a newer version of tgcache', 2);
  }
  const body = text.slice(prefix.length, -checksumLength);
  const isIntact = text.endsWith(checksumOf(body));
  const parsed = isIntact ? contents.safeParse(decode(body)).data : undefined;
  if (parsed === undefined) throw refuse('the token is damaged or incomplete');
  const [hosts, password, clusterSecret, tls = null, settings = {}] = parsed;
  return {
    hosts: parseHosts(hosts),
    password,
    clusterSecret,
    tls: tls && { ...tls, names: tls.names.map(parseHost) },
    settings,
  };
}

/** Returns null if the body isn't JSON. The parser's own error could quote a secret. */
function decode(body: string): unknown {
  try {
    return JSON.parse(Buffer.from(body, 'base64url').toString());
  } catch {
    return null;
  }
}
