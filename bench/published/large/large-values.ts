/**
 * `npm run bench -- large`: 48 connections keep overwriting 200 MB of keys, on three nodes or on
 * Redis with two replicas. All servers sync to disk. Each round starts its own servers, so that one
 * system's snapshots and rewrites can't slow down another.
 */
import { randomBytes } from 'node:crypto';
import { inBatches } from '../../lib/load/fill.js';
import { LoadConnection } from '../../lib/load/load-connection.js';
import { cpuSeconds, writtenBytes } from '../../lib/load/load-result.js';
import { keyName } from '../../lib/load/loads.js';
import { startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import { appendfsyncAlways, startReplicated, versionOf } from '../../lib/peers/redis.js';
import { printComparison } from '../../lib/results/comparison.js';
import { takeTurns } from '../../lib/results/turns.js';

export interface LargeValuesOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly redis: boolean;
  readonly files?: true;
  readonly baseline?: string;
}

interface Round {
  readonly megabytesPerSecond: number;
  readonly cpuMsPerMegabyte: number;
  readonly diskBytesPerByte: number;
  readonly slowestMs: number;
}

const connectionCount = 48;
const dataBytes = 200e6;
const serverCount = 3;

export async function benchLargeValues(bytes: number, options: LargeValuesOptions): Promise<void> {
  const { baseline, files, redis } = options;
  const cluster = (name: string, more = {}) => ({
    name,
    start: (): Promise<Peer> => startCluster({ name, ...more }),
  });
  const systems = [cluster('tgcache')];
  if (baseline) systems.push(cluster('baseline', { dist: baseline }));
  if (files) systems.push(cluster('storage files', { set: ['storage=files'] }));
  if (redis) {
    const name = versionOf('redis-server');
    systems.push({ name, start: () => startReplicated(name, appendfsyncAlways) });
  }
  const turns = await takeTurns(systems, options.rounds, async ({ start }) => {
    const peer = await start();
    return measure(peer, new Writes(bytes), options).finally(() => peer.stop());
  });
  printComparison(`Values of ${bytes.toLocaleString('en')} bytes`, turns, {
    'MB per second': (round) => round.megabytesPerSecond,
    "All servers' CPU time per MB (ms)": (round) => round.cpuMsPerMegabyte,
    'Bytes that one server writes to disk per byte': (round) => round.diskBytesPerByte,
  });
  for (const [{ name }, rounds] of turns) {
    const times = rounds.map(({ slowestMs }) => Math.round(slowestMs)).join(', ');
    console.log(`  The slowest write in each round, with its warm-up (ms), ${name}: ${times}`);
  }
}

/** SETs of one random value, which is sent without being copied. */
class Writes {
  readonly keys: number;
  private readonly value: Buffer;

  constructor(readonly bytes: number) {
    this.keys = Math.ceil(dataBytes / bytes);
    this.value = Buffer.concat([randomBytes(bytes), Buffer.from('\r\n')]);
  }

  private head(key: number): Buffer {
    const name = keyName(key);
    return Buffer.from(`*3\r\n$3\r\nSET\r\n$${name.length}\r\n${name}\r\n$${this.bytes}\r\n`);
  }

  fill(peer: Peer): Promise<void> {
    const batch = Math.ceil(1e6 / this.bytes);
    return inBatches(peer, this.keys, (key) => Buffer.concat([this.head(key), this.value]), batch);
  }

  overwrite(connection: LoadConnection): Promise<void> {
    const head = this.head(Math.floor(Math.random() * this.keys));
    // A second system call would cost more than copying a small value.
    if (this.bytes < 64 * 1024) return connection.exchange(Buffer.concat([head, this.value]), 1);
    connection.send(head);
    return connection.exchange(this.value, 1);
  }
}

async function measure(peer: Peer, writes: Writes, options: LargeValuesOptions): Promise<Round> {
  await writes.fill(peer);
  const connections = await Promise.all(
    Array.from({ length: connectionCount }, (_, number) => LoadConnection.open(peer, number)),
  );
  try {
    const warmUp = await run(connections, writes, options.warmUp);
    const pids = peer.pids();
    const [cpuBefore, diskBefore] = [cpuSeconds(pids, true), writtenBytes(pids)];
    const { count, seconds, slowestMs } = await run(connections, writes, options.seconds);
    const bytes = count * writes.bytes;
    return {
      megabytesPerSecond: bytes / 1e6 / seconds,
      cpuMsPerMegabyte: (1e9 * (cpuSeconds(pids, true) - cpuBefore)) / bytes,
      diskBytesPerByte: (writtenBytes(pids) - diskBefore) / serverCount / bytes,
      slowestMs: Math.max(slowestMs, warmUp.slowestMs),
    };
  } finally {
    for (const connection of connections) connection.close();
  }
}

async function run(connections: readonly LoadConnection[], writes: Writes, seconds: number) {
  const startMs = performance.now();
  let [count, slowestMs] = [0, 0];
  const loop = async (connection: LoadConnection) => {
    for (let sentMs = startMs; sentMs < startMs + 1000 * seconds; count++) {
      await writes.overwrite(connection);
      slowestMs = Math.max(slowestMs, performance.now() - sentMs);
      sentMs = performance.now();
    }
  };
  await Promise.all(connections.map(loop));
  return { count, slowestMs, seconds: (performance.now() - startMs) / 1000 };
}
