/** A plain PUBLISH stays behind the messages of an earlier script, and nothing else waits. */
import { expect, it } from 'vitest';
import { scriptWaitMsMax } from '../../../src/server/pushes/script-order.js';
import { encode, now, pass, startCluster, until } from '../../harness/scenario/index.js';

const script = ['EVAL', "redis.call('PUBLISH', 'news', 'first')", '0'] as const;

/** The publisher is at n2. The subscriber is at n3, unless another node is given. */
async function start(subscribedAt = 'n3') {
  const cluster = await startCluster();
  const [node, far] = [cluster.node('n2'), cluster.node(subscribedAt)];
  const subscriber = await far.connect();
  subscriber.send(encode('SUBSCRIBE', 'news', 'other'));
  await pass(500);
  const heard = () => subscriber.received.match(/first|second/g) ?? [];
  /** Keeps log entries from reaching n3, but not the messages from n2. */
  const lag = () => cluster.links.cut('n1', 'n3');
  return { cluster, node, publisher: await node.connect(), heard, lag };
}

it.each([
  ['to the same channel', [['PUBLISH', 'news', 'second']]],
  ['to another channel', [['PUBLISH', 'other', 'second']]],
  ['in a transaction', [['MULTI'], ['PUBLISH', 'news', 'second'], ['EXEC']]],
  ['next to a write', [['MULTI'], ['INCR', 'n'], ['PUBLISH', 'news', 'second'], ['EXEC']]],
])("a client's message %s waits for its script's", async (_, commands) => {
  const { cluster, publisher, heard, lag } = await start();
  lag();
  publisher.send([script, ...commands].map((words) => encode(...words)).join(''));
  await pass(100);
  expect(heard()).toEqual([]);
  cluster.heal();
  await pass(600);
  expect(heard()).toEqual(['first', 'second']);
});

it("keeps the order for a subscriber on the publisher's own node", async () => {
  const { publisher, heard } = await start('n2');
  publisher.send(encode(...script) + encode('PUBLISH', 'news', 'second'));
  await pass(100);
  expect(heard()).toEqual(['first', 'second']);
});

it("another client only waits if it publishes to the script's channel", async () => {
  const { cluster, node, publisher, heard, lag } = await start();
  lag();
  await publisher.call(...script);
  const related = node.command('PUBLISH', 'news', 'second');
  const begunMs = now();
  expect(await node.command('PUBLISH', 'other', 'unrelated')).toBe(1);
  expect(now() - begunMs).toBeLessThan(20);
  await pass(100);
  cluster.heal();
  await related;
  await pass(100);
  expect(heard()).toEqual(['first', 'second']);
});

it('waits briefly for a healthy node, and only once for one that stays behind', async () => {
  const { publisher, lag } = await start();
  async function timeOfPair(): Promise<number> {
    await publisher.call(...script);
    const begunMs = now();
    await publisher.call('PUBLISH', 'news', 'second');
    return now() - begunMs;
  }
  expect(await timeOfPair()).toBeLessThan(20);
  lag();
  expect(await timeOfPair()).toBeLessThan(scriptWaitMsMax + 20);
  expect(await timeOfPair()).toBeLessThan(20);
});

it("doesn't wait for the scripts that other clients run in the meantime", async () => {
  const { cluster, node, publisher, lag } = await start();
  lag();
  await publisher.call(...script);
  const reply = node.command('PUBLISH', 'news', 'second');
  await pass(100);
  // n3 gets the first script, but its confirmation only arrives after a second one that it misses.
  cluster.links.clog('n3', 'n2', 400);
  cluster.links.heal('n1', 'n3');
  await until(() => cluster.node('n3').group.appliedIndex === node.group.appliedIndex);
  const begunMs = now();
  lag();
  await publisher.call(...script);
  await reply;
  expect(now() - begunMs).toBeLessThan(420);
});
