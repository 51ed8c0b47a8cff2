/** Turns the URL that an operator has typed into a source. It accepts what redis-cli does. */

import { parseInfo } from '../../admin/client/info.js';
import type { Login } from '../../admin/client/login.js';
import { parseRedisUrl } from '../../admin/client/redis-url.js';
import { RespSession } from '../../admin/client/resp-session.js';
import { tlsOf } from '../../admin/client/tls-options.js';
import { CommandError } from '../../admin/command-error.js';
import { formatHostPort } from '../../net/host-port.js';
import type { Reply } from '../../resp/reply.js';
import type { Source } from './source.js';

export interface SourceOptions {
  readonly sourceCacert?: string;
  readonly sourceCert?: string;
  readonly sourceKey?: string;
  readonly sourceSni?: string;
}

export interface SourceUrl {
  readonly source: Source;
  /**
   * The database in the URL's path. Null if it is absent or 0, which many URLs include by habit.
   */
  readonly database: number | null;
  /**
   * The fallback login for `redis://WORD@HOST`, which treats WORD as a user instead of a password.
   */
  readonly otherLogin: Login | null;
}

const form = /^(redis|valkey)s?:\/\//i;
const usualPort = 6379;
/** The timeout for connecting and for each reply. */
const answerMs = 5000;

export function isSource(text: string): boolean {
  return form.test(text);
}

/** Parses redis://USER:PASSWORD@HOST:PORT/DATABASE. Throws CommandError. */
export function parseSource(text: string, options: SourceOptions): SourceUrl {
  const { url, user, password } = parseRedisUrl(text, 'the server URL');
  const database = /^\/?(\d*)\/?$/.exec(url.pathname)?.[1];
  if (database === undefined) {
    throw new CommandError('the path in the server URL must be a database number', 2);
  }
  const { sourceCacert: cacert, sourceCert: cert, sourceKey: key, sourceSni: sni } = options;
  const isEncrypted = url.protocol.endsWith('ss:') || url.protocol === 'valkeys:';
  const files = Object.entries({ cacert, cert, key, sni }).filter(([, is]) => is !== undefined);
  const tls = isEncrypted ? tlsOf({ tls: true, ...Object.fromEntries(files) }) : null;
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const address = { host, port: url.port === '' ? usualPort : Number(url.port) };
  const given = password || (process.env.REDISCLI_AUTH ?? '');
  const asWritten: Login = { ...(user === '' ? {} : { user }), password: given, tls };
  // redis-cli treats a lone word before the @ as the password, but it could also be a user name.
  const isOneWord = user !== '' && given === '' && !text.includes(':@');
  const login = isOneWord ? { password: user, tls } : asWritten;
  return {
    source: { address, name: formatHostPort(address), login },
    database: Number(database) === 0 ? null : Number(database),
    otherLogin: isOneWord ? asWritten : null,
  };
}

/**
 * Returns the source with whichever login it accepts. Throws CommandError if it is a Sentinel. An
 * unreachable source is returned unchanged, and the first read reports the error.
 */
export async function reachSource({ source, otherLogin }: SourceUrl): Promise<Source> {
  for (const login of [source.login, ...(otherLogin === null ? [] : [otherLogin])]) {
    const session = await RespSession.open(source.address, login, answerMs).catch(() => null);
    if (session === null) continue;
    await refuseSentinel(session, source).finally(() => session.close());
    return { ...source, login };
  }
  return source;
}

async function refuseSentinel(session: RespSession, { name }: Source): Promise<void> {
  const info = parseInfo(String(await session.ask(['INFO', 'server'], answerMs).catch(() => '')));
  if ((info.get('server_mode') ?? info.get('redis_mode')) !== 'sentinel') return;
  const masters = await session.ask(['SENTINEL', 'MASTERS'], answerMs).catch(() => []);
  const lines = (masters as readonly (readonly Reply[])[]).map((fields) => {
    const texts = fields.map(String);
    const field = (wanted: string) => texts[texts.indexOf(wanted) + 1]!;
    const address = formatHostPort({ host: field('ip'), port: Number(field('port')) });
    return `\n  ${field('name')}: redis://${address}`;
  });
  throw new CommandError(
    `${name} is a Sentinel, which has no keys. Send SENTINEL REMOVE NAME to each Sentinel ` +
      "so that they don't mistake the import for a replica, and specify the master " +
      `instead${lines.join('')}`,
    2,
  );
}
