/** The servers from which `tgcache-node import redis://...` copies: their addresses and logins. */

import type { Login } from '../../admin/client/login.js';
import { tlsOf } from '../../admin/client/tls-options.js';
import { CommandError } from '../../admin/command-error.js';
import { formatHostPort, type HostPort } from '../../net/host-port.js';

export interface Source {
  readonly address: HostPort;
  readonly login: Login;
  /** HOST:PORT, for messages. */
  readonly name: string;
}

export interface SourceOptions {
  readonly sourceCacert?: string;
  readonly sourceCert?: string;
  readonly sourceKey?: string;
  readonly sourceSni?: string;
}

const form = /^(redis|valkey)s?:\/\//;
const usualPort = 6379;

export function isSource(text: string): boolean {
  return form.test(text);
}

/** Parses redis://USER:PASSWORD@HOST:PORT. Throws CommandError. */
export function parseSource(text: string, options: SourceOptions): Source {
  if (!URL.canParse(text)) throw new CommandError(`${text}: this is not a valid URL`, 2);
  const url = new URL(text);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  if (host === '') throw new CommandError(`${text}: the host is missing`, 2);
  if (!['', '/'].includes(url.pathname)) {
    throw new CommandError('choose databases with --db, not in the URL', 2);
  }
  const { sourceCacert: cacert, sourceCert: cert, sourceKey: key, sourceSni: sni } = options;
  const isEncrypted = url.protocol === 'rediss:' || url.protocol === 'valkeys:';
  const address = { host, port: url.port === '' ? usualPort : Number(url.port) };
  const user = decodeURIComponent(url.username);
  const password = decodeURIComponent(url.password) || (process.env.REDISCLI_AUTH ?? '');
  return {
    address,
    name: formatHostPort(address),
    login: {
      ...(user === '' ? {} : { user }),
      password,
      tls: isEncrypted ? tlsOf({ tls: true, ...withoutAbsent({ cacert, cert, key, sni }) }) : null,
    },
  };
}

function withoutAbsent(options: Readonly<Record<string, string | undefined>>) {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

/** Returns the words of redis-cli that connect to the source. */
export function redisCli({ address, login }: Source): string {
  const user = login.user === undefined ? '' : ` --user ${login.user} --askpass`;
  const password = login.user === undefined && login.password !== '' ? ' --askpass' : '';
  const tls = login.tls == null ? '' : ' --tls';
  return `redis-cli -h ${address.host} -p ${address.port}${user}${password}${tls}`;
}

/** Names the options of the source in an error that names those for the nodes. */
export function aboutSource(message: string): string {
  return message
    .replace('connect without --tls', 'use redis://')
    .replaceAll(/--(?=(cacert|cert|key|sni)\b)/g, '--source-');
}
