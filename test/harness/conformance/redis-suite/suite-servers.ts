/** The two servers that the suite runs against, each started for one file. */

import { freePorts, TestCluster, waitFor } from '../../processes/clusters.js';
import { startRedisServer } from '../../processes/shared/redis-server.js';
import { RespPipe } from '../resp-pipe.js';

export interface SuiteServer {
  readonly port: number;
  stop(): Promise<void>;
}

export type StartServer = () => Promise<SuiteServer>;

/** As Redis is run here, the nodes do not evict and do not sync their disks. */
const set = ['maxmemory-policy=noeviction', 'durability=os'];

/** A cluster of one node. */
export async function startNode(clientPort?: number): Promise<SuiteServer> {
  const place = clientPort === undefined ? {} : { clientPort };
  const cluster = await TestCluster.start({ nodes: 1, set, ...place });
  return { port: cluster.port(cluster.ids[0]!), stop: () => cluster.destroy() };
}

/** A cluster of three nodes, with its leader at this port. */
export async function startCluster(clientPort: number): Promise<SuiteServer> {
  const cluster = await TestCluster.start({ set, clientPort });
  await cluster.changeLeader(cluster.ids[0]!);
  return { port: clientPort, stop: () => cluster.destroy() };
}

/** As Redis' suite configures the servers that it starts itself, without persistence. */
export function startRedis(port?: number, flags: readonly string[] = []): Promise<SuiteServer> {
  const allowed = ['--enable-debug-command', 'yes', '--enable-protected-configs', 'yes'];
  return startRedisServer(['--save', '', ...allowed, ...flags], { port });
}

/** A Redis Cluster of the same shape as three nodes: a master of all slots, and two replicas. */
export async function startRedisCluster(at: number): Promise<SuiteServer> {
  const [first, second, ...busPorts] = await freePorts(5);
  const ports = [at, first!, second!];
  const servers: SuiteServer[] = [];
  for (const [nth, port] of ports.entries()) {
    const flags = [
      ...['--cluster-enabled', 'yes', '--cluster-port', String(busPorts[nth])],
      ...['--repl-diskless-sync-delay', '0'],
    ];
    servers.push(await startRedis(port, flags));
  }
  await answerOf(at, 'CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
  const [, master] = (await answerOf(at, 'CLUSTER', 'MYID')).split('\r\n');
  for (const port of ports.slice(1)) {
    await answerOf(port, 'CLUSTER', 'MEET', '127.0.0.1', String(at), String(busPorts[0]));
    await untilAnswer(port, ['CLUSTER', 'REPLICATE', master!], '+OK');
    await untilAnswer(port, ['INFO', 'replication'], 'master_link_status:up');
  }
  // The map lists a replica only when it has copied something.
  await answerOf(at, 'FLUSHALL');
  for (const port of ports) {
    await untilAnswer(port, ['CLUSTER', 'INFO'], 'cluster_state:ok');
    for (const listed of ports) await untilAnswer(port, ['CLUSTER', 'SLOTS'], `:${listed}\r\n`);
  }
  return {
    port: at,
    stop: async () => {
      for (const server of servers) await server.stop();
    },
  };
}

async function answerOf(port: number, ...command: string[]): Promise<string> {
  const pipe = await RespPipe.open(port, 2);
  const [reply] = await pipe.ask([command]);
  pipe.close();
  return reply!.raw;
}

async function untilAnswer(port: number, command: string[], part: string): Promise<void> {
  const hasPart = async () => (await answerOf(port, ...command)).includes(part) || null;
  await waitFor(`${part.trim()} in the answer to ${command.join(' ')}`, hasPart, 60_000);
}

/** Whether it has more databases than one, which most files of the suite ask for. */
export async function hasDatabases(port: number): Promise<boolean> {
  return (await answerOf(port, 'SELECT', '9')).startsWith('+');
}
