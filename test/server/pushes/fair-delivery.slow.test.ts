/** Broadcasts are delivered in turns, and publishers wait rather than lose messages. */
import { expect, it } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { serverLimits } from '../../../src/server/limits.js';
import {
  type Client,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { moveSlots, startShards } from '../../harness/scenario/shards.js';

/** Subscribes with RESP3. Each write to the client advances the node's clock by `writeMs`. */
async function subscribe(node: ScenarioNode, channel: string, writeMs = 0): Promise<Client> {
  const client = await node.connect();
  await client.call('HELLO', 3);
  const served = node.server.clients.get((await client.call('CLIENT', 'ID')) as number)!;
  client.socket.write(`SUBSCRIBE ${channel}\r\n`);
  await client.call('PING');
  client.pushes.length = 0;
  const flush = served.flush.bind(served);
  served.flush = () => {
    if (writeMs > 0 && served.undeliveredBytes > 0) node.sim.works(writeMs);
    flush();
  };
  return client;
}

const subscribeMany = (node: ScenarioNode, count: number, writeMs: number) =>
  Promise.all(Array.from({ length: count }, () => subscribe(node, 'news', writeMs)));
const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const messages = (count: number, bytes: number, channel = 'news') =>
  range(count).map((at) => ['PUBLISH', channel, String(at).padEnd(bytes)]);
const numbersOf = ({ pushes }: Client) => pushes.map((push) => Number((push as string[])[2]));

it.each(['n1', 'n2'])('a broadcast from %s leaves time for a SET on n2', async (id) => {
  const cluster = await startCluster();
  const follower = cluster.node('n2');
  const subscribers = await subscribeMany(follower, 160, 5);
  await until(() => cluster.node(id).server.pubsub.clusterCount('channels', 'news') === 160);
  const [publisher, other] = [await cluster.node(id).connect(), await follower.connect()];
  const counts = publisher.pipeline(messages(5, 100));
  await pass(20);
  const startMs = now();
  await other.call('SET', 'k', 'v');
  expect(now() - startMs).toBeLessThan(250);
  expect(subscribers.at(-1)!.pushes).toEqual([]);
  // A reply doesn't overtake the messages that are waiting for their turn.
  await subscribers.at(-1)!.call('PING');
  expect(numbersOf(subscribers.at(-1)!)).toEqual(range(5));
  await until(() => subscribers.every(({ pushes }) => pushes.length === 5));
  expect(subscribers.map(numbersOf)).toEqual(subscribers.map(() => range(5)));
  expect(await counts).toEqual(Array(5).fill(160));
});

it("a publisher waits for its subscribers' turns, so they stay within their limit", async () => {
  const node = await startNode({ 'client-output-buffer-limit': 'pubsub 400kb 0 0' });
  const subscribers = await subscribeMany(node, 12, 10);
  const [publisher, other] = [await node.connect(), await node.connect()];
  const burst = (async () => {
    for (const words of messages(40, 30_000)) await publisher.call(...words);
  })();
  await pass(500);
  const startMs = now();
  await other.call('PUBLISH', 'other', 'hi');
  expect(now() - startMs).toBeLessThan(250);
  await burst;
  await until(() => subscribers.every(({ pushes }) => pushes.length === 40));
  expect(subscribers.map(numbersOf)).toEqual(subscribers.map(() => range(40)));
});

/** Makes the node's clock advance for each message that it passes to its subscribers. */
function slowDown(node: ScenarioNode, ms: number): { mostQueued: number } {
  const { pubsub, peerMessages } = node.server;
  const deliver = pubsub.deliverInTurn.bind(pubsub);
  const seen = { mostQueued: 0 };
  pubsub.deliverInTurn = (message) => {
    seen.mostQueued = Math.max(seen.mostQueued, peerMessages.bytes);
    node.sim.works(ms);
    return deliver(message);
  };
  return seen;
}

it('a burst for a busy node arrives whole, while other publishers go on', async () => {
  const cluster = await startCluster();
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  const [subscriber, quiet] = [await subscribe(follower, 'news'), await subscribe(follower, 'b')];
  const seen = slowDown(follower, serverLimits.turnMsMax);
  const [publisher, other] = [await leader.connect(), await leader.connect()];
  const counts = publisher.pipeline(messages(200, 50_000));
  await until(() => leader.server.broadcast.isCongested);
  const startMs = now();
  expect(await other.call('PUBLISH', 'b', 0)).toBe(1);
  const publishedMs = now();
  await follower.command('SET', 'k', 'v');
  expect(Math.max(publishedMs - startMs, now() - publishedMs)).toBeLessThan(250);
  expect(await counts).toEqual(Array(200).fill(1));
  await until(() => subscriber.pushes.length === 200);
  expect([numbersOf(subscriber), numbersOf(quiet)]).toEqual([range(200), [0]]);
  expect(seen.mostQueued).toBeGreaterThan(nodeLimits.messageBacklogBytesMax / 2);
  expect(seen.mostQueued).toBeLessThan(nodeLimits.messageBacklogBytesMax + 200_000);
  expect(leader.server.broadcast.dropped).toBe(0);
});

it("the time for matching other nodes' messages counts toward the turn", async () => {
  const node = await startNode();
  const subscriber = await subscribe(node, 'news');
  const { peerMessages, pubsub } = node.server;
  slowDown(node, 4);
  const countHere = pubsub.countHere.bind(pubsub);
  pubsub.countHere = (message) => {
    node.sim.works(4);
    return countHere(message);
  };
  const startMs = node.sim.now;
  for (const at of range(100)) {
    peerMessages.receive('n2', { kind: 'channel', channel: 'news', payload: Buffer.from(`${at}`) });
  }
  expect(node.sim.now - startMs).toBeLessThan(serverLimits.turnMsMax + 4);
  await until(() => subscriber.pushes.length === 100);
  expect(numbersOf(subscriber)).toEqual(range(100));
});

it('a full queue is delivered at once rather than dropped', async () => {
  const node = await startNode();
  const { peerMessages, pubsub } = node.server;
  const delivered: number[] = [];
  await subscribe(node, 'news');
  pubsub.deliver = pubsub.deliverInTurn = ({ payload }) => delivered.push(payload[0]!);
  const payload = new Uint8Array(2 ** 20);
  for (const at of range(50)) {
    payload[0] = at;
    peerMessages.receive('older', { kind: 'channel', channel: 'news', payload });
    expect(peerMessages.bytes).toBeLessThanOrEqual(serverLimits.queuedMessageBytesMax);
  }
  expect(delivered.length).toBeLessThan(50);
  await until(() => peerMessages.bytes === 0);
  expect(delivered).toEqual(range(50));
});

it('messages that a dead node may have missed are counted and logged', async () => {
  const cluster = await startCluster();
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  await subscribe(follower, 'news');
  await pass(50);
  await leader.command('PUBLISH', 'news', 'confirmed');
  await pass(500);
  follower.pause();
  for (const channel of ['news', 'news', 'nobody']) await leader.command('PUBLISH', channel, 'hi');
  follower.crash();
  await until(() => JSON.stringify(leader.log).includes('published messages may have been lost'));
  expect(leader.server.broadcast.dropped).toBe(2);
});

/** Publishes messages on the leader, which then wait in the queue of a subscriber's node. */
async function queueOnFollower(count: number) {
  const cluster = await startCluster();
  const follower = cluster.node('n2');
  const subscriber = await subscribe(follower, 'news');
  slowDown(follower, serverLimits.turnMsMax);
  const publisher = await cluster.leader.connect();
  await publisher.pipeline(messages(count, 10));
  await until(() => follower.server.peerMessages.bytes > 0);
  return { follower, subscriber, publisher };
}

it("a script's message doesn't overtake its client's queued messages", async () => {
  const { subscriber, publisher } = await queueOnFollower(200);
  await publisher.call('EVAL', "redis.call('PUBLISH', 'news', 200)", 0);
  await until(() => subscriber.pushes.length === 201);
  expect(numbersOf(subscriber)).toEqual(range(201));
});

it('a stopping node delivers the messages that it has queued', async () => {
  const { follower, subscriber } = await queueOnFollower(1000);
  await until(() => !follower.sim.paused);
  await follower.stop();
  await pass(100);
  expect(numbersOf(subscriber)).toEqual(range(1000));
});

/** Queues three messages for a listener behind a broadcast that takes a second to deliver. */
async function queueBehindBroadcast(subscription: string, publish = 'PUBLISH') {
  const { follower, subscriber, publisher } = await queueOnFollower(10);
  const listener = await follower.connect();
  await listener.call('HELLO', 3);
  listener.socket.write(`${subscription}\r\n`);
  await listener.call('PING');
  await pass(100);
  listener.pushes.length = 0;
  const progress = range(3).map((at) => [publish, 'job', at]);
  await publisher.pipeline([...messages(200, 10), ...progress]);
  await publisher.call('SET', 'result', 'done');
  await follower.command('GET', 'result');
  expect(listener.pushes).toEqual([]);
  return { follower, subscriber, publisher, listener };
}

const kindsOf = ({ pushes }: Client) => pushes.map((push) => (push as string[])[0]);

it.each([
  ['SUBSCRIBE job', 'UNSUBSCRIBE job', 'message'],
  ['SUBSCRIBE job', 'UNSUBSCRIBE', 'message'],
  ['SUBSCRIBE job', 'GET result\r\nUNSUBSCRIBE job', 'message'],
  ['SUBSCRIBE job', 'RESET', 'message'],
  ['SUBSCRIBE job', 'QUIT', 'message'],
  ['SUBSCRIBE job', 'MULTI\r\nUNSUBSCRIBE job\r\nEXEC', 'message'],
  ['SUBSCRIBE job', 'MULTI\r\nUNSUBSCRIBE\r\nSET k v\r\nEXEC', 'message'],
  ['PSUBSCRIBE j*', 'PUNSUBSCRIBE j*', 'pmessage'],
  ['SSUBSCRIBE job', 'SUNSUBSCRIBE', 'smessage'],
])('after %j, queued messages arrive before %j takes effect', async (begin, end, kind) => {
  const publish = kind === 'smessage' ? 'SPUBLISH' : 'PUBLISH';
  const { follower, listener } = await queueBehindBroadcast(begin, publish);
  let text = '';
  listener.socket.on('data', (bytes) => {
    text += bytes;
  });
  listener.socket.write(`${end}\r\n`);
  await until(() => follower.server.peerMessages.bytes === 0);
  await pass(100);
  expect(text.split(`\n${kind}\r\n`).length - 1).toBe(3);
  expect(follower.server.pubsub.countHere({ kind: 'channel', channel: 'job' })).toBe(0);
  expect(follower.server.pubsub.nameCount('shards')).toBe(0);
});

it.each(['SUBSCRIBE job', 'PSUBSCRIBE j*'])("%s doesn't wait for the queue", async (command) => {
  const { follower } = await queueBehindBroadcast('SUBSCRIBE job');
  const late = await follower.connect();
  await late.call('HELLO', 3);
  late.socket.write(`${command}\r\n`);
  await until(() => late.pushes.length > 0);
  expect(follower.server.peerMessages.bytes).toBeGreaterThan(0);
  expect(await follower.command('PUBLISH', 'job', 'later')).toBe(2);
  await until(() => late.pushes.some((push) => (push as string[]).at(-1) === 'later'));
});

it("a waiting UNSUBSCRIBE doesn't delay other clients, or wait for later messages", async () => {
  const { follower, publisher, listener } = await queueBehindBroadcast('SUBSCRIBE job');
  listener.socket.write('UNSUBSCRIBE job\r\n');
  const startMs = now();
  await subscribe(follower, 'unrelated');
  await follower.command('SET', 'k', 'v');
  expect(now() - startMs).toBeLessThan(250);
  expect(listener.pushes).toEqual([]);
  await publisher.pipeline([...messages(200, 10), ['PUBLISH', 'job', 'later']]);
  await until(() => kindsOf(listener).includes('unsubscribe'));
  expect(numbersOf(listener).slice(0, -1)).toEqual(range(3));
  expect(follower.server.peerMessages.bytes).toBeGreaterThan(0);
});

it("a shard channel's queued messages arrive before its slot's migration closes it", async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const listener = await a.leader.connect();
  await listener.call('HELLO', 3);
  listener.socket.write('SSUBSCRIBE k\r\n');
  await listener.call('PING');
  const { peerMessages, pubsub } = a.leader.server;
  // A backed-up subscriber only gets one message per second.
  pubsub.isBackedUp = () => true;
  for (const at of range(100)) {
    peerMessages.receive('n2', { kind: 'shard', channel: 'k', payload: Buffer.from(`${at}`) });
  }
  await moveSlots(a, b, [7629, 7629]);
  await until(() => kindsOf(listener).includes('sunsubscribe'));
  expect(numbersOf(listener).slice(1, -1)).toEqual(range(100));
});
