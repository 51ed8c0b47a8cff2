/** Finds the nodes that options name: by their addresses, or as a cluster on this machine. */
import path from 'node:path';
import { defaultClientPort } from '../../settings/node-config.js';
import { type LoginOptions, loginOf } from '../client/login.js';
import { type NodeFinder, type Nodes, parseConnect } from '../client/nodes.js';
import { readClusterFile } from './cluster-file.js';
import { LocalCluster } from './local-cluster.js';

export interface NodesOptions extends LoginOptions {
  readonly dir: string;
}

export const usualAddress = `127.0.0.1:${defaultClientPort}`;

export class NamedNodes implements NodeFinder {
  constructor(
    private readonly options: NodesOptions,
    private readonly say: (line: string) => void,
  ) {}

  find(): Nodes {
    const { options } = this;
    const cluster = this.localCluster();
    if (cluster === null) {
      return { addresses: parseConnect(options.connect ?? usualAddress), ...loginOf(options) };
    }
    return { addresses: cluster.awake().map(({ client }) => client), ...cluster.login };
  }

  get isGuess(): boolean {
    return this.options.connect === undefined && this.localCluster() === null;
  }

  /** Returns null if --connect is given or the directory contains no cluster. */
  private localCluster(): LocalCluster | null {
    const { options, say } = this;
    const dir = path.resolve(options.dir);
    const isThere = options.connect === undefined && readClusterFile(dir) !== null;
    return isThere ? LocalCluster.open(dir, { login: options, say }) : null;
  }
}
