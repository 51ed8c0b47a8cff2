/**
 * `npm run bench -- import`: how many keys a second `tgcache-node import` copies to three nodes,
 * from an RDB file and from a running redis-server, and how many SCAN, DUMP and RESTORE copy
 * between two redis-servers.
 */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { program } from '../../test/harness/processes/shared/compiled.js';
import { median } from '../lib/load/load-result.js';
import { startCluster } from '../lib/peers/cluster.js';
import { noPersistence, startRedis } from '../lib/peers/redis.js';
import { newReport, ratioLine } from '../lib/results/report.js';

const scanCount = 1000;
const ratioAim = 0.5;
const run = promisify(execFile);

/**
 * Half of the keys are strings of 100 bytes. The others are hashes, sorted sets, sets and lists.
 */
async function fill(client: Redis, keys: number): Promise<void> {
  const value = 'x'.repeat(100);
  for (let from = 0; from < keys; from += scanCount) {
    const batch = client.pipeline();
    for (let key = from; key < Math.min(keys, from + scanCount); key++) {
      const name = `key:${key}`;
      const members = Array.from({ length: 5 }, (_, at) => `member:${key + at}`);
      if (key % 2 === 0) batch.set(name, value + key);
      else if (key % 8 === 1) batch.hset(name, ...members, 'name', 'x', 'y');
      else if (key % 8 === 3) batch.zadd(name, ...members.flatMap((each, at) => [at, each]));
      else if (key % 8 === 5) batch.sadd(name, ...members);
      else batch.rpush(name, ...members);
    }
    await batch.exec();
  }
}

/** Copies all keys as the usual tools do. */
async function copy(source: Redis, target: Redis): Promise<void> {
  let cursor = '0';
  do {
    const [next, names] = await source.scan(cursor, 'COUNT', scanCount);
    cursor = next;
    const reads = source.pipeline();
    for (const name of names) reads.dumpBuffer(name).pttl(name);
    const found = (await reads.exec())!.map(([, value]) => value);
    const writes = target.pipeline();
    names.forEach((name, at) => {
      const ttl = Math.max(0, found[2 * at + 1] as number);
      writes.restore(name, ttl, found[2 * at] as Buffer, 'REPLACE');
    });
    await writes.exec();
  } while (cursor !== '0');
}

/** Follows a server until the cluster has all of its keys, and stops as with Ctrl-C. */
async function importLive(words: readonly string[]): Promise<void> {
  const running = run(process.execPath, words);
  createInterface(running.child.stderr!).on('line', (line) => {
    if (line.startsWith('Complete:')) running.child.kill('SIGINT');
  });
  await running;
}

export async function benchImport(rounds: number, keys: number): Promise<void> {
  const { cores, model, node } = newReport({}).machine;
  console.log(`${cores} cores, ${model}, Node ${node}, ${keys} keys`);
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-import-'));
  const file = path.join(dir, 'dump.rdb');
  const peers = await Promise.all([
    // By default Redis waits five seconds for further replicas before it sends its keys.
    startRedis('source', [...noPersistence, '--dir', dir, '--repl-diskless-sync-delay', '0']),
    startRedis('target', noPersistence),
    startCluster({ name: 'tgcache' }),
  ]);
  const clients = peers.map(({ ports }) => new Redis(ports[0]!));
  const [source, target, cluster] = clients as [Redis, Redis, Redis];
  try {
    await fill(source, keys);
    await source.save();
    /** Returns the keys per second with which `work` fills an empty server. */
    const rateOf = async (server: Redis, work: () => Promise<unknown>) => {
      await server.flushall();
      const fromMs = performance.now();
      await work();
      const rate = (keys * 1000) / (performance.now() - fromMs);
      const size = await server.dbsize();
      if (size !== keys) throw new Error(`${size} of ${keys} keys were copied`);
      return rate;
    };
    const connect = ['--connect', `127.0.0.1:${peers[2].ports[0]}`];
    const command = (verb: string) => [program, 'import', verb, ...connect];
    const url = `redis://127.0.0.1:${peers[0].ports[0]}`;
    const rates: Record<'file' | 'server' | 'copy', number[]> = { file: [], server: [], copy: [] };
    for (let round = 0; round < rounds; round++) {
      const live = [...command('follow'), url, '--state', path.join(dir, `progress${round}`)];
      rates.file.push(
        await rateOf(cluster, () => run(process.execPath, [...command('file'), file])),
      );
      rates.server.push(await rateOf(cluster, () => importLive(live)));
      rates.copy.push(await rateOf(target, () => copy(source, target)));
    }
    const perSecond = (values: readonly number[]) => `${Math.round(median(values))} keys/s`;
    console.log(`  the file has ${(statSync(file).size / 1e6).toFixed(1)} MB`);
    console.log(`  SCAN, DUMP and RESTORE between two redis-servers\n    ${perSecond(rates.copy)}`);
    for (const from of ['file', 'server'] as const) {
      console.log(`  tgcache-node import from a ${from}\n    ${perSecond(rates[from])}`);
      const value = median(rates[from].map((rate, round) => rate / rates.copy[round]!));
      console.log(ratioLine({ scenario: 'import', to: 'that', value, aim: ratioAim }));
    }
  } finally {
    for (const client of clients) client.disconnect();
    await Promise.all(peers.map((peer) => peer.stop()));
    rmSync(dir, { recursive: true, force: true });
  }
}
