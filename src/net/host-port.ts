/**
 * Parses and formats addresses as HOST:PORT, with IPv6 addresses in brackets. Flags, files and
 * Redis use this format.
 */
import net from 'node:net';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Returns null if the text is not HOST:PORT with a port from 1 to 65535. */
export function readHostPort(text: string): HostPort | null {
  const [, bracketed, plain, digits] = /^(?:\[([^\]\s]+)\]|([^:\s]+)):(\d+)$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  if (host === undefined || port < 1 || port > 65535) return null;
  return { host, port };
}

/**
 * Returns why `text` is not HOST:PORT, as the end of an error message, or an empty string if the
 * reason is not clear.
 */
export function hostPortProblem(text: string): string {
  if (net.isIPv6(text)) return ': write an IPv6 address in brackets, as in [::1]:7001';
  if (/^:?\d+$/.test(text)) return ': the host is missing, as in 127.0.0.1:7001';
  const port = /:(\d+)$/.exec(text)?.[1];
  if (port === undefined) return text.includes(':') ? '' : ': the port is missing';
  if (Number(port) > 65535) return `: port ${port} is above 65535`;
  return Number(port) === 0 ? ': ports begin at 1' : '';
}

export function formatHostPort({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Returns true for a wildcard address, such as 0.0.0.0 or ::, which others can't connect to. */
export function isAnyHost(host: string): boolean {
  return /^(::ffff:)?0+(\.0+)*$|^[0:]*:[0:]*$/i.test(host);
}

/** Turns an IPv4-mapped address from a dual-stack socket, such as ::ffff:192.0.2.1, into IPv4. */
export function withoutMapping(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}

/**
 * Returns whether the host can be reached only from this machine. Names other than localhost count
 * as public.
 */
export function isLoopback(host: string): boolean {
  if (host === 'localhost' || host === '::1') return true;
  return net.isIPv4(host) && host.startsWith('127.');
}
