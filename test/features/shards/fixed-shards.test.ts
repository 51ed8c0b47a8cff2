/** Each feature works with shards as the manual says, or is refused with its reason. */
import { beforeAll, expect, it } from 'vitest';
import { type Cluster, pass, until } from '../../harness/scenario/index.js';
import { agreed, startShards } from '../../harness/scenario/shards.js';
import { ask, logIn } from '../../harness/scenario/users.js';

let [a, b] = [] as unknown as [Cluster, Cluster];

// The keys b and c have slots of the first shard, and the key a one of the second.
beforeAll(async () => {
  [a, b] = await startShards(2, { isSpread: true });
});

const moved = '-MOVED 15495 127.0.0.1:7101';
const crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot";

it.each([
  ['SET b 1', '+OK'],
  ['GET a', moved],
  ['BLPOP a 0', moved],
  ['WATCH a', moved],
  ['MEMORY USAGE a', moved],
  ['OBJECT ENCODING a', moved],
  ['XREAD BLOCK 0 STREAMS a $', moved],
  ['SPUBLISH a hello', moved],
  ['SSUBSCRIBE a', moved],
  ['EVAL return 1 a', moved],
  ['MSET {b}1 x {b}2 y', '+OK'],
  ['MGET b c', crossSlot],
  ['SORT {b}l STORE c', crossSlot],
  ['ZUNIONSTORE c 1 b', crossSlot],
  ['SORT {b}l BY {b}* GET #', '[]'],
  ['SORT {b}l GET w*', '-ERR GET option of SORT denied'],
  ["EVAL return(redis.call('GET','a')) 1 b", 'Script attempted to access a non local key'],
  ["EVAL_RO return(redis.call('GET','a')) 0", 'Script attempted to access a non local key'],
  ['SWAPDB 0 1', '-ERR SWAPDB is not allowed'],
  ['SENTINEL MASTERS', 'use a cluster client'],
  ['CONFIG SET cluster-masters ALL', "do not work with 'cluster-masters all'"],
  ['CONFIG SET cluster-enabled no', "do not work with 'cluster-enabled no'"],
  ['TGCACHE LINK ADD x 127.0.0.1:7101 PREFIX p', 'cannot have links'],
  ['TGCACHE EDITS $', 'cannot replicate a shard'],
  ['TGCACHE SHARD ENABLE x', 'a shard already'],
  ['TGCACHE SHARD DISABLE', 'there are other shards'],
  ['TGCACHE SHARD LEAVE', 'still owns 8192 slots'],
  ['TGCACHE SHARD-PEER RULE settle {}', '-NOPERM only the nodes of other shards'],
  ['TGCACHE SHARD-RULE leave null', 'unknown subcommand'],
  ['CLUSTER INFO', 'cluster_known_nodes:6\r\ncluster_size:2'],
])('%s gets %s at a follower', async (line, reply) => {
  expect((await ask(await a.followers[0]!.pipe(), line))[0]).toContain(reply);
});

it('runs a transaction only if all its keys have one slot here', async () => {
  const pipe = await a.leader.pipe();
  expect((await ask(pipe, 'MULTI', 'SET c 1', 'SET b 1', 'EXEC')).at(-1)).toBe(crossSlot);
  const aborted = expect.stringContaining('-EXECABORT');
  expect(await ask(pipe, 'MULTI', 'SET c 1', 'GET a', 'EXEC')).toEqual([
    '+OK',
    '+QUEUED',
    moved,
    aborted,
  ]);
  expect((await ask(pipe, 'MULTI', 'EXISTS c', 'SET {c}1 1', 'EXEC')).at(-1)).toBe('[:0 +OK]');
});

it('answers HTTP for a key of another shard with 421 and its owner', async () => {
  for (const method of ['GET', 'PUT', 'DELETE']) {
    const { status, body } = await a.leader.http(method, '/v1/keys/a');
    expect([method, status, String(body)]).toEqual([
      method,
      421,
      expect.stringContaining(moved.slice(1)),
    ]);
  }
});

it('lets a job of the console change keys of several slots', async () => {
  const { leader } = a;
  for (const key of ['old:{b}1', 'old:{c}', 'old:{b}2']) await leader.command('SET', key, 1);
  const body = JSON.stringify({ action: 'delete', match: 'old:*' });
  expect((await leader.http('POST', '/v1/jobs', { body })).status).toBe(201);
  await pass(500);
  const { jobs } = JSON.parse(String((await leader.http('GET', '/v1/jobs')).body));
  expect(jobs).toMatchObject([{ state: 'done', done: 3 }]);
  expect(await leader.command('KEYS', 'old:*')).toEqual([]);
});

it('passes published messages to all shards once and in order, also those of scripts', async () => {
  const subscriber = await b.followers[1]!.connect();
  subscriber.send('SUBSCRIBE news\r\n');
  await until(() => subscriber.received.includes(':1'));
  await ask(
    await a.leader.pipe(),
    'PUBLISH news m1',
    'PUBLISH news m2',
    "EVAL redis.call('PUBLISH','news','m3') 0",
  );
  await until(() => subscriber.received.includes('m3'));
  await a.followers[0]!.command('PUBLISH', 'news', 'm4');
  await until(() => subscriber.received.includes('m4'));
  expect(subscriber.received.match(/m\d/g)).toEqual(['m1', 'm2', 'm3', 'm4']);
});

it('lets no user become a shard without the key', async () => {
  const pipe = await logIn(a.leader, 'operator', '+@all', '~own:*');
  const guess = `TGCACHE SHARD-LOGIN ${'x'.repeat(32)}`;
  const replies = await ask(
    pipe,
    guess,
    guess,
    'TGCACHE SHARD-PEER ASK setup null',
    'TGCACHE SHARD INVITE',
  );
  for (const reply of replies.slice(1)) expect(reply).toMatch(/^-NOPERM/);
});

it('shows the same map at all nodes, and follows a new leader', async () => {
  const { port } = await b.changeLeader();
  await until(() => b.leader.machine.shards.state!.shards[1]!.nodes[0]!.port === port);
  await agreed([a, b]);
  const maps = await Promise.all(
    [...a.nodes, ...b.nodes].map((node) => node.command('CLUSTER', 'SLOTS')),
  );
  for (const map of maps) expect(map).toEqual(maps[0]);
  const lines = String(await a.leader.command('CLUSTER', 'NODES'))
    .trim()
    .split('\n');
  expect(new Set(lines.map((line) => line.split(' ')[0])).size).toBe(6);
  expect(lines.filter((line) => line.includes('master'))).toEqual([
    expect.stringMatching(/:7001@.* myself,master .* 0-8191$/),
    expect.stringMatching(/:7102@.* 8192-16383$/),
  ]);
  await expect(a.leader.command('GET', 'a')).rejects.toThrow(`:${port}`);
});
