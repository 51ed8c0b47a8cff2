/** Requests at the other nodes while the leader is killed, and while another one takes over. */

import { beforeEach, expect, it } from 'vitest';
import type { Jobs } from '../../../src/features/inspection/shapes/jobs.js';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { getJson, runAll } from './requests.js';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await startCluster({ set: { 'read-consistency': 'local' } });
});

/** What answers promised of the writes of one key, each of which adds one to it. */
interface Count {
  done: number;
  unknown: number;
  readonly seen: Set<number>;
}

/** One more, by whatever way; the status. */
type Adding = (node: ScenarioNode) => Promise<number>;

const incr: Adding = async (node) => (await node.http('GET', '/incr/incr')).status;

const swap: Adding = async (node) => {
  const { status, headers, body } = await node.http('GET', '/v1/keys/swap');
  if (status !== 200) return 503;
  const condition = { 'if-match': headers.etag! };
  const next = String(Number(body) + 1);
  return (await node.http('PUT', '/v1/keys/swap', { headers: condition, body: next })).status;
};

async function addWhile(disturb: (count: Count) => Promise<void>, adding: Adding): Promise<Count> {
  const count: Count = { done: 0, unknown: 0, seen: new Set() };
  let isOver = false;
  const workers = cluster.followers.flatMap((node) => [node, node]);
  const all = workers.map(async (node) => {
    while (!isOver) {
      const status = await adding(node);
      count.seen.add(status);
      if (status === 504) count.unknown++;
      else if (status < 300) count.done++;
    }
  });
  try {
    await disturb(count);
  } finally {
    isOver = true;
    await Promise.all(all);
  }
  return count;
}

async function some(count: Count): Promise<void> {
  const before = count.done;
  await until(() => count.done >= before + 10);
}

async function killLeader(count: Count): Promise<void> {
  await some(count);
  const { leader } = cluster;
  leader.crash();
  await cluster.ready();
  await some(count);
  await leader.start();
  await cluster.ready();
}

async function transferLeader(count: Count): Promise<void> {
  await some(count);
  expect((await cluster.leader.http('POST', '/v1/cluster/leader')).status).toBe(204);
  await some(count);
}

/** Expects that the key has the value that the answers promise. Returns their statuses. */
async function expectTrueAnswers(
  key: string,
  adding: Adding,
  disturb: (count: Count) => Promise<void>,
): Promise<ReadonlySet<number>> {
  expect((await cluster.node('n2').http('PUT', `/v1/keys/${key}`, { body: '0' })).status).toBe(204);
  const { done, unknown, seen } = await addWhile(disturb, adding);
  await cluster.equalDigest();
  const value = Number((await cluster.leader.http('GET', `/v1/keys/${key}`)).body);
  expect(value).toBeGreaterThanOrEqual(done);
  expect(value).toBeLessThanOrEqual(done + unknown);
  for (const status of seen) expect([200, 204, 412, 503, 504]).toContain(status);
  return seen;
}

const ways = [
  ['incr', incr],
  ['swap', swap],
] as const;

it.each(ways)(
  'each answer to %s is true after a kill',
  { tags: 'release' },
  async (key, adding) => {
    await expectTrueAnswers(key, adding, killLeader);
  },
);

it.each(byTier({ quick: 1 }, ways))(
  'each answer to %s is true and certain while the leader is transferred',
  async (key, adding) => {
    expect(await expectTrueAnswers(key, adding, transferLeader)).not.toContain(504);
  },
);

it('a job deletes only the counted keys while the leader is killed', {
  tags: 'release',
}, async () => {
  const setMany = (from: number, to: number) => {
    const pairs = Array.from({ length: to - from }, (_, at) => [`job:${from + at}`, 'v']);
    return runAll(cluster.leader, ['MSET', ...pairs.flat()]);
  };
  await setMany(0, 2000);
  const counted = await cluster.leader.http('GET', '/v1/key-count?match=job:*');
  const { keys, until } = JSON.parse(counted.body.toString());
  expect(keys).toBe(2000);
  await setMany(1900, 2100);
  // The follower counts the keys that it has applied.
  await cluster.ready();
  const order = JSON.stringify({ action: 'delete', match: 'job:*', until });
  const node = cluster.node('n2');
  expect((await node.http('POST', '/v1/jobs', { body: order })).status).toBe(201);
  const job = async () => (await getJson<Jobs>(node, '/v1/jobs')).jobs[0]!;
  await waitFor('some deletions', async () => ((await job()).done > 0 ? true : null));
  expect(cluster.leader.machine.keyspace.size).toBeGreaterThan(200);
  cluster.leader.crash();
  const ended = await waitFor('its end', async () => {
    const now = await job();
    return now.state === 'done' ? now : null;
  });
  expect(ended).toMatchObject({ keys: 1900, done: 1900, notKnown: 0, spared: 200 });
  const left = await node.http('GET', '/v1/key-count?match=job:*');
  expect(JSON.parse(left.body.toString()).keys).toBe(200);
});

it('a client with a sync token reads its own writes at each node', {
  tags: 'release',
}, async () => {
  const { nodes } = cluster;
  for (let turn = 0; turn < 100; turn++) {
    const [writer, reader] = [nodes[turn % 3]!, nodes[(turn + 1) % 3]!];
    const written = await writer.http('GET', `/set/mine/${turn}`);
    const token = String(written.headers['upstash-sync-token']);
    const read = await reader.http('GET', '/get/mine', {
      headers: { 'upstash-sync-token': token },
    });
    expect(read.body.toString()).toBe(`{"result":"${turn}"}`);
  }
});
