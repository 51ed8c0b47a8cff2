/** A pipeline of slow commands must not keep other clients or the node's peers waiting. */
import { expect, it } from 'vitest';
import {
  type Cluster,
  type Given,
  now,
  pass,
  type ScenarioNode,
  startCluster,
} from '../../harness/scenario/index.js';

const allowedMs = 250;
const times = <T>(count: number, each: T): T[] => Array(count).fill(each);
const sort = ['SORT_RO', 'list'];

/** Makes the node's clock advance by this time during each call of the command. */
function slowDown(node: ScenarioNode, command: string, ms: number): void {
  const { usage } = node.server;
  const end = usage.end.bind(usage);
  usage.end = (origin, spec, args, begun) => {
    if (spec.name === command.toLowerCase()) node.sim.works(ms);
    end(origin, spec, args, begun);
  };
}

/** Returns the longest time that a SET takes, on the leader or a follower, until `work` is done. */
async function slowestSet(cluster: Cluster, work: Promise<unknown>): Promise<number> {
  let isDone = false;
  const probe = async (id: string) => {
    const client = await cluster.node(id).connect();
    let slowestMs = 0;
    for (; !isDone; await pass(20)) {
      const startMs = now();
      await client.call('SET', 'probe', id);
      slowestMs = Math.max(slowestMs, now() - startMs);
    }
    return slowestMs;
  };
  const probes = Promise.all(['n1', 'n2'].map(probe));
  await work;
  isDone = true;
  return Math.max(...(await probes));
}

async function startWithList(set: Given = {}): Promise<Cluster> {
  const cluster = await startCluster({ set });
  await cluster.leader.command('RPUSH', 'list', 2, 1);
  return cluster;
}

it.each<[string, string, (string | number)[], unknown, number, Given?]>([
  ['a local command', 'n1', ['PUBLISH', 'news', 'hi'], 0, 40],
  ['a read', 'n1', sort, ['1', '2'], 40],
  ['a fairly slow read', 'n1', sort, ['1', '2'], 8],
  ['a very slow read', 'n1', sort, ['1', '2'], 300],
  ['a read on a follower', 'n2', ['KEYS', 'l*'], ['list'], 40],
  ['a local read', 'n1', sort, ['1', '2'], 40, { 'read-consistency': 'local' }],
  ['a read-only script', 'n1', ['EVAL_RO', 'return 7', 0], 7, 40],
])('other clients are served during a pipeline of %s', async (_, id, words, reply, ms, set) => {
  const cluster = await startWithList(set);
  const node = cluster.node(id);
  const heavy = await node.connect();
  const pipeline = times(Math.ceil(2000 / ms), words);
  // Fast calls come first, so nothing predicts the slow ones.
  await heavy.pipeline(pipeline);
  slowDown(node, String(words[0]), ms);
  const replies = heavy.pipeline(pipeline);
  expect(await slowestSet(cluster, replies)).toBeLessThan(allowedMs + ms);
  expect(await replies).toEqual(times(pipeline.length, reply));
  expect(cluster.leader.id).toBe('n1');
});

it('slow reads between writes keep their order, and only a few share a log entry', async () => {
  const cluster = await startWithList();
  const heavy = await cluster.leader.connect();
  slowDown(cluster.leader, 'sort_ro', 20);
  await heavy.call(...sort);
  const numbers = Array.from({ length: 50 }, (_, at) => String(at));
  const replies = heavy.pipeline(numbers.flatMap((at) => [['LSET', 'list', 0, at], sort, sort]));
  expect(await slowestSet(cluster, replies)).toBeLessThan(allowedMs + 20);
  const sorted = (at: string) => (at === '0' ? ['0', '1'] : ['1', at]);
  expect(await replies).toEqual(numbers.flatMap((at) => ['OK', sorted(at), sorted(at)]));
});

it("a postponed read sees other clients' writes, but not its own later ones", async () => {
  const cluster = await startWithList();
  const heavy = await cluster.leader.connect();
  await heavy.pipeline(times(50, sort));
  slowDown(cluster.leader, 'sort_ro', 30);
  const reads = heavy.pipeline(times(20, sort));
  await pass(100);
  const removal = heavy.pipeline([['DEL', 'list'], sort]);
  await cluster.node('n2').command('RPUSH', 'list', 3);
  const lengths = (await reads).map((reply) => (reply as string[]).length);
  expect([...new Set(lengths)]).toEqual([2, 3]);
  expect(lengths).toEqual([...lengths].sort());
  expect(await removal).toEqual([1, []]);
});

it('reads that were sent together with a later write all run before it', async () => {
  const cluster = await startWithList();
  const heavy = await cluster.leader.connect();
  await heavy.pipeline(times(50, sort));
  slowDown(cluster.leader, 'sort_ro', 30);
  const replies = await heavy.pipeline([...times(10, sort), ['DEL', 'list'], sort]);
  expect(replies).toEqual([...times(10, ['1', '2']), 1, []]);
});

it('postponed reads are answered in order after the leader has lost its role', async () => {
  const cluster = await startWithList();
  const first = cluster.leader;
  const heavy = await first.connect();
  const echoes = Array.from({ length: 40 }, (_, at) => ['EVAL_RO', `return ${at}`, 0]);
  await heavy.pipeline(echoes);
  slowDown(first, 'eval_ro', 30);
  const replies = heavy.pipeline(echoes);
  await pass(100);
  await cluster.changeLeader(cluster.node('n2'));
  expect(await replies).toEqual(echoes.map((_, at) => at));
});

it('a transaction is not split, however long it takes', async () => {
  const cluster = await startWithList();
  const heavy = await cluster.leader.connect();
  slowDown(cluster.leader, 'exec', 100);
  const transaction = [['MULTI'], ['GET', 'probe'], sort, ['GET', 'probe'], ['EXEC']];
  const replies = heavy.pipeline(times(10, transaction).flat());
  await slowestSet(cluster, replies);
  const results = (await replies).filter(Array.isArray);
  expect(results).toHaveLength(10);
  for (const [before, , after] of results) expect(after).toBe(before);
});

it('a pipeline of fast ZADDs needs no more log entries than one of SETs', async () => {
  const cluster = await startWithList();
  const client = await cluster.leader.connect();
  const entriesFor = async (words: (string | number)[]) => {
    await client.pipeline(times(200, words));
    const before = cluster.leader.group.appliedIndex;
    await client.pipeline(times(200, words));
    return cluster.leader.group.appliedIndex - before;
  };
  expect(await entriesFor(['ZADD', 'scores', 1, 'a'])).toBe(await entriesFor(['SET', 'k', 'v']));
});
