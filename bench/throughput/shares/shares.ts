/**
 * `npm run bench -- shares`: three nodes beside one redis-server, where each process may use the
 * same share of a core, as if each had a machine of its own. The load goes to all nodes. With
 * `--io-processes` the first cluster has them, each with the same share too. It is also compared
 * with one that has none, and has other loads, most of which go to the leader alone.
 */

import { closedLoop } from '../../lib/load/closed-loop.js';
import { fillKeys } from '../../lib/load/fill.js';
import { type LoadResult, median, medianResult } from '../../lib/load/load-result.js';
import { makeLoad } from '../../lib/load/loads.js';
import { type Cluster, startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import {
  appendfsyncAlways,
  isInstalled,
  noPersistence,
  startRedis,
} from '../../lib/peers/redis.js';
import {
  newReport,
  type Report,
  ratioLine,
  tableHead,
  tableRow,
} from '../../lib/results/report.js';
import { takeTurns } from '../../lib/results/turns.js';
import { CpuQuotas } from './cpu-quota.js';
import { benchHandshakes } from './handshakes.js';

export interface SharesOptions {
  readonly rounds: number;
  readonly seconds: number;
  /** The share of a core that each process may use. */
  readonly share: number;
  /** The setting `io-processes` of the first cluster. */
  readonly ioProcesses: number;
  /** Loads whose title contains this text. */
  readonly only: string;
  /** The `dist` directory of an earlier build. */
  readonly baseline: string | null;
}

const shape = { keys: 100_000, valueBytes: 100 };
const longShape = { keys: 200, valueBytes: 100_000 };

interface SharedLoad {
  readonly name: 'SET' | 'GET';
  readonly connections: number;
  readonly pipeline: number;
  /** The ratio to redis-server that the project aims at. If absent, there is no such comparison. */
  readonly aim?: number;
  /** The ratio to nodes without I/O processes, or of an earlier build, that the project aims at. */
  readonly ownAim?: number;
  readonly isLong?: true;
  /** Set if median latencies are compared, and not throughputs. */
  readonly isLatency?: true;
}

const loads: readonly SharedLoad[] = [
  { name: 'SET', connections: 192, pipeline: 1, aim: 1 },
  { name: 'SET', connections: 48, pipeline: 1, aim: 0.6 },
  { name: 'SET', connections: 48, pipeline: 16, aim: 0.75 },
  { name: 'SET', connections: 48, pipeline: 64, aim: 0.8 },
  { name: 'GET', connections: 192, pipeline: 1, aim: 1.6 },
  { name: 'GET', connections: 48, pipeline: 16, aim: 1.5 },
];

/** The loads for nodes with I/O processes. */
const ioLoads: readonly SharedLoad[] = [
  { name: 'SET', connections: 192, pipeline: 1, aim: 1.5 },
  { name: 'SET', connections: 48, pipeline: 1, aim: 0.8 },
];

/** These go to the leader before the shares are limited, since a limit would add its pauses. */
const latencyLoads: readonly SharedLoad[] = [
  { name: 'GET', connections: 1, pipeline: 1, ownAim: 1.3, isLatency: true },
  { name: 'SET', connections: 1, pipeline: 1, ownAim: 1.1, isLatency: true },
];

/** These go to the leader. */
const leaderLoads: readonly SharedLoad[] = [
  { name: 'GET', connections: 192, pipeline: 1, aim: 1.8 },
  { name: 'GET', connections: 1000, pipeline: 1, aim: 1.6 },
  { name: 'SET', connections: 192, pipeline: 1, aim: 1.3 },
  { name: 'SET', connections: 1000, pipeline: 1, aim: 1.3 },
  { name: 'GET', connections: 48, pipeline: 1, ownAim: 0.9, isLong: true },
];

export async function benchShares(options: SharesOptions): Promise<Report | null> {
  const quotas = await CpuQuotas.open();
  if (typeof quotas === 'string') {
    console.log(`skipped, as CPU time cannot be limited here: ${quotas}`);
    return null;
  }
  const report = newReport({ ...options, ...shape });
  const { cores, model, node } = report.machine;
  console.log(
    `${cores} cores, ${model}, Node ${node}, ${options.share} of a core for each process`,
  );
  const { ioProcesses } = options;
  if (ioProcesses > 0) await benchHandshakes(options, report);
  const own = [await startNodes('tgcache x3')];
  if (ioProcesses > 0) {
    own.unshift(await startNodes(`tgcache x3, io-processes ${ioProcesses}`, { ioProcesses }));
  }
  if (options.baseline !== null)
    own.push(await startNodes('earlier build', { dist: options.baseline }));
  const servers: Partial<Record<SharedLoad['name'], Peer>> = {};
  if (isInstalled('redis-server')) {
    servers.SET = await startRedis('redis-server, appendfsync always', appendfsyncAlways);
    servers.GET = await startRedis('redis-server, no persistence', noPersistence);
  } else console.log('redis-server is not installed: no comparison with it');
  const all = [...own, ...Object.values(servers)];
  try {
    for (const peer of all) await fillKeys(peer, shape);
    for (const peer of all) await warmUp(peer);
    const run = async (load: SharedLoad, at: '' | ', leader') => {
      const title = `${titleOf(load)}${at}`;
      if (!title.includes(options.only)) return;
      const clusters = at === '' ? own : await Promise.all(own.map(leaderOf));
      const server = load.aim === undefined ? undefined : servers[load.name];
      const peers = server === undefined ? clusters : [...clusters, server];
      if (load.isLong) for (const peer of peers) await fillKeys(peer, longShape);
      await measure(load, title, peers, options, report);
    };
    if (ioProcesses > 0) for (const load of latencyLoads) await run(load, ', leader');
    for (const pid of all.flatMap((peer) => peer.pids())) quotas.limit(pid, options.share);
    for (const load of ioProcesses > 0 ? ioLoads : loads) await run(load, '');
    if (ioProcesses > 0) for (const load of leaderLoads) await run(load, ', leader');
  } finally {
    await Promise.all(all.map((peer) => peer.stop()));
    await quotas.close();
  }
  return report;
}

/**
 * Runs until the process does only what it always does. At first V8 compiles in other threads, and
 * a node lengthens its journal: both would take much of a limited share.
 */
async function warmUp(peer: Peer): Promise<void> {
  const load = makeLoad('SET', shape);
  const times = { warmUpMs: 0, measureMs: 4000 };
  await closedLoop(peer, load, { connections: 48, pipeline: 64, ...times });
  await closedLoop(peer, load, { connections: 192, pipeline: 1, ...times });
  const reads = { connections: 192, pipeline: 1, ...times, measureMs: 1000 };
  await closedLoop(peer, makeLoad('GET', shape), reads);
}

/** Clients of every node write and read, without READONLY, so all reads are linearizable. */
async function startNodes(
  name: string,
  { ioProcesses = 0, ...build }: { ioProcesses?: number; dist?: string } = {},
): Promise<Cluster> {
  const set = ['follower-writes=forward'];
  if (ioProcesses > 0) set.push(`io-processes=${ioProcesses}`);
  const cluster = await startCluster({ name, set, ...build });
  return { ...cluster, ports: cluster.nodes.map(({ port }) => port) };
}

/** The cluster as loads see it that go to its leader. */
async function leaderOf(cluster: Cluster): Promise<Peer> {
  return { ...cluster, ports: [await cluster.leaderPort()] };
}

function titleOf({ name, connections, pipeline, isLong }: SharedLoad): string {
  const size = isLong ? ` of ${longShape.valueBytes} B` : '';
  return `${name}${size}, ${connections} connections, pipeline ${pipeline}`;
}

async function measure(
  { name, connections, pipeline, isLong, isLatency, aim, ownAim = 1 }: SharedLoad,
  title: string,
  peers: readonly Peer[],
  { rounds, seconds }: SharesOptions,
  report: Report,
): Promise<void> {
  const load = makeLoad(name, isLong ? longShape : shape);
  const times = { warmUpMs: 500, measureMs: seconds * 1000 };
  const results = await takeTurns(peers, rounds, (peer) =>
    // With a small share, a busy server may take seconds to accept the connections. The reply to
    // this command shows that it has, before the load begins.
    closedLoop({ ...peer, preamble: 'SELECT 0' }, load, { connections, pipeline, ...times }),
  );
  console.log(tableHead(title));
  for (const peer of peers) {
    const row = { scenario: title, peer: peer.name, result: medianResult(results.get(peer)!) };
    report.rows.push(row);
    console.log(tableRow(row));
  }
  const [first, ...others] = peers;
  const compared = (peer: Peer) =>
    results.get(peer)!.map((of: LoadResult) => (isLatency ? of.p50Ms : of.opsPerSecond));
  for (const peer of others) {
    const theirs = compared(peer);
    const value = median(compared(first!).map((mine, round) => mine / theirs[round]!));
    const isServer = peer.name.startsWith('redis');
    const wanted = { aim: (isServer ? aim : ownAim) ?? null, ...(isLatency && { isLatency }) };
    const ratio = { scenario: title, to: peer.name, value, ...wanted };
    report.ratios.push(ratio);
    console.log(ratioLine(ratio));
  }
}
