/**
 * Describes a source, which is a server that `import follow` copies from: its address and login.
 */

import type { Login } from '../../admin/client/login.js';
import type { HostPort } from '../../net/host-port.js';

export interface Source {
  readonly address: HostPort;
  readonly login: Login;
  /** HOST:PORT, for messages. */
  readonly name: string;
}

/** Returns a redis-cli command line that connects to the source, for printed instructions. */
export function redisCli({ address, login }: Source): string {
  const user = login.user === undefined ? '' : ` --user ${login.user} --askpass`;
  const password = login.user === undefined && login.password !== '' ? ' --askpass' : '';
  const tls = login.tls == null ? '' : ' --tls';
  return `redis-cli -h ${address.host} -p ${address.port}${user}${password}${tls}`;
}

/** Rewrites a TLS error to mention the source's flags, such as --source-cacert for --cacert. */
export function aboutSource(message: string): string {
  return message
    .replace('connect without --tls', 'use redis://')
    .replaceAll(/--(?=(cacert|cert|key|sni)\b)/g, '--source-');
}
