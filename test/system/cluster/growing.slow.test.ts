/**
 * A cluster of the last release with a million keys is upgraded, grows to three shards and shrinks
 * to two, while stock clients work. Then it does so again while leaders are killed.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { slotOf } from '../../../src/statemachine/api/shards.js';
import { type ClientKind, Fleet } from '../../harness/clients/fleet.js';
import { goKinds } from '../../harness/clients/go-kinds.js';
import { ioredisCluster } from '../../harness/clients/ioredis-kinds.js';
import { nodeRedisCluster } from '../../harness/clients/node-redis-kinds.js';
import { install } from '../../harness/clients/queues/install.js';
import { libraries } from '../../harness/clients/queues/libraries.js';
import { newRedisPyCluster } from '../../harness/clients/redis-py-kinds.js';
import { springBoot, textsAt } from '../../harness/clients/web-programs.js';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { program, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { VersionedCluster } from './upgrade/versions.js';

const [keys, atOnce] = [1_000_000, 5000];
const writes = [
  'SET # PXAT 4000000000000',
  'HSET f #',
  'RPUSH a #',
  'SADD a #',
  'ZADD # a',
  'XADD 1-# f v',
  'JSON.SET $ [#]',
  'BF.ADD #',
  'HSETEX EX 90000 FIELDS 1 f #',
  'PFADD #',
];

async function fill(cluster: TestCluster): Promise<void> {
  const pipe = await RespPipe.open(cluster.port(await cluster.leader()), 2);
  for (let from = 0; from < keys; from += atOnce) {
    const commands = Array.from({ length: atOnce }, (_, at) => {
      const [name, ...words] = writes[at % writes.length]!.replace('#', `${from + at}`).split(' ');
      return [name!, `old:${from + at}`, ...words];
    });
    expect((await pipe.ask(commands)).filter(({ raw }) => raw[0] === '-')).toEqual([]);
  }
  pipe.close();
}

/** Returns a digest of the values of all those keys, wherever they are. */
async function digestOfKeys(cluster: TestCluster): Promise<string> {
  const map = (await cluster.command('n1', 'CLUSTER', 'SLOTS')) as [number, number, unknown[]][];
  const ports = [...new Set(map.map((range) => Number(range[2][1])))];
  const pipes = await Promise.all(ports.map((port) => RespPipe.open(port, 2)));
  const digest = createHash('sha1');
  for (let from = 0; from < keys; from += atOnce) {
    const commands = pipes.map((): string[][] => []);
    const places = Array.from({ length: atOnce }, (_, at) => {
      const key = `old:${from + at}`;
      const slot = slotOf(Buffer.from(key), 0, key.length);
      const nth = ports.indexOf(Number(map.find(([, last]) => slot <= last)![2][1]));
      return [nth, commands[nth]!.push(['DUMP', key]) - 1] as const;
    });
    const replies = await Promise.all(pipes.map((pipe, nth) => pipe.ask(commands[nth]!)));
    const values = places.map(([nth, at]) => replies[nth]![at]!.raw);
    expect(values.filter((raw) => !/^\$\d/.test(raw))).toEqual([]);
    digest.update(values.join());
  }
  for (const pipe of pipes) pipe.close();
  return digest.digest('hex');
}

/** A write adds a job to one of three queues, and a read waits until a worker has run it. */
function bullMq(errors: string[]): ClientKind {
  const load = createRequire(`${install(libraries.find(({ name }) => name === 'bullmq')!)}/`);
  const [{ Queue, Worker }, { Cluster }] = [load('bullmq'), load('ioredis')];
  const connect: ClientKind['connect'] = ({ addresses }) => {
    const connection = new Cluster(addresses);
    const done = new Map<string, string>();
    const run = async (job: { name: string; data: string }) => void done.set(job.name, job.data);
    // Their slots are in different thirds.
    const names = ['{a}', '{b}', '{c}'];
    const queues = names.map((name) => new Queue(name, { connection }));
    const options = { connection, lockDuration: 10_000, stalledInterval: 5000 };
    const workers = names.map((name) => new Worker(name, run, options));
    for (const each of [...queues, ...workers])
      each.on('error', (error: Error) => errors.push(`BullMQ: ${error.message}`));
    return {
      set: (key, value) => queues[done.size % names.length].add(key, value),
      get: (key) => waitFor(`the job ${key}`, () => done.get(key) ?? null, 50_000),
      async close() {
        await Promise.all(workers.map((worker) => worker.close(true)));
        connection.disconnect();
      },
    };
  };
  return { name: 'BullMQ', connect, mayFail: ioredisCluster.mayFail };
}

const addressesOf = ({ addresses }: TestCluster) =>
  addresses.map(({ host, port }) => `${host}:${port}`).join();

async function killLeaders(clusters: readonly TestCluster[]): Promise<void> {
  for (const cluster of clusters) {
    await sleep(2000);
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.leader();
    cluster.restart(leader);
  }
}

it('stock clients see no error while shards come and go, and lose no write', async () => {
  const old = await VersionedCluster.start('last');
  const [a, b, c] = [old.nodes, await TestCluster.start(), await TestCluster.start()];
  for (const cluster of [a, b, c]) onTestFinished(() => cluster.destroy());
  const shard = (...words: string[]) =>
    promisify(execFile)(process.execPath, [
      program,
      'shard',
      ...words,
      '--connect',
      addressesOf(a),
    ]);
  await fill(a);
  const before = await digestOfKeys(a);
  const deployment = { cluster: a, scheme: 'redis', addresses: a.addresses, env: {} } as const;
  const java = await springBoot(deployment);
  onTestFinished(() => java.stop());
  const workerErrors: string[] = [];
  const lettuce = { ...textsAt(java, 'template', /lettuce|Connection/), name: 'Lettuce' };
  const kinds = [
    ioredisCluster,
    nodeRedisCluster,
    newRedisPyCluster,
    goKinds(deployment)[1]!,
    lettuce,
    bullMq(workerErrors),
  ];
  // Twelve nodes share the machine with the clients.
  const fleet = await Fleet.start(a, kinds, 30);
  onTestFinished(() => fleet.close());

  await fleet.through(async (progress) => {
    for (const id of a.ids) await old.replace(id, 'this');
    await progress('upgrade');
    // Some clients report the end of a connection when their node restarts.
    const errorsBefore = [...fleet.errors, ...workerErrors];
    await shard('enable', 'a');
    await shard('add', `b=${addressesOf(b)}`, '--allow-unnamed');
    await shard('add', `c=${addressesOf(c)}`, '--allow-unnamed');
    await shard('rebalance');
    await progress('three shards');
    await shard('remove', 'c');
    await progress('two shards');
    expect.soft([...fleet.errors, ...workerErrors]).toEqual(errorsBefore);

    const d = await TestCluster.start();
    onTestFinished(() => d.destroy());
    await shard('add', `d=${addressesOf(d)}`, '--allow-unnamed');
    await Promise.all([shard('rebalance'), killLeaders([a, d])]);
    await Promise.all([a, d].map((cluster) => cluster.ready(120_000)));
    await Promise.all([shard('remove', 'b'), killLeaders([b, d])]);
    await progress('the same with killed leaders');
  });
  expect(await digestOfKeys(a)).toBe(before);
  for (const kind of kinds) await fleet.judge(kind);
}, 1_800_000);
