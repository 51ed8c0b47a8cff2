/** The metrics of the last hour, of one node and of all. */

import { beforeEach, expect, it, vi } from 'vitest';
import type * as shapes from '../../../src/features/inspection/shapes/metric-history.js';
import type { RpcMethod, RpcResults } from '../../../src/group/peer-rpc.js';
import {
  type Client,
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
} from '../../harness/scenario/index.js';

const rowMs = 5000;
let cluster: Cluster;
let node: ScenarioNode;
beforeEach(async () => {
  cluster = await startCluster({ set: { requirepass: 'secret' } });
  node = cluster.leader;
  // Each test begins when all nodes have just begun a row.
  await pass(rowMs - (node.wallMs % rowMs) + 1500);
});

/** The time at which the newest row has ended. */
const rowEndMs = () => node.wallMs - (node.wallMs % rowMs);

const admin = { authorization: `Basic ${Buffer.from(':secret').toString('base64')}` };

async function figures(query: string): Promise<shapes.MetricHistoryResponse> {
  const answer = await node.http('GET', `/v1/figures?${query}`, { headers: admin });
  expect(answer.status).toBe(200);
  return JSON.parse(answer.body.toString());
}

const last = <T>(values: readonly T[], count = 1) => values.slice(-count);

async function logIn(at: ScenarioNode): Promise<Client> {
  const client = await at.connect();
  await client.call('AUTH', 'secret');
  return client;
}

/** A row lasts until the first periodic check after its end, so its length varies a little. */
const about = (rate: number) => expect.closeTo(rate, 1);
const repeated = (times: number, ...words: string[]) => new Array<string[]>(times).fill(words);

it('has the same allocated memory as INFO and the metrics, which follows long values', {
  tags: 'release',
}, async () => {
  const client = await logIn(node);
  const allocated = async () => {
    await pass(2 * rowMs);
    const info = String(await client.call('INFO', 'memory'));
    const bytes = Number(/^used_memory_allocated:(\d+)/m.exec(info)![1]);
    const metrics = await node.http('GET', '/metrics', { headers: admin });
    expect(String(metrics.body)).toContain(`\ntgcache_memory_allocated_bytes ${bytes}\n`);
    expect(last((await figures('minutes=5')).columns.memoryAllocatedBytes)).toEqual([bytes]);
    return bytes;
  };
  await client.call('SET', 'short', 'v');
  const before = await allocated();
  await client.call('SETRANGE', 'long', 4_000_000, 'v');
  const full = await allocated();
  expect(full - before).toBeGreaterThan(4_000_000);
  await client.call('DEL', 'long');
  expect(full - (await allocated())).toBeGreaterThan(4_000_000);
});

it('returns the rates per second for every five seconds', async () => {
  const client = await logIn(node);
  await pass(rowMs);
  await client.pipeline([
    ['SET', 'k', 1],
    ['SET', 'k', 2],
    ...repeated(7, 'GET', 'k'),
    ...repeated(3, 'GET', 'none'),
  ]);
  await pass(rowMs);
  await client.call('SET', 'k', 3);
  await pass(rowMs);
  const { times, columns, nodes, silent } = await figures('minutes=5&node=n1');
  expect(times.length).toBe(60);
  expect(last(times, 2)).toEqual([rowEndMs() - rowMs, rowEndMs()]);
  expect(columns.reads[0]).toBe(null);
  expect(last(columns.reads, 3)).toEqual([0, about(2), 0]);
  expect(last(columns.writes, 2)).toEqual([about(0.4), about(0.2)]);
  expect(last(columns.hits, 2)).toEqual([about(1.4), 0]);
  expect(last(columns.misses, 2)).toEqual([about(0.6), 0]);
  expect(last(columns.keys, 2)).toEqual([1, 1]);
  expect(last(columns.answerHalfMs)[0]).toBeGreaterThan(0);
  expect(last(columns.answerMostMs)[0]).toBeGreaterThanOrEqual(last(columns.answerHalfMs)[0]!);
  expect([nodes, silent]).toEqual([['n1'], []]);
  for (const column of Object.values(columns)) expect(column.length).toBe(60);
});

it('has a gap while the node was paused, and covers one hour', { tags: 'release' }, async () => {
  cluster.end();
  node = await startNode({ requirepass: 'secret' });
  await pass(2 * rowMs - (node.wallMs % rowMs) + 1500);
  node.pause();
  await pass(4 * rowMs);
  node.resume();
  await pass(rowMs);
  const { columns } = await figures('minutes=1');
  expect(last(columns.reads, 6)).toEqual([0, null, null, null, 0, 0]);
  // The node runs only once in each row, which takes much less work.
  for (let row = 0; row < 730; row++) {
    node.pause();
    await pass(rowMs - 10);
    node.resume();
    await pass(10);
  }
  const hour = await figures('');
  expect(hour.columns.reads).toEqual(new Array(720).fill(0));
});

it('adds the reads of all nodes, and names those that do not answer', {
  tags: 'release',
}, async () => {
  const clients = await Promise.all(cluster.nodes.map(logIn));
  await pass(rowMs);
  for (const [at, client] of clients.entries())
    await client.pipeline(repeated(5 << at, 'GET', 'k'));
  await pass(rowMs);
  const all = await figures('minutes=1');
  expect([last(all.columns.reads), all.nodes, all.silent]).toEqual([
    [about(7)],
    ['n1', 'n2', 'n3'],
    [],
  ]);
  cluster.node('n3').pause();
  const some = await figures('minutes=1');
  expect([last(some.columns.reads), some.nodes, some.silent]).toEqual([
    [about(3)],
    ['n1', 'n2'],
    ['n3'],
  ]);
});

it('adds the rates of all nodes, and uses the longest time', { tags: 'release' }, async () => {
  await cluster.changeLeader();
  await pass(4 * rowMs);
  const newest = rowEndMs() / rowMs;
  const leaderRows = (ends: unknown) => ({
    newest: ends,
    columns: {
      reads: [5, 10, 20],
      answerMostMs: [null, 3, null],
      memoryBytes: [70, 80, 91],
      leads: [1, 1, 1],
      clients: 'x',
    },
  });
  const answers = new Map<string, unknown>([
    ['n2', leaderRows(newest)],
    ['n3', undefined],
  ]);
  vi.spyOn(node.server.peerRpc, 'callAll').mockResolvedValue(answers as RpcResults<RpcMethod>);
  const both = await figures('minutes=1');
  // Nothing is known of the other node before its start, and so the sum is unknown too.
  expect(last(both.columns.reads, 4)).toEqual([null, 5, 10, 20]);
  expect(last(both.columns.memoryBytes, 2)).toEqual([80, 91]);
  expect(last(both.columns.answerMostMs, 2)).toEqual([3, null]);
  expect([both.nodes, both.silent]).toEqual([['n1', 'n2'], ['n3']]);
  // It has not begun the newest row: both end with the one before.
  answers.set('n2', leaderRows(newest - 1));
  const earlier = await figures('minutes=1');
  expect(last(earlier.times)).toEqual([rowEndMs() - rowMs]);
  expect(last(earlier.columns.reads, 3)).toEqual([5, 10, 20]);
  // A clock that is an hour ahead.
  answers.set('n2', leaderRows(newest + 720));
  expect(last((await figures('minutes=1')).columns.reads, 3)).toEqual([5, 10, 20]);
  answers.set('n2', { newest: 'soon', columns: null });
  expect((await figures('minutes=1')).silent).toEqual(['n2', 'n3']);
});

it('returns those of one node, this one or another', async () => {
  const client = await logIn(cluster.node('n2'));
  await pass(rowMs);
  await client.pipeline(repeated(35, 'GET', 'k'));
  await pass(rowMs);
  const asked = vi.spyOn(node.server.peerRpc, 'call');
  const other = await figures('minutes=5&node=n2');
  expect(asked).toHaveBeenCalledWith('n2', 'last-hour', 61);
  expect([other.columns.reads[0], ...last(other.columns.reads, 2)]).toEqual([null, 0, about(7)]);
  expect([other.nodes, other.silent]).toEqual([['n2'], []]);
  expect((await figures('node=n1')).nodes).toEqual(['n1']);
});

it.each([
  ['minutes=61', 400],
  ['minutes=0', 400],
  ['hours=1', 400],
  ['node=n9', 404],
])('answers ?%s with %i', async (query, status) => {
  expect((await node.http('GET', `/v1/figures?${query}`, { headers: admin })).status).toBe(status);
});
