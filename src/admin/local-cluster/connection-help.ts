/**
 * Formats the help that is printed after a cluster starts: the web console's address, connection
 * strings for clients, and how to test a failover.
 */
import path from 'node:path';
import { formatHostPort, type HostPort, readHostPort } from '../../net/host-port.js';
import type { NodeStatus } from '../client/status.js';
import { clusterCommand, quoted } from '../own-command.js';
import { clientName, tlsFileIn } from './cluster-tls.js';
import type { LocalCluster } from './local-cluster.js';

export function connectionHelp(
  nodes: readonly NodeStatus[],
  http: HostPort,
  hasPassword: boolean,
): string {
  const addresses = nodes.filter(({ role }) => role !== 'removed').map(({ address }) => address);
  const urls = addresses.map((address) => `'redis://${address}'`);
  const rootNodes = urls.map((url) => `{ url: ${url} }`).join(', ');
  const defaults = hasPassword ? ', defaults: { password: PASSWORD }' : '';
  const redisOptions = hasPassword ? ', redisOptions: { password: PASSWORD }' : '';
  const login = hasPassword ? ' --user default' : '';
  const askpass = hasPassword ? ' --askpass' : '';
  return [
    `Web console: http://${formatHostPort(http)}/`,
    '',
    'Connect:',
    `  redis-cli -c${askpass} -p ${readHostPort(addresses[0]!)!.port}`,
    `  ioredis:    new Redis.Cluster([${urls.join(', ')}], ` +
      `{ retryDelayOnFailover: 0${redisOptions} })`,
    `  node-redis: createCluster({ rootNodes: [${rootNodes}]${defaults} })`,
    `  HTTP:       curl${login} http://${formatHostPort(http)}/v1/keys`,
  ].join('\n');
}

export function clusterHints({ dir }: LocalCluster): string {
  return [
    'In another terminal:',
    `  ${clusterCommand(dir, 'status')}`,
    `  ${clusterCommand(dir, 'kill', 'leader')}`,
  ].join('\n');
}

/** Like connectionHelp(), for a cluster with TLS. */
export function tlsConnectionHelp(
  dir: string,
  client: HostPort,
  http: HostPort,
  hasPassword: boolean,
): string {
  const near = path.relative(process.cwd(), dir);
  const file = (name: string) => quoted(tlsFileIn(near.startsWith('..') ? dir : near, name));
  const ca = file('ca.crt');
  const pair = `--cert ${file(`${clientName}.crt`)} --key ${file(`${clientName}.key`)}`;
  const { port } = client;
  const login = hasPassword ? ' --user default' : '';
  return [
    `Web console: https://${formatHostPort(http)}/ (its certificate is signed by ${ca})`,
    '  the browser needs the client certificate, unless you set http-tls-auth-clients=no',
    '',
    'Connect:',
    `  redis-cli -c --tls --cacert ${ca} ${pair}${hasPassword ? ' --askpass' : ''} -p ${port}`,
    `  HTTP: curl --cacert ${ca} ${pair}${login} https://${formatHostPort(http)}/v1/keys`,
    `  other clients: rediss://${formatHostPort(client)}, with the same three files`,
  ].join('\n');
}
