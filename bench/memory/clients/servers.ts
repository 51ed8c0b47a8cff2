/** Starts the servers on which a row runs, and reads the peaks of their memory (Linux). */

import { readFileSync } from 'node:fs';
import { childrenOf } from '../../../test/harness/processes/shared/child-processes.js';
import { startCluster } from '../../lib/peers/cluster.js';
import { ask, until } from '../../lib/peers/peer.js';
import { noPersistence, startRedis } from '../../lib/peers/redis.js';

/** Where the clients are: at Redis, at a single node, or at the leader or a follower of three. */
export const layouts = ['redis', 'single', 'leader', 'follower'] as const;
export type Layout = (typeof layouts)[number];

export interface Server {
  readonly role: string;
  readonly port: number;
  readonly pid: number;
}

export interface Setup {
  readonly layout: Layout;
  readonly ioProcesses: number;
  /** The `memory-limit` in MiB, with `maxmemory auto`. Without it, the row has its `maxmemory`. */
  readonly limit?: number;
  /** Further settings of the nodes, as NAME=VALUE. */
  readonly set?: readonly string[];
}

export interface Servers {
  /** The leader is the first. */
  readonly servers: readonly Server[];
  /** The port for the clients. */
  readonly port: number;
  stop(): Promise<void>;
}

export async function startServers(setup: Setup, megabytes: number): Promise<Servers> {
  const { layout, ioProcesses, set = [] } = setup;
  if (layout === 'redis') {
    const limit = ['--maxmemory', `${megabytes}mb`, '--maxmemory-policy', 'volatile-lru'];
    const { ports, pids, stop } = await startRedis('redis', [...noPersistence, ...limit]);
    return {
      servers: [{ role: 'redis', port: ports[0]!, pid: pids()[0]! }],
      port: ports[0]!,
      stop,
    };
  }
  const size =
    setup.limit === undefined
      ? [`maxmemory=${megabytes}mb`]
      : [`memory-limit=${setup.limit}mb`, 'maxmemory=auto'];
  const limit = [...size, 'maxmemory-policy=volatile-lru'];
  const { nodes, ports, stop } = await startCluster({
    ...setup,
    name: layout,
    size: layout === 'single' ? 1 : 3,
    // The roles must stay although the load takes all cores.
    set: [...limit, `io-processes=${ioProcesses}`, 'election-timeout-ms=3000', ...set],
  });
  const servers: Server[] = [];
  for (const { port, runner } of nodes) {
    await until('a node', async () => (await ask(port, 'DBSIZE')).startsWith(':') || null);
    if (port === ports[0]) servers.unshift({ role: 'leader', port, pid: runner.pid });
    else servers.push({ role: 'follower', port, pid: runner.pid });
  }
  return { servers, port: servers[layout === 'follower' ? 1 : 0]!.port, stop };
}

export interface Peak {
  readonly role: string;
  /** The peaks of the node and of each of its I/O processes, in MB. */
  readonly processes: readonly number[];
  readonly sum: number;
}

export function peakOf({ role, pid }: Server): Peak {
  const processes = [pid, ...childrenOf(pid)].map((each) => {
    const status = readFileSync(`/proc/${each}/status`, 'latin1');
    const found = /^VmHWM:\s+(\d+) kB.*^RssFile:\s+(\d+) kB/ms.exec(status);
    if (found === null) throw new Error(`a process of the ${role} has ended`);
    // An I/O process shares the pages of Node.js with its node, so a container counts them once.
    return Math.round((Number(found[1]) - (each === pid ? 0 : Number(found[2]))) / 1024);
  });
  return { role, processes, sum: processes.reduce((sum, each) => sum + each) };
}
