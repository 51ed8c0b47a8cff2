/** What the recorded replies can't show about EXEC's conditions. */
import { expect, it } from 'vitest';
import { pass, startCluster, startNode } from '../../harness/scenario/index.js';
import { rangeOfKey, startShards } from '../../harness/scenario/shards.js';
import { ask, logIn } from '../../harness/scenario/users.js';

it('only one of the clients that race on all nodes wins', async () => {
  const cluster = await startCluster();
  await cluster.leader.command('SET', 'version', '1');
  const pipes = await Promise.all(cluster.nodes.map((node) => node.pipe()));
  const replies = await Promise.all(
    pipes.map((pipe) => ask(pipe, 'MULTI', 'INCR version', 'EXEC IFEQ version 1')),
  );
  expect(replies.map((each) => each.at(-1)).sort()).toEqual(['*-1', '*-1', '[:2]']);
  await cluster.equalDigest();
});

it("a condition sees the client's pipelined writes, and expiry", async () => {
  const pipe = await (await startCluster()).node('n2').pipe();
  const lines = ['SET lock 1 PX 100', 'MULTI', 'PING', 'EXEC XX lock'];
  expect((await ask(pipe, ...lines)).at(-1)).toBe('[+PONG]');
  await pass(200);
  expect((await ask(pipe, ...lines.slice(1))).at(-1)).toBe('*-1');
});

it('a failed condition publishes nothing, and keeps the database', async () => {
  const node = await startNode();
  const [pipe, subscriber] = [await node.pipe(), await node.pipe()];
  await ask(subscriber, 'SUBSCRIBE news');
  await ask(pipe, 'SET k 0', 'MULTI', 'PUBLISH news m', 'SELECT 1', 'SET k 1', 'EXEC NX k');
  expect(await ask(pipe, 'GET k')).toEqual(['0']);
  expect(await ask(subscriber, 'PING')).toEqual(['[pong ]']);
});

it("a condition needs permission to read its key, but not GET's", async () => {
  const node = await startNode();
  const pipe = await logIn(node, 'app', '+multi +exec +set %R~seen %W~written');
  const attempt = async (exec: string) => (await ask(pipe, 'MULTI', 'SET written 1', exec)).at(-1);
  expect(await attempt('EXEC NX seen')).toBe('[+OK]');
  expect(await attempt('EXEC NX seen IFNE written 0')).toMatch(/^-EXECABORT .*NOPERM/);
});

it('a retry gets the first reply, although the condition no longer holds', async () => {
  const pipe = await (await startNode()).pipe();
  const [session] = await ask(pipe, 'TGCACHE SESSION');
  const lines = ['MULTI', 'INCR n', `TGCACHE ONCE ${session} 1 EXEC NX n`];
  for (const _attempt of [1, 2]) expect((await ask(pipe, ...lines)).at(-1)).toBe('[:1]');
});

it("on a shard, conditions must be in the transaction's slot", async () => {
  const shards = await startShards(2, { nodes: 1 });
  const [slot] = rangeOfKey('{a}');
  const replies = [];
  for (const { leader } of shards.slice(0, 2)) {
    const pipe = await leader.pipe();
    replies.push((await ask(pipe, 'MULTI', 'EXEC NX {a}1')).at(-1));
    expect((await ask(pipe, 'MULTI', 'EXEC NX {a}1 NX {b}1')).at(-1)).toMatch(/^-CROSSSLOT/);
  }
  expect(replies.sort()).toEqual([expect.stringContaining(`-MOVED ${slot} `), '[]']);
});
