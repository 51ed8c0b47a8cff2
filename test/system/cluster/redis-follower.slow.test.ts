/**
 * A redis-server follows a cluster through `tgcache-node export serve`, while all kinds of
 * writes arrive in all databases and leaders are killed. It ends up with the same keys.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CommandGenerator } from '../../harness/conformance/command-generator.js';
import { type Command, RespPipe } from '../../harness/conformance/resp-pipe.js';
import { expectSameKeys } from '../../harness/conformance/same-keys.js';
import { freePorts, program, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { RedisProcess } from '../../harness/processes/redis-process.js';
import { needs } from '../../harness/processes/tools.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';

/** Commands of each writer, and the number of leaders that are killed meanwhile. */
const commands = byTier({ usual: 300, full: 40_000 });
const kills = byTier({ usual: 1, full: 10 });
const writers = byTier({ usual: 2, full: 4 });
const databases = 16;

let cluster: TestCluster;
let exporter: ChildProcess;
let port: number;
let said = '';
let redis: RedisProcess;

beforeAll(async () => {
  needs('redis-server');
  cluster = await TestCluster.start({ set: ['durability=os'] });
  [port] = (await freePorts(1)) as [number];
  const connect = cluster.ids.map((id) => `127.0.0.1:${cluster.port(id)}`).join(',');
  const flags = ['export', 'serve', `127.0.0.1:${port}`, '--connect', connect];
  exporter = spawn(process.execPath, [program, ...flags], { stdio: ['ignore', 'ignore', 'pipe'] });
  exporter.stderr!.on('data', (text) => {
    said += text;
  });
  // It stores the keys that it receives in a file.
  redis = await RedisProcess.start(['--dir', cluster.dir]);
  await waitFor('the port', () => (said.includes('REPLICAOF 127.0.0.1') ? true : null));
});
afterAll(async () => {
  exporter?.kill('SIGKILL');
  await redis?.stop();
  await cluster?.destroy();
});

/** Sends random commands to all databases, and sets keys that expire soon. */
async function write(writer: number): Promise<void> {
  const pick = random(writer + 1);
  const generator = new CommandGenerator(pick);
  let pipe: RespPipe | null = null;
  for (let sent = 0; sent < commands; ) {
    const some: Command[] = [];
    while (some.length < 50) {
      // After SWAPDB the follower needs all keys again, so it is rare here.
      const random = generator.next().filter(([name]) => !/^swapdb$/i.test(name!));
      const session = `session:${writer}:${pick(500)}`;
      some.push(['SELECT', String(pick(databases))], ...random);
      some.push(['SET', session, String(sent), 'PX', String(1 + pick(2000))]);
    }
    if (pick(40) === 0) some.push([['FLUSHDB'], ['FLUSHALL'], ['SWAPDB', '1', '2']][pick(3)]!);
    sent += some.length;
    const node = cluster.ids[pick(cluster.ids.length)]!;
    try {
      pipe ??= await RespPipe.open(cluster.port(node), 2);
      await pipe.ask(some);
    } catch {
      // The node was killed.
      pipe = null;
    }
  }
  pipe?.close();
}

it('a redis-server has the same keys after all kinds of writes and lost leaders', async () => {
  await write(writers);
  const follower = new Redis(redis.port);
  await follower.replicaof('127.0.0.1', port);
  const writing = Promise.all(Array.from({ length: writers }, (_, at) => write(at)));
  for (let killed = 0; killed < kills; killed++) {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    cluster.restart(leader);
    await cluster.ready();
  }
  await writing;
  const listener = await RespPipe.open(port, 2);
  expect((await listener.ask([['WAIT', '1', '0']]))[0]!.raw).toBe(':1\r\n');
  const own = await RespPipe.open(cluster.port(await cluster.leader()), 2);
  const theirs = await RespPipe.open(redis.port, 2);
  // Some keys may expire while they are compared.
  await waitFor('the same keys', async () => {
    await expectSameKeys(own, theirs);
    return true;
  });
  // Which databases have keys depends on the order of the last flushes and on expiry.
  expect(await follower.info('keyspace')).toMatch(/^db\d+:keys=[1-9]/m);
  expect(await follower.replicaof('NO', 'ONE')).toBe('OK');
  expect(await follower.set('written', 'here')).toBe('OK');
  for (const each of [listener, own, theirs]) each.close();
  follower.disconnect();
}, 600_000);
