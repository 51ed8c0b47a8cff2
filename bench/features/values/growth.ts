/**
 * `npm run bench -- growth`: the processor time of operations at one and ten times the size, at one
 * node and at redis-server. It names the operations whose cost grows faster than their work.
 */

import net from 'node:net';
import { LoadConnection } from '../../lib/load/load-connection.js';
import { cpuSeconds, median } from '../../lib/load/load-result.js';
import { startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import { hasModule, isInstalled, noPersistence, startRedis } from '../../lib/peers/redis.js';
import { newReport } from '../../lib/results/report.js';
import { type Operation, operations } from './growth-operations.js';

interface Measured extends Peer {
  /** Null if the peer has no HTTP. */
  readonly httpPort: number | null;
}

/** The time in microseconds at each of the two sizes; NaN if the peer does not have it. */
type Costs = readonly [number, number];

export interface GrowthRow {
  readonly name: string;
  readonly size: number;
  readonly work: number;
  readonly own: Costs;
  readonly redis: Costs | null;
  /** True if the cost grows much faster than the work. */
  readonly isFaster: boolean;
}

/** A server needs at least this time for each measurement, as the system counts 10 ms at a time. */
const measuredCpuSeconds = 0.2;
const warmUpCpuSeconds = 1.5;
const wallMsMax = 10_000;
const rounds = 3;
const titleWidth = 56;
/** A cost may grow this much more than the work, as larger data is less often in the caches. */
const allowed = 2;

export async function benchGrowth(only: string): Promise<readonly GrowthRow[]> {
  const { machine } = newReport({});
  console.log(`${machine.cores} cores, ${machine.model}, Node ${machine.node}`);
  const hasRedis = isInstalled('redis-server');
  if (!hasRedis) console.log('redis-server is not installed: no comparison with it');
  const cells = ['µs at n', 'at 10 n', 'growth', 'redis', 'at 10 n', 'growth'];
  console.log(
    `${'operation'.padEnd(titleWidth)}${cells.map((cell) => cell.padStart(10)).join('')}`,
  );
  const rows: GrowthRow[] = [];
  for (const operation of operations.filter(({ name }) => name.includes(only))) {
    const own = await costsOf(operation, await startNode());
    const redis = hasRedis ? await costsOf(operation, await startRival()) : null;
    const { name, size, work } = operation;
    const isFaster = own[1] / own[0] > work * allowed;
    rows.push({ name, size, work, own, redis, isFaster });
    console.log(lineOf(rows.at(-1)!));
  }
  return rows;
}

async function startNode(): Promise<Measured> {
  const set = ['durability=os'];
  const cluster = await startCluster({ name: 'tgcache', size: 1, http: true, set });
  return { ...cluster, httpPort: cluster.nodes[0]!.httpPort };
}

async function startRival(): Promise<Measured> {
  return { ...(await startRedis('redis-server', noPersistence)), httpPort: null };
}

function lineOf({ name, size, work, own, redis, isFaster }: GrowthRow): string {
  const cells = [own, redis ?? [Number.NaN, Number.NaN]].flatMap(([first, second]) => {
    if (Number.isNaN(first!)) return ['-', '-', '-'];
    return [first!.toFixed(1), second!.toFixed(1), `x ${(second! / first!).toFixed(1)}`];
  });
  const title = `${name}, n = ${size}`.padEnd(titleWidth);
  const note = isFaster ? `  GROWS FASTER than the work (x ${work})` : '';
  return `${title}${cells.map((cell) => cell.padStart(10)).join('')}${note}`;
}

/** Ends the peer afterwards. */
async function costsOf(operation: Operation, peer: Measured): Promise<Costs> {
  try {
    if (typeof operation.run(0, operation.size) === 'string' && peer.httpPort === null) {
      return [Number.NaN, Number.NaN];
    }
    const [prefix] = operation.name.split('.');
    if ((prefix === 'JSON' || prefix === 'BF') && !(await hasModule(peer.ports[0]!, prefix))) {
      return [Number.NaN, Number.NaN];
    }
    const first = await costAt(operation, operation.size, peer);
    return [first, await costAt(operation, operation.size * 10, peer)];
  } finally {
    await peer.stop();
  }
}

async function costAt(operation: Operation, size: number, peer: Measured): Promise<number> {
  const connection = await LoadConnection.open(peer, 0);
  for (const command of operation.fill?.(size) ?? []) await connection.exchange(command, 1);
  const isRedis = peer.httpPort === null;
  const others = await holdOthers(peer, operation.others?.(size, isRedis) ?? []);
  let done = 0;
  const repeat = async (times: number) => {
    const requests = Array.from({ length: times }, () => operation.run(done++, size));
    if (typeof requests[0] === 'string') {
      for (const path of requests as string[]) await get(peer.httpPort!, path);
    } else {
      const commands = (requests as Buffer[][]).flat();
      await connection.exchange(Buffer.concat(commands), commands.length);
    }
  };
  const costs: number[] = [];
  // A new process compiles what it runs often.
  await measure(peer, repeat, warmUpCpuSeconds);
  for (let round = 0; round < rounds; round++) costs.push(await measure(peer, repeat));
  connection.close();
  for (const other of others) other.destroy();
  return median(costs);
}

/** Returns the processor time of an operation in microseconds. */
async function measure(
  peer: Peer,
  repeat: (times: number) => Promise<void>,
  cpuSecondsMin = measuredCpuSeconds,
): Promise<number> {
  const [cpu, began] = [cpuSeconds(peer.pids()), performance.now()];
  let [count, times, used] = [0, 1, 0];
  while (used < cpuSecondsMin && performance.now() - began < wallMsMax) {
    const sentAt = performance.now();
    await repeat(times);
    count += times;
    // Many at once, so that the time for reading and writing counts little.
    if (performance.now() - sentAt < 20 && times < 1024) times *= 2;
    used = cpuSeconds(peer.pids()) - cpu;
  }
  return (used * 1e6) / count;
}

async function get(port: number, path: string): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${port}${path}`);
  await answer.arrayBuffer();
  if (!answer.ok) throw new Error(`${path}: status ${answer.status}`);
}

/** Opens a connection for each request, and sends it. What the server sends is not used. */
async function holdOthers(peer: Peer, requests: readonly Buffer[]): Promise<net.Socket[]> {
  const sockets: net.Socket[] = [];
  for (const request of requests) {
    const socket = net.connect({ host: '127.0.0.1', port: peer.ports[0]!, noDelay: true });
    sockets.push(socket);
    // The reply to PING shows that the server has read the request.
    socket.write(Buffer.concat([Buffer.from('PING\r\n'), request]));
    await new Promise((resolve, reject) => socket.once('data', resolve).once('error', reject));
    socket.resume().on('error', () => {});
  }
  return sockets;
}
