/**
 * The token that carries a cluster's members and secrets from one machine to the others. It isn't
 * encrypted. Its checksum only catches mistakes in copying it.
 */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { CommandError } from '../command-error.js';
import { parseHosts } from './hosts.js';

export interface Secrets {
  readonly password: string;
  readonly clusterSecret: string;
}

export interface Token extends Secrets {
  /** The initial members. Their order determines their IDs. */
  readonly hosts: readonly string[];
}

/** The most text that is read in search of a token. It's enough for the largest cluster. */
export const tokenLengthMax = 65_536;

const prefix = 'tgcache1_';
const anyVersion = /tgcache\d+_/;
const checksumLength = 8;

/** Each secret becomes one line in a file. */
const secret = z.string().regex(/^\P{Cc}+$/u);
const contents = z.tuple([z.array(z.string()), secret, secret]);

function checksumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, checksumLength);
}

export function formatToken({ hosts, password, clusterSecret }: Token): string {
  const body = Buffer.from(JSON.stringify([hosts, password, clusterSecret])).toString('base64url');
  return prefix + body + checksumOf(body);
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
  if (!text.startsWith(prefix)) {
    if (text.search(anyVersion) !== 0) throw refuse(`the token must begin with ${prefix}`);
    throw new CommandError('the token is damaged or from a newer version of tgcache', 2);
  }
  const body = text.slice(prefix.length, -checksumLength);
  const isIntact = text.endsWith(checksumOf(body));
  const parsed = isIntact ? contents.safeParse(decode(body)).data : undefined;
  if (parsed === undefined) throw refuse('the token is damaged or incomplete');
  const [hosts, password, clusterSecret] = parsed;
  return { hosts: parseHosts(hosts), password, clusterSecret };
}

/** Returns null if the body isn't JSON. The parser's own error could quote a secret. */
function decode(body: string): unknown {
  try {
    return JSON.parse(Buffer.from(body, 'base64url').toString());
  } catch {
    return null;
  }
}
