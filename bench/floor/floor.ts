/**
 * `npm run bench -- floor`: SETs at three nodes, beside three processes that do only what such a
 * write needs (floor-node.ts), and beside one redis-server that syncs each write.
 */

import { fileURLToPath } from 'node:url';
import { freePort } from '../../test/harness/processes/shared/free-port.js';
import { Runner } from '../../test/harness/processes/shared/runner.js';
import { closedLoop } from '../lib/load/closed-loop.js';
import { fillKeys } from '../lib/load/fill.js';
import { LoadConnection } from '../lib/load/load-connection.js';
import { type LoadResult, median } from '../lib/load/load-result.js';
import { type LoadShape, makeLoad } from '../lib/load/loads.js';
import { type ClusterOptions, startCluster } from '../lib/peers/cluster.js';
import { type Peer, until } from '../lib/peers/peer.js';
import { appendfsyncAlways, preferRedis8, startRedis, versionOf } from '../lib/peers/redis.js';
import { takeTurns } from '../lib/results/turns.js';

export interface FloorOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly only: string;
  /** Also measures the steps between the floor and a node. */
  readonly steps?: true;
  /** The `dist` directory of another build. */
  readonly baseline?: string;
}

type Row = readonly [title: string, connections: number, pipeline: number, shape: LoadShape];

const short = { keys: 100_000, valueBytes: 100 };
const rows: readonly Row[] = [
  ['one connection', 1, 1, short],
  ['eight connections', 8, 1, short],
  ['48 connections', 48, 1, short],
  ['192 connections', 192, 1, short],
  ['48, 16 pipelined', 48, 16, short],
  ['48, 10 KB', 48, 1, { keys: 10_000, valueBytes: 10_000 }],
];

const program = fileURLToPath(new URL('./floor-node.js', import.meta.url));

/** In all peers of this benchmark, the first process is the leader. */
export async function startFloor(name: string, parts: string): Promise<Peer> {
  const runners: Runner[] = [];
  const start = async (...followers: number[]) => {
    const port = await freePort();
    const args = [program, parts, ...[port, ...followers].map(String)];
    runners.unshift(new Runner(() => [process.execPath, ...args]));
    runners[0]!.start();
    (await until(name, () => LoadConnection.open({ ports: [port] }, 0))).close();
    return port;
  };
  return {
    name,
    ports: [await start(await start(), await start())],
    pids: () => runners.map(({ pid }) => pid),
    stop: async () => void (await Promise.all(runners.map((runner) => runner.remove()))),
  };
}

async function startNodes(options: ClusterOptions): Promise<Peer> {
  const cluster = await startCluster(options);
  const leader = cluster.nodes.find(({ port }) => port === cluster.ports[0])!.runner.pid;
  return { ...cluster, pids: () => [leader, ...cluster.pids().filter((pid) => pid !== leader)] };
}

async function* startPeers({ steps, baseline }: FloorOptions): AsyncGenerator<Peer> {
  yield startFloor('floor', '');
  if (steps) {
    yield startFloor('+ parser, state machine', 'commands');
    yield startFloor('+ journal', 'commands,files');
    yield startFloor('+ LevelDB', 'commands,leveldb');
    const set = ['snapshot-threshold-bytes=1024gb'];
    yield startNodes({ name: '+ Raft, transport, server', set });
  }
  yield startNodes({ name: steps ? '+ snapshots: tgcache' : 'tgcache' });
  if (baseline !== undefined) yield startNodes({ name: 'baseline', dist: baseline });
  yield startRedis(versionOf('redis-server'), appendfsyncAlways);
}

export async function benchFloor(options: FloorOptions): Promise<void> {
  const chosen = rows.filter(([title]) => title.includes(options.only));
  if (chosen.length === 0)
    throw new Error(`the rows are: ${rows.map(([name]) => name).join('; ')}`);
  preferRedis8();
  console.log('Times are µs of CPU for a SET. Ratios to the floor are medians of those of rounds.');
  const peers: Peer[] = [];
  try {
    for await (const peer of startPeers(options)) peers.push(peer);
    let filled: LoadShape | null = null;
    for (const [title, connections, pipeline, shape] of chosen) {
      const run = (peer: Peer, seconds: number) => {
        const times = { warmUpMs: 200, measureMs: 1000 * seconds };
        return closedLoop(peer, makeLoad('SET', shape), { connections, pipeline, ...times });
      };
      for (const peer of peers) {
        if (shape !== filled) await fillKeys(peer, shape);
        // V8 compiles the code for an entry after some thousands of them.
        await run(peer, (filled === null ? 8 : 2) * options.seconds);
      }
      filled = shape;
      print(title, await takeTurns(peers, options.rounds, (peer) => run(peer, options.seconds)));
    }
  } finally {
    await Promise.all(peers.map((peer) => peer.stop()));
  }
}

type Figure = (result: LoadResult) => number;

function print(title: string, results: ReadonlyMap<Peer, readonly LoadResult[]>): void {
  const line = (name: string, cells: readonly string[]) =>
    console.log(`${name.padEnd(28)}${cells.map((cell) => cell.padStart(10)).join('')}`);
  line(title, ['SETs/s', 'of floor', 'leader', 'of floor', 'follower', 'follower', 'all', 'load']);
  const [floor] = results.values();
  const rate: Figure = (result) => result.opsPerSecond;
  const cpuOf = (nth: number): Figure => {
    return (result) => result.cpuSecondsByProcess[nth] ?? 0;
  };
  for (const [{ name }, turns] of results) {
    const plain = (figure: Figure, digits = 1) => median(turns.map(figure)).toFixed(digits);
    const ratio = (figure: Figure) =>
      median(turns.map((turn, round) => figure(turn) / figure(floor![round]!))).toFixed(2);
    line(`  ${name}`, [
      plain(rate, 0),
      ratio(rate),
      plain(cpuOf(0)),
      ratio(cpuOf(0)),
      plain(cpuOf(1)),
      plain(cpuOf(2)),
      plain((result) => result.cpuSecondsPerMillion),
      plain((result) => result.loadCpuSecondsPerMillion),
    ]);
  }
}
