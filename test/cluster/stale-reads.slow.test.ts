/** Reads that may be stale stay within `max-staleness-ms`, and a healthy node serves them. */
import { describe, expect, it } from 'vitest';
import {
  type Client,
  type Cluster,
  type Given,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../harness/scenario/index.js';

const defaultLimitMs = 5000;
const readEveryMs = 10;

async function start(nodes: number, setting: string, limitMs: number): Promise<Cluster> {
  const limit: Given = limitMs === defaultLimitMs ? {} : { 'max-staleness-ms': limitMs };
  const cluster = await startCluster({ nodes, set: { [setting]: 'local', ...limit } });
  await cluster.leader.command('SET', 'k', 'old');
  await pass(1000);
  return cluster;
}

async function connectReader(node: ScenarioNode): Promise<Client> {
  const client = await node.connect();
  await client.call('READONLY');
  return client;
}

/**
 * Splits the cluster, overwrites the key on the majority's side, and returns when that write was
 * acknowledged. The connections break, so the majority elects a leader long before the old one
 * steps down.
 */
async function overwriteWithout(cluster: Cluster, minority: ScenarioNode[]): Promise<number> {
  const majority = cluster.nodes.filter((node) => !minority.includes(node));
  for (const inside of minority) {
    for (const outside of majority) {
      cluster.cut(inside, outside);
      cluster.links.disconnect(inside.id, outside.id);
    }
  }
  await waitFor('a write on the majority side', () => majority[0]!.command('SET', 'k', 'new'));
  return now();
}

/** Reads until the node refuses, and returns when the last successful read was sent. */
async function readUntilRefused(client: Client): Promise<number> {
  for (let lastMs = Number.NEGATIVE_INFINITY; ; await pass(readEveryMs)) {
    const sentMs = now();
    const reply = await client.reply('GET', 'k');
    if (reply instanceof Error) {
      expect(reply.message).toMatch(/^(TRYAGAIN|CLUSTERDOWN)/);
      return lastMs;
    }
    expect(reply).toBe('old');
    lastMs = sentMs;
  }
}

describe.each(['replica-reads', 'read-consistency'])('with %s local', (setting) => {
  it.each([350, 1000, defaultLimitMs])(
    'a follower that is cut off together with its leader is at most %i ms stale',
    async (limitMs) => {
      const cluster = await start(5, setting, limitMs);
      const follower = cluster.node('n2');
      const client = await connectReader(follower);
      const cutMs = now();
      const [writtenMs, lastReadMs] = await Promise.all([
        overwriteWithout(cluster, [cluster.leader, follower]),
        readUntilRefused(client),
      ]);
      expect(writtenMs - cutMs).toBeLessThan(500);
      expect(lastReadMs - writtenMs).toBeLessThanOrEqual(limitMs);
      // The follower doesn't give up more than a few heartbeats early.
      expect(lastReadMs - cutMs).toBeGreaterThanOrEqual(limitMs - 350);
    },
  );
});

it('heartbeats from before the partition do not count as new if they arrive late', async () => {
  const limitMs = 2000;
  const cluster = await start(5, 'replica-reads', limitMs);
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  const client = await connectReader(follower);
  cluster.links.clog(leader.id, follower.id, 900);
  await pass(3000);
  const [writtenMs, lastReadMs] = await Promise.all([
    overwriteWithout(cluster, [leader, follower]),
    readUntilRefused(client),
  ]);
  expect(lastReadMs).toBeGreaterThan(writtenMs);
  expect(lastReadMs - writtenMs).toBeLessThanOrEqual(limitMs);
});

it('a cut-off leader serves local reads for at most an election timeout', async () => {
  const cluster = await start(5, 'read-consistency', 500);
  const { leader } = cluster;
  const client = await leader.connect();
  const [writtenMs, lastReadMs] = await Promise.all([
    overwriteWithout(cluster, [leader, cluster.node('n2')]),
    readUntilRefused(client),
  ]);
  expect(lastReadMs).toBeGreaterThan(writtenMs);
  expect(lastReadMs - writtenMs).toBeLessThanOrEqual(1000);
});

it.each([
  [3, 0],
  [5, 0],
  [5, 40],
])('%i healthy nodes, %i ms apart, stay within five heartbeats', async (nodes, delayMs) => {
  const cluster = await start(nodes, 'read-consistency', 500);
  Object.assign(cluster.links, { delayMinMs: delayMs, delayMaxMs: delayMs + 1 });
  const clients = await Promise.all(cluster.followers.map(connectReader));
  for (const endMs = now() + 2000; now() < endMs; await pass(readEveryMs)) {
    const sentMs = now();
    for (const client of clients) expect(await client.call('GET', 'k')).toBe('old');
    // A node that isn't fresh would make the read wait.
    expect(now() - sentMs).toBeLessThan(readEveryMs);
  }
});

it.each([
  [420, 150],
  [1000, 350],
  [1000, 450],
  [1000, 600],
])('a follower near the leader stays within %i ms if the rest is %i ms away', async (...given) => {
  const [limitMs, roundTripMs] = given;
  const cluster = await start(5, 'read-consistency', limitMs);
  for (const far of ['n3', 'n4', 'n5']) cluster.links.clog(cluster.leader.id, far, roundTripMs);
  await pass(1500);
  const client = await connectReader(cluster.node('n2'));
  for (const endMs = now() + 500; now() < endMs; await pass(readEveryMs)) {
    const sentMs = now();
    expect(await client.call('GET', 'k')).toBe('old');
    expect(now() - sentMs).toBeLessThan(readEveryMs);
  }
});

it('a cut-off follower returns an expired key for at most max-staleness-ms', async () => {
  const [limitMs, ttlMs] = [1000, 300];
  const cluster = await start(3, 'replica-reads', limitMs);
  const follower = cluster.node('n2');
  const client = await connectReader(follower);
  await cluster.leader.command('PEXPIRE', 'k', ttlMs);
  const expiryMs = now() + ttlMs;
  await pass(ttlMs - 10);
  cluster.isolate(follower);
  const lastReadMs = await readUntilRefused(client);
  expect(lastReadMs).toBeGreaterThan(expiryMs);
  expect(lastReadMs - expiryMs).toBeLessThanOrEqual(limitMs);
});
