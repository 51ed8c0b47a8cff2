/** Parses the URLs and addresses of nodes. */
import type { Address } from '../driver/driver.js';

/** The parsed URLs. The credentials and the database come from the first URL. */
export interface Servers {
  readonly addresses: readonly Address[];
  readonly tls: boolean;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly database: number;
}

const defaultPort = 7001;
const form = 'redis://[user:password@]host:port[/database], or rediss:// for TLS';

export function parseServers(urls: readonly string[]): Servers {
  if (!Array.isArray(urls)) throw new TypeError(`servers must be a list of nodes, each as ${form}`);
  const parsed = (urls as readonly string[]).map(parseUrl);
  const [first] = parsed;
  if (first === undefined) throw new TypeError(`servers: name at least one, as ${form}`);
  if (parsed.some(({ protocol }) => protocol !== first.protocol)) {
    throw new TypeError('servers: either all or none must use TLS');
  }
  return {
    addresses: parsed.map(addressOf),
    tls: first.protocol === 'rediss:',
    username: first.username === '' ? undefined : decodeURIComponent(first.username),
    password: first.password === '' ? undefined : decodeURIComponent(first.password),
    database: Number(first.pathname.slice(1)),
  };
}

function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  const isServer = url !== null && /^rediss?:$/.test(url.protocol) && url.hostname !== '';
  if (!isServer || !/^(\/\d*)?$/.test(url.pathname)) {
    throw new TypeError(`servers: '${text}' is not ${form}`);
  }
  return url;
}

function addressOf({ hostname, port }: URL): Address {
  // An IPv6 address is in brackets.
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  return { host, port: port === '' ? defaultPort : Number(port) };
}

/** Parses a URL or HOST:PORT. */
export function parseAddress(text: string): Address {
  return addressOf(parseUrl(text.includes('://') ? text : `redis://${text}`));
}

/** Formats an address as HOST:PORT. Port 0 marks `ownNode`, whose host is just a description. */
export function nameOf({ host, port }: Address): string {
  if (port === 0) return host;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
