/**
 * `npm run bench -- long`: one command on very many keys, or on a value with very many members, on
 * a cluster of three nodes and on redis-server. The result is the longest wait of another client,
 * and whether the leader stays.
 */

import { LoadConnection } from '../../lib/load/load-connection.js';
import { median } from '../../lib/load/load-result.js';
import { encodeCommand, encodeWords } from '../../lib/load/loads.js';
import { infoField, startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import { appendfsyncAlways, isInstalled, startRedis } from '../../lib/peers/redis.js';

interface LongCommand {
  readonly name: string;
  /** Writes the data that the command needs. Each request has one reply. */
  readonly fill: readonly (() => Buffer)[];
  /** Sent together, and how many replies they have. */
  readonly request: Buffer;
  readonly replies: number;
}

const keysAtOnce = 10_000;
const pauseMs = 5;
/** The pause in ms in which background work of earlier commands ends. */
const settleMs = 1000;
/** For how many ms the other client goes on after the reply, as some work follows later. */
const afterMs = 500;
const members = 1_000_000;

const names = (count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => `key:${from + at}`);
const mset = (keys: readonly string[]) =>
  encodeWords(['MSET', ...keys.flatMap((key) => [key, 'value'])]);

/** The usual way to clear a cache by pattern. */
export const deletesAll = [
  "local keys = redis.call('KEYS', 'key:*')",
  'for at = 1, #keys, 5000 do',
  "  redis.call('DEL', unpack(keys, at, math.min(at + 4999, #keys)))",
  'end',
  'return #keys',
].join('\n');

/** Requests that write `count` keys or members, some at a time. */
function inPieces(count: number, piece: (from: number) => Buffer): (() => Buffer)[] {
  return Array.from({ length: count / keysAtOnce }, (_, at) => () => piece(at * keysAtOnce));
}

const keys = (count: number) => inPieces(count, (from) => mset(names(keysAtOnce, from)));

const sortedSet = (key: string) =>
  inPieces(members, (from) =>
    encodeWords([
      'ZADD',
      key,
      ...names(keysAtOnce, from).flatMap((name, at) => [
        String(((from + at) * 7919) % 1_000_003),
        name,
      ]),
    ]),
  );

const hash = inPieces(members, (from) =>
  encodeWords(['HSET', 'h', ...names(keysAtOnce, from).flatMap((name) => [name, 'value'])]),
);

/** Commands on a value with a million members. */
function collectionCommands(): LongCommand[] {
  const on = (fill: LongCommand['fill'], ...words: string[]): LongCommand => ({
    name: words.join(' '),
    fill,
    request: encodeWords(words),
    replies: 1,
  });
  return [
    on(hash, 'DEL', 'h'),
    on(hash, 'PEXPIRE', 'h', '1'),
    on(hash, 'COPY', 'h', 'copy'),
    on(hash, 'BGSAVE'),
    on(sortedSet('z'), 'DEL', 'z'),
    on(sortedSet('z'), 'ZREMRANGEBYRANK', 'z', '0', '9999'),
    on(sortedSet('z'), 'ZREMRANGEBYRANK', 'z', '0', '299999'),
    on(sortedSet('z'), 'ZRANGESTORE', 'copy', 'z', '0', '299999'),
    on([...sortedSet('z'), ...sortedSet('other')], 'ZUNIONSTORE', 'copy', '2', 'z', 'other'),
  ];
}

function longCommands(): LongCommand[] {
  const queued = names(100_000).map((key) => encodeCommand('SET', key, 'value'));
  const transaction = [encodeCommand('MULTI'), ...queued, encodeCommand('EXEC')];
  const script = encodeCommand('EVAL', deletesAll, '0');
  return [
    { name: 'script, DEL of 300,000 keys', fill: keys(300_000), request: script, replies: 1 },
    { name: 'MSET of 200,000 keys', fill: [], request: mset(names(200_000)), replies: 1 },
    {
      name: 'DEL of 200,000 keys',
      fill: keys(200_000),
      request: encodeWords(['DEL', ...names(200_000)]),
      replies: 1,
    },
    {
      name: 'EXEC of 100,000 commands',
      fill: [],
      request: Buffer.concat(transaction),
      replies: transaction.length,
    },
    {
      name: 'FLUSHDB of 1,000,000 keys',
      fill: keys(1_000_000),
      request: encodeCommand('FLUSHDB'),
      replies: 1,
    },
    ...collectionCommands(),
  ];
}

/** `only` chooses the commands whose names contain it. */
export async function benchLongCommands(rounds: number, only = ''): Promise<void> {
  const cluster = await startCluster({ name: 'tgcache, 3 nodes' });
  const redis = isInstalled('redis-server')
    ? await startRedis('redis-server, appendfsync always', appendfsyncAlways)
    : null;
  if (redis === null) console.log('redis-server is not installed: no comparison with it');
  const term = () => infoField(cluster.ports[0]!, 'raft', 'term');
  try {
    for (const command of longCommands().filter(({ name }) => name.includes(only))) {
      console.log(command.name);
      for (const peer of redis === null ? [cluster] : [cluster, redis]) {
        const before = await term();
        const waits: number[] = [];
        for (let round = 0; round < rounds; round++) waits.push(await longestWait(peer, command));
        const changed = (await term()) === before ? '' : '; THE LEADER CHANGED';
        console.log(
          `  ${peer.name}: another client waited ${median(waits).toFixed(0)} ms${changed}`,
        );
      }
    }
  } finally {
    await Promise.all([cluster.stop(), redis?.stop()]);
  }
}

/** Returns the longest time in ms that a client waits for a read while the command runs. */
async function longestWait(peer: Peer, { fill, request, replies }: LongCommand): Promise<number> {
  const connection = await LoadConnection.open(peer, 0);
  const other = await LoadConnection.open(peer, 0);
  // In another database, so that FLUSHDB has to choose.
  await connection.exchange(Buffer.concat([mset(['other']), encodeCommand('SELECT', '1')]), 2);
  for (const piece of fill) await connection.exchange(piece(), 1);
  await sleep(settleMs);
  let endMs = Number.POSITIVE_INFINITY;
  const done = connection.exchange(request, replies).finally(() => {
    endMs = performance.now() + afterMs;
  });
  let longestMs = 0;
  while (performance.now() < endMs) {
    const sentAt = performance.now();
    await other.exchange(encodeCommand('GET', 'other'), 1);
    longestMs = Math.max(longestMs, performance.now() - sentAt);
    await sleep(pauseMs);
  }
  await done;
  await connection.exchange(encodeCommand('FLUSHALL'), 1);
  connection.close();
  other.close();
  return longestMs;
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
