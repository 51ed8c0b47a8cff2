/** A pipeline of slow commands must not keep other clients or the node's peers waiting. */
import { once } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import {
  type Cluster,
  type Given,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  until,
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

/** Sends the commands, and resets the connection when the first reply arrives. */
async function sendAndVanish(node: ScenarioNode, commands: readonly string[]): Promise<void> {
  const { socket } = await node.connect();
  socket.write(commands.map((command) => `${command}\r\n`).join(''));
  await once(socket, 'data');
  socket.resetAndDestroy();
  await until(() => node.server.clients.size === 0);
}

it.each(['n1', 'n2'])('a reset on %s loses no command that waited for its turn', async (id) => {
  const node = (await startCluster()).node(id);
  slowDown(node, 'zincrby', 2);
  await sendAndVanish(node, [...times(100, 'ZINCRBY scores 1 a'), 'PUBLISH c m', 'SET last v']);
  expect([await node.command('ZSCORE', 'scores', 'a'), await node.command('GET', 'last')]).toEqual([
    '100',
    'v',
  ]);
});

it('a long pipeline is read ahead while it waits, so that a reset keeps its end', async () => {
  const { leader } = await startCluster();
  slowDown(leader, 'zincrby', 2);
  const commands = [
    ...times(500, 'ZINCRBY scores 1 a'),
    ...times(300, `APPEND k ${'x'.repeat(1000)}`),
  ];
  const input = commands.map((command) => `${command}\r\n`).join('');
  const { socket } = await leader.connect();
  socket.write(input);
  await until(() => leader.server.clients.size === 1);
  const [sender] = leader.server.clients.values();
  await until(() => sender!.receivedBytes >= input.length);
  expect(sender!.commands).toBeLessThan(500);
  socket.resetAndDestroy();
  await until(() => leader.server.clients.size === 0);
  expect(await leader.command('STRLEN', 'k')).toBe(300_000);
});

it('after a reset, a pipeline ends at a blocking command and takes no job', async () => {
  const { leader } = await startCluster();
  slowDown(leader, 'zincrby', 2);
  const commands = ['RPUSH jobs j', ...times(100, 'ZINCRBY scores 1 a'), 'BLPOP jobs 0', 'SET k v'];
  await sendAndVanish(leader, commands);
  await pass(1000);
  expect([await leader.command('LLEN', 'jobs'), await leader.command('GET', 'k')]).toEqual([
    1,
    null,
  ]);
});

describe('a pipeline that waits for its turn when its client closes its side', () => {
  const count = 300;

  /** Pauses a node even if it is busy, when the end of its work would normally resume it. */
  function pause(node: ScenarioNode): () => void {
    const resume = vi.spyOn(node.sim, 'resume').mockImplementation(() => {});
    node.pause();
    return () => {
      resume.mockRestore();
      node.resume();
    };
  }

  /** Returns once the first reply has arrived. */
  async function begin(id: string, { endsAtOnce }: { endsAtOnce: boolean }) {
    const cluster = await startCluster({ set: { 'election-timeout-ms': 1000 } });
    const node = cluster.node(id);
    slowDown(node, 'zincrby', 2);
    const client = await node.connect();
    client.socket.write('ZINCRBY scores 1 a\r\n'.repeat(count));
    if (endsAtOnce) client.socket.end();
    await once(client.socket, 'data');
    const [served] = node.server.clients.values();
    const errors = async () => (await client.rest()).match(/^-\w+/gm) ?? [];
    const score = async () => Number(await cluster.leader.command('ZSCORE', 'scores', 'a'));
    return { cluster, node, client, served: served!, errors, score };
  }

  it.each(['n1', 'n2'])('runs on %s although the leader pauses briefly', async (id) => {
    const { cluster, errors, score } = await begin(id, { endsAtOnce: true });
    const resume = pause(cluster.leader);
    await pass(700);
    resume();
    expect([await errors(), await score()]).toEqual([[], count]);
  });

  it('runs although the leader hands over its role', async () => {
    const { cluster, errors, score } = await begin('n1', { endsAtOnce: true });
    await cluster.changeLeader();
    expect([await errors(), await score()]).toEqual([[], count]);
  });

  it('waits no longer than other commands', async () => {
    const { node, errors } = await begin('n1', { endsAtOnce: true });
    node.parts.holds.hold();
    const startMs = now();
    expect(await errors()).toContain('-TRYAGAIN');
    expect(now() - startMs).toBeLessThan(2000);
  });

  it('does not wait if the client only gives up during the pause', async () => {
    const { node, client, served, score } = await begin('n1', { endsAtOnce: false });
    const resume = pause(node);
    const accepted = served.commands;
    await pass(600);
    client.socket.end();
    await pass(100);
    node.parts.holds.hold();
    resume();
    await pass(500);
    node.parts.holds.release();
    await client.rest();
    expect(await score()).toBe(accepted);
  });

  it.each([
    ['n1', true],
    ['n1', false],
    ['n2', true],
    ['n2', false],
  ])('does not run on %s after a failover (closed at once: %s)', async (id, endsAtOnce) => {
    const { cluster, client, served, score } = await begin(id, { endsAtOnce });
    const old = cluster.leader;
    const resume = pause(old);
    await pass(600);
    const accepted = served.commands;
    if (!endsAtOnce) client.socket.end();
    await pass(4000);
    resume();
    await client.rest();
    await until(() => !old.group.isLeader);
    await cluster.ready();
    expect(await score()).toBeLessThanOrEqual(accepted);
    expect(accepted).toBeLessThan(count);
  });

  it('does not run when a follower that was cut off returns', async () => {
    const { cluster, node, client, served, score } = await begin('n2', { endsAtOnce: true });
    cluster.isolate(node);
    await pass(100);
    const accepted = served.commands;
    await until(() => node.group.leader() === null);
    await pass(300);
    cluster.heal();
    await client.rest();
    expect(await score()).toBeLessThanOrEqual(accepted);
  });
});
