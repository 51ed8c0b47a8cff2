/** Checks that a local cluster's ports are free, and chooses other HTTP ports if they aren't. */
import net from 'node:net';
import { formatHostPort } from '../../net/host-port.js';
import { httpPortOffset } from '../../settings/node-config.js';
import { CommandError } from '../command-error.js';
import type { ClusterFile, NodeLocation } from './cluster-file.js';

/**
 * Throws CommandError if another program is using one of these nodes' client or peer ports.
 * `otherwise` is the alternative to stopping that program that the message suggests.
 */
export async function refuseUsedPorts(
  locations: readonly NodeLocation[],
  otherwise: string,
): Promise<void> {
  for (const location of locations) {
    const ports = { client: location.client, peer: location.peer };
    for (const [kind, address] of Object.entries(ports)) {
      if (await isFree(address.host, address.port)) continue;
      throw new CommandError(
        `${formatHostPort(address)} (${kind} port of ${location.id}) is in use: stop the ` +
          `program that is using it, or ${otherwise}`,
      );
    }
  }
}

/** Chooses the HTTP port of each node; see freeHttpPort(). */
export async function freeHttpPorts(cluster: ClusterFile): Promise<number[]> {
  const ports: number[] = [];
  for (let at = 0; at < cluster.nodes; at++) ports.push(await freeHttpPort(cluster, at));
  return ports;
}

/**
 * Returns the HTTP port for a node: the previous one, or the default. If that port is in use, the
 * node gets the next free port that is not the default of another node.
 */
export async function freeHttpPort(
  { nodes, basePort, httpPorts = [] }: ClusterFile,
  at: number,
): Promise<number> {
  const usual = basePort + at + httpPortOffset;
  let port = httpPorts[at] ?? usual;
  if (!(await isFree('127.0.0.1', port))) port = usual;
  while (!(await isFree('127.0.0.1', port))) port += nodes;
  return port;
}

function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const server = net.createServer();
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(false);
      else reject(error);
    });
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
