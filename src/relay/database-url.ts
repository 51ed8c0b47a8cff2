/**
 * Reads DATABASE_URL as libpq does, so that the relay reaches the same database as psql, and uses
 * TLS whenever psql would. The driver's compatibility mode does most of that. This adds libpq's
 * defaults, and refuses what the driver would silently ignore.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import type pg from 'pg';
import { CommandError } from '../admin/command-error.js';

export interface DatabaseConfigs {
  readonly preferred: pg.ClientConfig;
  /** What to try if the server refuses TLS, or null. */
  readonly fallback: pg.ClientConfig | null;
}

type Parameters = Map<string, string>;

const defaultConnectSeconds = 10;

/** The variables that supply a parameter if the URL doesn't. The driver reads the others itself. */
const variables = {
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  service: 'PGSERVICE',
  sslmode: 'PGSSLMODE',
  sslrootcert: 'PGSSLROOTCERT',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslcrl: 'PGSSLCRL',
  channel_binding: 'PGCHANNELBINDING',
  gssencmode: 'PGGSSENCMODE',
  require_auth: 'PGREQUIREAUTH',
  connect_timeout: 'PGCONNECT_TIMEOUT',
};

/** The files in ~/.postgresql that supply a parameter, if they exist. */
const files = { sslrootcert: 'root.crt', sslcert: 'postgresql.crt', sslkey: 'postgresql.key' };

const anyValue: ReadonlySet<string> = new Set(
  `host port user password dbname options application_name fallback_application_name
  client_encoding connect_timeout sslrootcert sslcert sslkey sslnegotiation
  keepalives keepalives_idle keepalives_interval keepalives_count tcp_user_timeout`.split(/\s+/),
);

/** The first value of each is the one to recommend. */
const someValues: ReadonlyMap<string, readonly string[]> = new Map([
  ['sslmode', ['verify-full', 'verify-ca', 'require', 'prefer', 'disable']],
  ['channel_binding', ['prefer', 'disable']],
  ['gssencmode', ['disable', 'prefer']],
  // A relay only works with a primary in any case.
  ['target_session_attrs', ['primary', 'read-write', 'any']],
]);

const remedies: ReadonlyMap<string, string> = new Map([
  ['hostaddr', 'write the address as the host, and unset PGHOSTADDR'],
  ['service', "write that service's host, user and database in the URL, and unset PGSERVICE"],
  ['sslcrl', 'remove it, and unset PGSSLCRL'],
  ['require_auth', 'remove it, and unset PGREQUIREAUTH'],
  ['passfile', 'set PGPASSFILE instead'],
  ['sslpassword', 'give sslkey an unencrypted key'],
]);

/** No message may include the URL, which usually has a password. */
const refusal = (text: string) => new CommandError(`can't use DATABASE_URL: ${text}`, 2);

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw refusal('it has a stray %, so write %25 for that');
  }
}

const urlFormat = new RegExp(
  [
    /^postgres(?:ql)?:\/\//,
    /(?:([^:@/]*)(?::([^@/]*))?@)?/, // USER:PASSWORD@
    /(?:\[([^\]]*)\]|([^:/?]*))(?::([^/?]*))?/, // [IPV6]:PORT or HOST:PORT
    /(?:\/([^?]*))?(?:\?(.*))?$/, // /NAME?QUERY
  ]
    .map(({ source }) => source)
    .join(''),
);

/** Splits the URL by libpq's rules, which allow an empty host and don't turn + into a space. */
function parametersIn(url: string): Parameters {
  const [whole, user, password, ipv6, name, port, dbname, query = ''] = urlFormat.exec(url) ?? [];
  if (whole === undefined) throw refusal('write it as postgres://USER@HOST/NAME, with one host');
  const parameters: Parameters = new Map();
  for (const [key, text] of Object.entries({ user, password, host: ipv6 ?? name, port, dbname }))
    if (text) parameters.set(key, decode(text));
  for (const pair of query.split('&').filter(Boolean)) {
    const at = pair.indexOf('=');
    if (at < 0) throw refusal('write each parameter as NAME=VALUE');
    const [key, value] = [decode(pair.slice(0, at)), decode(pair.slice(at + 1))];
    if (key === 'ssl' && value === 'true') parameters.set('sslmode', 'require');
    else parameters.set(key, value);
  }
  return parameters;
}

function addDefaults(parameters: Parameters, env: NodeJS.ProcessEnv): void {
  const offer = (key: string, value: string | undefined) => {
    if (value && !parameters.has(key)) parameters.set(key, value);
  };
  const namesAuthority =
    parameters.has('sslrootcert') && parameters.get('sslrootcert') !== 'system';
  for (const [key, variable] of Object.entries(variables)) offer(key, env[variable]);
  // With `prefer`, the driver would ignore the authority that the URL asks it to check.
  if (namesAuthority) offer('sslmode', 'verify-ca');
  for (const [key, name] of Object.entries(env.HOME ? files : {})) {
    const file = path.join(env.HOME!, '.postgresql', name);
    if (existsSync(file)) offer(key, file);
  }
  offer('sslmode', parameters.get('sslrootcert') === 'system' ? 'verify-full' : 'prefer');
}

function check(parameters: Parameters): void {
  for (const [key, value] of parameters) {
    const allowed = someValues.get(key);
    if (allowed === undefined && !anyValue.has(key))
      throw refusal(`the parameter ${key} isn't supported, so ${remedies.get(key) ?? 'remove it'}`);
    if (allowed !== undefined && !allowed.includes(value))
      throw refusal(`${key}=${value} isn't supported, so write one of ${allowed.join(', ')}`);
  }
  const get = (key: string) => parameters.get(key) ?? '';
  if (`${get('host')}${get('port')}`.includes(','))
    throw refusal('it lists several hosts, so write one address that always leads to the primary');
  if (get('host').includes('@') || !/^\d*$/.test(get('port')))
    throw refusal('its host or port is invalid, so check that the password is percent-encoded');
  if (!/^\d*$/.test(get('connect_timeout')))
    throw refusal('write connect_timeout in whole seconds');
  if (get('sslrootcert') === 'system' && get('sslmode') !== 'verify-full')
    throw refusal('sslrootcert=system needs sslmode=verify-full');
  if (get('sslmode') === 'verify-ca' && get('sslrootcert') === '')
    throw refusal('sslmode=verify-ca needs sslrootcert=FILE');
}

function configOf(given: Parameters, sslmode: string): pg.ClientConfig {
  const query = new URLSearchParams([...given]);
  query.set('sslmode', sslmode);
  query.set('uselibpqcompat', 'true');
  // Without a file, Node.js verifies the server with the public authorities.
  if (query.get('sslrootcert') === 'system') query.delete('sslrootcert');
  if (sslmode === 'disable') for (const key of Object.keys(files)) query.delete(key);
  // The driver only looks for the name in the path, and decodes it with decodeURI().
  const name = given.get('dbname') ?? '';
  if (/[?#]/.test(name)) throw refusal('set PGDATABASE for a database whose name has ? or #');
  const seconds = Number(given.get('connect_timeout')) || defaultConnectSeconds;
  return {
    connectionString: `postgres:///${encodeURI(name)}?${query}`,
    connectionTimeoutMillis: 1000 * seconds,
    enableChannelBinding: given.get('channel_binding') !== 'disable',
  };
}

export function readDatabaseUrl(url: string, env: NodeJS.ProcessEnv): DatabaseConfigs {
  const parameters = parametersIn(url);
  addDefaults(parameters, env);
  check(parameters);
  const isSocket = parameters.get('host')?.startsWith('/') === true;
  const sslmode = isSocket ? 'disable' : parameters.get('sslmode')!;
  const fallback = sslmode === 'prefer' ? configOf(parameters, 'disable') : null;
  return { preferred: configOf(parameters, sslmode), fallback };
}

/** The driver has no code for this error. */
export function lacksTls({ message }: Error): boolean {
  return message === 'The server does not support SSL connections';
}

/** Returns true if the server has no TLS, or pg_hba.conf rejects the connection. */
export function refusesTls(error: Error & { readonly code?: string }): boolean {
  return lacksTls(error) || error.code === '28000';
}
