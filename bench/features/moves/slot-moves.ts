/**
 * `npm run bench -- moves`: all slots move between two shards and back while clients write them,
 * beside Valkey Cluster. It measures the time, the longest wait of a write, and the memory (Linux).
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { HASH_SLOTS } from '../../../src/statemachine/api/shards.js';
import { fillKeys, inBatches } from '../../lib/load/fill.js';
import { median } from '../../lib/load/load-result.js';
import { encodeCommand, keyName } from '../../lib/load/loads.js';
import type { Peer } from '../../lib/peers/peer.js';
import { isInstalled } from '../../lib/peers/redis.js';
import {
  command,
  type Deployment,
  move,
  startOwn,
  startValkey,
  stopAll,
  valkey,
} from '../../lib/peers/shards.js';
import { benchFullShards, fullShardsRow } from './full-shards.js';

type Words = readonly [string, ...string[]];

interface Row {
  readonly name: string;
  /** Total length of the keys and values, in MB. */
  readonly megabytes: number;
  fill(shard: Peer): Promise<void>;
  write(number: number): Words;
}

function strings(keys: number): Row {
  return {
    name: `${keys} strings`,
    megabytes: (keys * 116) / 1e6,
    fill: (shard) => fillKeys(shard, { keys, valueBytes: 100 }),
    write: (number) => ['SET', keyName(number % keys), 'y'.repeat(100)],
  };
}

/** The keys of a job queue: a hash for each job, and one large value of four types. */
function queueWrite(number: number): Words {
  const id = String(Math.floor(number / 5));
  const all: Words[] = [
    ['HSET', `{queue}:${id}`, 'data', id.padEnd(1000, '.')],
    ['LPUSH', '{queue}:wait', id.padEnd(200, '.')],
    ['ZADD', '{queue}:delayed', String(Math.random()), id.padEnd(30, '.')],
    ['XADD', '{queue}:events', '*', 'event', id.padEnd(250, '.')],
    ['HSET', '{queue}:results', id, id.padEnd(500, '.')],
  ];
  return all[number % all.length]!;
}

const rows: readonly Row[] = [
  strings(100_000),
  strings(1_000_000),
  {
    name: 'one slot with a queue',
    megabytes: 200,
    fill: (shard) => inBatches(shard, 500_000, (number) => encodeCommand(...queueWrite(number))),
    write: (number) =>
      number % 10 === 1 ? ['RPOP', '{queue}:wait'] : queueWrite(number % 500_000),
  },
];

/** Every 10 ms some writes begin, which follow MOVED. The result ends that, with the longest. */
async function startWrites(shards: readonly Peer[], row: Row): Promise<() => Promise<number>> {
  const clients = shards.map(({ ports }) => new Redis(ports[0]!, '127.0.0.1'));
  await Promise.all(clients.map((client) => client.ping()));
  const send = (words: Words, nth: number): Promise<unknown> =>
    clients[nth]!.call(...words).catch((error: Error) => {
      if (!error.message.startsWith('MOVED ')) throw error;
      return send(words, 1 - nth);
    });
  const waits: Promise<number>[] = [];
  const timer = setInterval(() => {
    const begunMs = performance.now();
    const writes = Array.from({ length: 5 }, () =>
      send(row.write(Math.floor(Math.random() * 1e9)), 0),
    );
    waits.push(Promise.all(writes).then(() => performance.now() - begunMs));
  }, 10);
  return async () => {
    clearInterval(timer);
    const longestMs = Math.max(...(await Promise.all(waits)));
    for (const client of clients) client.disconnect();
    return longestMs;
  };
}

/** Returns the highest value of a field in the status of these processes, in MB. */
function megabytesOf(pids: readonly number[], field: 'VmRSS' | 'VmHWM'): number {
  const of = (pid: number) =>
    new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1];
  return Math.max(...pids.map((pid) => Number(of(pid)))) / 1024;
}

async function measure([from, to]: readonly Peer[], row: Row) {
  const pids = [...from!.pids(), ...to!.pids()];
  const keys = await command(from!, 'DBSIZE');
  const holdingMb = megabytesOf(from!.pids(), 'VmRSS');
  for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  const endWrites = await startWrites([from!, to!], row);
  const begunMs = performance.now();
  await move(from!, to!, [0, HASH_SLOTS - 1]);
  const seconds = (performance.now() - begunMs) / 1000;
  const waitMs = await endWrites();
  if ((await command(to!, 'DBSIZE')) !== keys) throw new Error('keys are missing after the move');
  return { seconds, waitMs, moreMb: megabytesOf(pids, 'VmHWM') - holdingMb };
}

export async function benchMoves(rounds: number, only: string): Promise<void> {
  if (!isInstalled(valkey)) console.log(`no comparison, as there is no ${valkey}`);
  console.log('Memory is the highest peak of a process, above a node that holds the keys at rest.');
  for (const row of rows.filter(({ name }) => name.includes(only))) {
    const all: Deployment[] = [await startOwn(2)];
    try {
      if (isInstalled(valkey)) all.push(await startValkey(2));
      for (const { shards } of all) await row.fill(shards[0]!);
      const results = all.map(() => [] as Awaited<ReturnType<typeof measure>>[]);
      for (let round = 0; round < rounds; round++) {
        for (const [nth, { shards }] of all.entries()) {
          // Snapshots and the return of memory come to their end.
          await pause(3000);
          results[nth]!.push(await measure(round % 2 === 0 ? shards : [...shards].reverse(), row));
        }
      }
      for (const [nth, runs] of results.entries()) {
        const seconds = median(runs.map((run) => run.seconds));
        const each = (field: 'waitMs' | 'moreMb') =>
          runs.map((run) => Math.round(run[field])).join(', ');
        console.log(
          `${row.name}, ${all[nth]!.name}: ${seconds.toFixed(2)} s, ` +
            `${(row.megabytes / seconds).toFixed(1)} MB/s; ` +
            `longest write ${each('waitMs')} ms; memory ${each('moreMb')} MB`,
        );
      }
    } finally {
      await stopAll(all);
    }
  }
  if (fullShardsRow.includes(only)) await benchFullShards();
}
