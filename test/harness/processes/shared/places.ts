/** The ports, directories and membership flags of the nodes of a cluster. */

import path from 'node:path';
import { freePorts } from '../../../../src/testing/ports.js';

export interface ClusterNode {
  readonly id: string;
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The address for the other nodes: its peer port, or a relay in front of it. */
  readonly peerAddress: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** The flags with which it finds the other nodes. */
  readonly membership: readonly string[];
}

export interface NodeClusterOptions {
  readonly nodes?: number;
  /** Settings as NAME=VALUE. */
  readonly set?: readonly string[];
  /** Returns additional settings for one node. */
  readonly setPerNode?: (id: string) => readonly string[];
  /** Returns the command that runs Node.js for a node. The default is this process's Node.js. */
  readonly nodeJs?: (id: string) => readonly string[];
  /** Returns flags for Node.js itself. */
  readonly nodeFlags?: (id: string) => readonly string[];
  /** Returns a node's working directory. By default it is inherited from this process. */
  readonly workingDir?: (id: string) => string;
  /** Returns additional environment variables for node `at`, counted from 0. */
  readonly env?: (at: number) => NodeJS.ProcessEnv;
  /**
   * Starts a relay between the peers. It receives the id and peer port of a node, and returns the
   * port for the others.
   */
  readonly relay?: (id: string, peerPort: number) => Promise<number>;
  /** The client port of the first node. The default is a free port. */
  readonly clientPort?: number;
  /** Returns the address on which a node listens. The default is 127.0.0.1. */
  readonly host?: (id: string) => string;
  /**
   * True if all nodes use the same client port, as on separate machines. This needs a separate
   * `host` for each.
   */
  readonly samePort?: boolean;
  /** Returns the HTTP port of a node. By default it does not listen for HTTP. */
  readonly httpPort?: (id: string) => number;
  /** Returns the program of a node at each start. The default is this build. */
  readonly program?: (id: string) => string;
  /** Returns arguments that precede the command that starts a node. The default is none. */
  readonly launcher?: (id: string) => readonly string[];
  /** Returns the data directory of a node. The default is a directory of its own in `dir`. */
  readonly dataDir?: (id: string) => string;
  /**
   * The directory of the cluster. The default is a new temporary directory, which destroy()
   * deletes.
   */
  readonly dir?: string;
  /** Called when a node ends unexpectedly. By default this is printed with the end of its log. */
  readonly onSurprise?: (text: string) => void;
}

interface Named {
  readonly id: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

async function placeOf(
  dir: string,
  options: NodeClusterOptions,
  named: Named,
): Promise<ClusterNode> {
  const { id, peerPort } = named;
  const host = options.host?.(id) ?? '127.0.0.1';
  const port = options.relay === undefined ? peerPort : await options.relay(id, peerPort);
  return {
    ...named,
    host,
    peerAddress: `${host}:${port}`,
    dataDir: options.dataDir?.(id) ?? path.join(dir, id),
    logFile: path.join(dir, `${id}.log`),
    membership: [],
  };
}

/** Prepares a node on free ports. The other nodes do not know it yet. */
export async function newPlace(
  dir: string,
  options: NodeClusterOptions,
  id: string,
): Promise<ClusterNode> {
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  return placeOf(dir, options, { id, clientPort, peerPort });
}

/** Prepares the initial members, each with the addresses of all. */
export async function placesIn(dir: string, options: NodeClusterOptions): Promise<ClusterNode[]> {
  const { nodes = 3 } = options;
  const ports = await freePorts(2 * nodes);
  const places: ClusterNode[] = [];
  for (let at = 0; at < nodes; at++) {
    const [ownPort, peerPort] = ports.slice(2 * at) as [number, number];
    const chosen = at === 0 ? options.clientPort : undefined;
    const clientPort = chosen ?? (options.samePort === true ? ports[0]! : ownPort);
    places.push(await placeOf(dir, options, { id: `n${at + 1}`, clientPort, peerPort }));
  }
  const members = places.map(({ id, peerAddress }) => `${id}=${peerAddress}`).join(',');
  return places.map((place) => ({ ...place, membership: ['--initial-cluster', members] }));
}
