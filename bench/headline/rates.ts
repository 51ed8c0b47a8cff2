/** Measures GETs and SETs at two clusters, at two redis-servers and at etcd, in turns. */
import { closedLoop } from '../closed-loop.js';
import { etcdLoop, fillEtcd } from '../etcd-loop.js';
import { fillKeys } from '../fill.js';
import { medianResult } from '../load-result.js';
import { makeLoad } from '../loads.js';
import { startCluster } from '../peers/cluster.js';
import { startEtcd } from '../peers/etcd.js';
import type { Peer } from '../peers/process.js';
import { appendfsyncAlways, noPersistence, startRedis } from '../peers/redis.js';
import { tableHead, tableRow } from '../report.js';
import { takeTurns } from '../turns.js';
import type { RateRow, Server } from './results.js';

type Load = Omit<RateRow, 'results'> & { readonly command: (typeof commands)[number] };

const shape = { keys: 100_000, valueBytes: 100 };
const commands = ['GET', 'SET'] as const;
const loads: readonly Load[] = commands.flatMap((command) => [
  { command, connections: 1, pipeline: 1 },
  { command, connections: 8, pipeline: 1 },
  { command, connections: 50, pipeline: 1 },
  { command, connections: 50, pipeline: 16 },
]);

const starters: Readonly<Record<Server | 'leased', (name: string) => Promise<Peer>>> = {
  tgcache: (name) => startCluster({ name }),
  leased: async (name) => {
    const cluster = await startCluster({ name, set: ['read-consistency=lease-all'] });
    const follower = cluster.nodes.find(({ port }) => port !== cluster.ports[0])!;
    return { ...cluster, ports: [follower.port] };
  },
  redisSynced: (name) => startRedis(name, appendfsyncAlways),
  redisInMemory: (name) => startRedis(name, noPersistence),
  etcd: startEtcd,
};

const isEtcd = ({ name }: Peer) => name === 'etcd';

function run(peer: Peer, { command, connections, pipeline }: Load, seconds: number) {
  const options = { connections, pipeline, warmUpMs: 200, measureMs: seconds * 1000 };
  if (isEtcd(peer)) return etcdLoop(peer, command === 'GET' ? 'Range' : 'Put', shape, options);
  return closedLoop(peer, makeLoad(command, shape), options);
}

export async function measureRates(rounds: number, seconds: number): Promise<RateRow[]> {
  const peers: Peer[] = [];
  try {
    for (const [name, start] of Object.entries(starters)) peers.push(await start(name));
    for (const peer of peers) await (isEtcd(peer) ? fillEtcd : fillKeys)(peer, shape);
    const rows: RateRow[] = [];
    for (const load of loads) rows.push(...(await measure(peers, load, rounds, seconds)));
    return rows.sort((one, other) => one.command.localeCompare(other.command));
  } finally {
    await Promise.all(peers.map((peer) => peer.stop()));
  }
}

async function measure(
  peers: readonly Peer[],
  load: Load,
  rounds: number,
  seconds: number,
): Promise<RateRow[]> {
  const able = peers
    .filter((peer) => load.pipeline === 1 || !isEtcd(peer))
    .filter(({ name }) => load.command === 'GET' || name !== 'leased');
  // The nodes compile the code for a load while they run it.
  for (const peer of able)
    if (['tgcache', 'leased'].includes(peer.name)) await run(peer, load, 4 * seconds);
  const turns = await takeTurns(able, rounds, (peer) => run(peer, load, seconds));
  const medians = [...turns].map(([{ name }, results]) => [name, medianResult(results)] as const);
  const scenario = `${load.command}, ${load.connections} x ${load.pipeline}`;
  console.log(tableHead(scenario));
  for (const [peer, result] of medians) console.log(tableRow({ scenario, peer, result }));
  const { leased, ...results } = Object.fromEntries(medians);
  const row = { ...load, results };
  if (leased === undefined) return [row];
  return [
    row,
    { ...row, command: 'GET with `lease-all`', results: { ...results, tgcache: leased } },
  ];
}
