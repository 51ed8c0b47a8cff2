/**
 * `npm run bench -- postgresql`: how soon a commit is seen, and what the source costs readers, the
 * database and its writers. PostgreSQL has its default settings, and the cluster three nodes.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as rest } from 'node:timers/promises';
import { type NearCache, nearCache } from '../../../src/client/index.js';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { PostgresServer, poolAt } from '../../../test/harness/processes/shared/postgres.js';
import { median } from '../../lib/load/load-result.js';
import { startCluster } from '../../lib/peers/cluster.js';
import { until } from '../../lib/peers/peer.js';
import { pairedRatio, ratioText } from '../../lib/results/ratio.js';
import { type Accounts, firstKeys, machineMs, openAccounts, table, watched } from './accounts.js';

interface Options {
  readonly processes: number;
  readonly scale: number;
  readonly seconds: number;
}

const commits = 500;
const idleSeconds = 10;
const cachedRows = 20_000;
const change = `UPDATE ${table} SET abalance = abalance + 1`;

const print = (name: string, text: string) => console.log(name.padEnd(42) + text);
const whole = (number: number) => Math.round(number).toLocaleString('en');
const secondsSince = (ms: number) => `${((machineMs() - ms) / 1000).toFixed(1)} s`;
const proof = ({ cache }: Pick<Accounts, 'cache'>) => until('a proof', () => cache.caughtUp());

export async function benchDatabase({ processes, scale, seconds }: Options): Promise<void> {
  const [server, cluster] = [
    await PostgresServer.create([]),
    await startCluster({ name: 'tgcache' }),
  ];
  try {
    await server.run('pgbench', ...server.flags, '-iq', '-s', String(scale));
    const servers = [`redis://127.0.0.1:${await cluster.leaderPort()}`];
    const accounts = await openAccounts(server.port, servers);
    try {
      await accounts.source.install();
      await accounts.source.watch(table, watched);
      await proof(accounts);
      await measureHits(accounts);
      await measureFleet(accounts, processes, [String(server.port), ...servers]);
      await measureTriggers(accounts, server, seconds);
      await measureLargeUpdates(accounts, server);
    } finally {
      await accounts.close();
    }
  } finally {
    await Promise.all([cluster.stop(), server.remove()]);
  }
}

async function measureHits({ cache, client, read }: Accounts): Promise<void> {
  const keys = firstKeys(2000);
  const plain = nearCache<number>(client, { prefix: 'plain:', ttl: '1h' });
  const prng = new Prng();
  const rates: number[][] = [[], []];
  // The first round is for the compiler.
  for (let round = 0; round <= 15; round++) {
    for (const [at, each] of [cache, plain].entries()) {
      do await proof({ cache: each }).then(() => read(keys, each));
      while (keys.some((key) => each.peek(key) === undefined));
      await rest(50);
      const rate = await readsPerSecond(each, keys, prng);
      if (round > 0) rates[at]!.push(rate);
    }
  }
  await plain.close();
  const ratio = ratioText(pairedRatio(rates[0]!, rates[1]!));
  print('near hits a second', `${whole(median(rates[0]!))}; to those without a source: ${ratio}`);
}

/** Reads random keys for 200 ms, and only checks the clock between batches. */
async function readsPerSecond(
  cache: NearCache<number>,
  keys: readonly string[],
  prng: Prng,
): Promise<number> {
  const batch = Array.from({ length: 1000 }, () => keys[prng.next() % keys.length]!);
  const begunAtMs = performance.now();
  for (let reads = batch.length; ; reads += batch.length) {
    for (const key of batch) {
      if ((await cache.get(key)) === undefined) throw new Error(`the cache doesn't have ${key}`);
    }
    const tookMs = performance.now() - begunAtMs;
    if (tookMs >= 200) return (reads / tookMs) * 1000;
  }
}

async function answerOf(child: ChildProcess): Promise<(number | null)[]> {
  return (await once(child, 'message', { signal: AbortSignal.timeout(60_000) }))[0];
}

async function measureFleet({ pool }: Accounts, count: number, args: string[]): Promise<void> {
  const readers: ChildProcess[] = [];
  try {
    while (readers.length < count) {
      readers.push(fork(new URL('reader.js', import.meta.url), [String(commits), ...args]));
      await answerOf(readers.at(-1)!);
    }
    const text = 'SELECT sum(xact_commit + xact_rollback) FROM pg_stat_database';
    const transactions = async () => Number((await pool.query(text)).rows[0].sum);
    await rest(2000);
    const before = await transactions();
    await rest(idleSeconds * 1000);
    const rate = ((await transactions()) - before) / idleSeconds;
    print(`queries a second of ${count} idle processes`, `${rate.toFixed(1)} (aim 20)`);
    const sentAtMs: number[] = [];
    for (const key of firstKeys(commits)) {
      sentAtMs.push(machineMs());
      await pool.query(`${change} WHERE aid = $1`, [key]);
      await rest(Math.random() * 60);
    }
    await rest(2000);
    for (const reader of readers) reader.send('report');
    const reports = await Promise.all(readers.map(answerOf));
    const delays = sentAtMs
      .map(
        (ms, at) => Math.max(...reports.map((seen) => seen[at] ?? Number.POSITIVE_INFINITY)) - ms,
      )
      .sort((one, other) => one - other);
    const [median, p99, most] = [0.5, 0.99, 1].map((share) => whole(delays[share * commits - 1]!));
    const figures = `median ${median} ms, p99 ${p99} ms (aim 300), maximum ${most} ms`;
    print('from an UPDATE until all have seen it', figures);
  } finally {
    for (const reader of readers) reader.kill();
  }
}

/** The relay and the cluster run on the same cores, so their work is part of the cost. */
async function measureTriggers(accounts: Accounts, server: PostgresServer, seconds: number) {
  const { source } = accounts;
  const ways = [
    { name: 'no trigger', prepare: () => source.unwatch(table, watched) },
    { name: 'a key and a tag', prepare: () => source.watch(table, { ...watched, tags: ['all'] }) },
    { name: 'a key', prepare: () => source.watch(table, watched) },
  ].map((way) => ({ ...way, rates: [] as number[] }));
  const flags = [...server.flags, '-nN', '-M', 'prepared', '-c', '4', '-T', String(seconds)];
  await server.run('pgbench', ...flags);
  for (let round = 0; round < 4; round++) {
    for (const { prepare, rates } of ways) {
      await prepare();
      await proof(accounts);
      rates.push(Number(/^tps = ([\d.]+)/m.exec(await server.run('pgbench', ...flags))![1]));
    }
  }
  for (const [at, { name, rates }] of ways.entries()) {
    const ratio = at === 0 ? '' : `: ${ratioText(pairedRatio(rates, ways[0]!.rates))}`;
    print(`pgbench -N -c 4 with ${name}`, `${whole(median(rates))} a second${ratio}`);
  }
}

async function measureLargeUpdates(accounts: Accounts, server: PostgresServer): Promise<void> {
  await measureUpdate(accounts, 'UPDATE of all rows');
  const pool = poolAt(server.port);
  const old = await pool.connect();
  try {
    await old.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_xact_id()');
    await measureUpdate(accounts, 'the same with an old snapshot open');
  } finally {
    old.release(true);
    await pool.end();
  }
  await accounts.source.unwatch(table, watched);
  const startMs = machineMs();
  await accounts.pool.query(change);
  print('the same without a trigger', secondsSince(startMs));
}

async function measureUpdate({ pool, cache, read, load }: Accounts, name: string): Promise<void> {
  await read(firstKeys(cachedRows));
  const startMs = machineMs();
  const { rowCount } = await pool.query(change);
  const committedAtMs = machineMs();
  print(name, `${whole(rowCount!)} rows in ${secondsSince(startMs)}`);
  const balance = (await load(['1'])).get('1');
  await until('a near hit with the new row', async () => {
    await cache.caughtUp();
    await read(['1']);
    return cache.peek('1') === balance || null;
  });
  print('  new rows are near hits after', `${secondsSince(committedAtMs)} (aim 5)`);
  await until('an empty outbox', async () => {
    await rest(1000);
    return (await pool.query('SELECT FROM tgcache.outbox LIMIT 1')).rowCount === 0 || null;
  });
  print('  the outbox is empty after', secondsSince(committedAtMs));
  const times: number[] = [];
  while (times.length < 21) {
    const sentAtMs = machineMs();
    await pool.query('SELECT tgcache.read($1, NULL, NULL, 1, false)', [watched.prefix]);
    times.push(machineMs() - sentAtMs);
  }
  print('  a poll then takes', `${median(times).toFixed(1)} ms`);
}
