/** What /v1/queues, the metrics and the list of clients report about queues. */

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import type { ClientPage } from '../../../src/features/inspection/shapes/clients.js';
import type { QueuePage } from '../../../src/features/inspection/shapes/queues.js';
import { pass, type ScenarioNode, startCluster, startNode } from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';

const set = { 'queue-stuck-ms': 3000 };
/** A node without clients finds and measures a queue within two seconds. */
const foundMs = 2500;
const stuckMs = foundMs + 3000;

async function get(node: ScenarioNode, path: string, user?: string): Promise<string> {
  const authorization = `Basic ${Buffer.from(`${user}:pw`).toString('base64')}`;
  const { status, body } = await node.http('GET', path, user ? { headers: { authorization } } : {});
  expect(status).toBe(200);
  return body.toString();
}

const pageOf = async (node: ScenarioNode, user?: string) =>
  JSON.parse(await get(node, '/v1/queues', user)) as QueuePage;

/** Returns the state of each queue, and of each group as `key/group`. */
async function states(node: ScenarioNode): Promise<Record<string, string>> {
  const pairs = (await pageOf(node)).queues.flatMap(({ key, state, groups }) =>
    groups.length === 0
      ? [[key, state]]
      : groups.map((each) => [`${key}/${each.name}`, each.state]),
  );
  return Object.fromEntries(pairs);
}

async function metrics(node: ScenarioNode, name: string, user?: string): Promise<string[]> {
  const lines = (await get(node, '/metrics', user)).split('\n');
  const start = `tgcache_${name}`;
  return lines.filter((line) => line.startsWith(start)).map((line) => line.slice(start.length));
}

/** Runs commands whose arguments are separated by spaces. */
async function run(node: ScenarioNode, ...lines: string[]): Promise<void> {
  const client = await node.connect();
  for (const line of lines) await client.call(...line.split(' '));
  client.close();
}

/** Starts a client that waits until the test ends, or until it is closed. */
async function wait(node: ScenarioNode, line: string) {
  const client = await node.connect();
  void Promise.allSettled([client.call(...line.split(' '))]);
  await pass(100);
  return client;
}

/** The commands that leave a list with this number of jobs, whose worker has left. */
const left = (key: string, jobs: number) => [
  `RPUSH ${key}${' job'.repeat(jobs + 1)}`,
  `BLPOP ${key} 0`,
];

describe('lists and sorted sets', () => {
  it('are stuck at every node while no worker takes their jobs', { tags: 'release' }, async () => {
    const cluster = await startCluster({ set });
    const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((id) => cluster.node(id));
    await run(n1!, 'RPUSH plain a', 'SET text a');
    await pass(foundMs);
    expect(await pageOf(n2!)).toMatchObject({ queues: [], total: 0, stuck: 0 });
    expect(await metrics(n2!, 'queue')).toEqual(['s 0']);

    await run(n1!, ...left('mail', 3), 'SELECT 2', 'ZADD timed 1 a 2 b', 'BZPOPMIN timed 0');
    for (const node of [n1!, n3!]) await wait(node, 'BLPOP idle 0');
    await pass(foundMs);
    expect(await states(n2!)).toEqual({ mail: 'ok', timed: 'ok', idle: 'ok' });
    await pass(3000);
    for (const node of [n1!, n2!, n3!]) {
      expect(await pageOf(node)).toMatchObject({
        stuck: 2,
        queues: [
          { key: 'mail', db: 0, type: 'list', length: 3, state: 'stuck', waiting: 0 },
          { key: 'timed', db: 2, type: 'zset', length: 1, state: 'stuck' },
          { key: 'idle', type: null, length: 0, state: 'ok', waiting: 2 },
        ],
      });
    }
    // The length stays the same, but there is a worker.
    await run(n1!, 'MULTI', 'LPOP mail', 'RPUSH mail job', 'EXEC');
    await pass(1000);
    expect(await states(n2!)).toMatchObject({ mail: 'ok', timed: 'stuck' });

    n3!.crash();
    await pass(1000);
    expect((await pageOf(n2!)).silent).toEqual(['n3']);
    await n3!.start();
    await pass(stuckMs + 2000);
    expect(await states(n3!)).toEqual({ mail: 'stuck', timed: 'stuck', idle: 'ok' });
  });

  it('grow while workers are too slow, but not after a burst, and are forgotten', {
    tags: 'release',
  }, async () => {
    const node = await startNode();
    await run(node, ...left('slow', 20), ...left('burst', 1));
    await pass(foundMs);
    await run(node, `RPUSH burst${' job'.repeat(100)}`);
    for (let round = 0; round < 9; round++) {
      await run(node, 'RPUSH slow a b c', 'LPOP slow', 'LPOP burst');
      await pass(10_000);
    }
    const { queues, growing } = await pageOf(node);
    expect([growing, ...queues]).toMatchObject([
      1,
      { key: 'slow', state: 'grows', length: 38, change: 12 },
      { key: 'burst', state: 'ok', length: 92, change: -6 },
    ]);
    expect(queues[0]!.history).toEqual([20, 22, 24, 26, 28, 30, 32, 34, 36, 38, 38]);
    expect(await metrics(node, 'queue_growing')).toContain('{db="0",key="slow"} 1');
    await run(node, 'DEL slow', 'SET burst text');
    await pass(65_000);
    expect(await states(node)).toEqual({});
  });

  it('are not stuck if they hold jobs in progress, or a reply with a TTL', async () => {
    const node = await startNode(set);
    await run(node, 'RPUSH jobs a', 'BLMOVE jobs active LEFT RIGHT 0');
    await run(
      node,
      ...left('reply', 1),
      'EXPIRE reply 100',
      ...left('long', 10),
      'EXPIRE long 100',
    );
    await wait(node, 'BLMOVE jobs active LEFT RIGHT 0');
    await pass(stuckMs);
    expect(await states(node)).toEqual({ jobs: 'ok', active: 'ok', reply: 'ok', long: 'stuck' });
    const waiting = await metrics(node, 'queue_waiting_workers');
    expect(waiting.filter((line) => !line.endsWith(' 0'))).toEqual(['{db="0",key="jobs"} 1']);
  });

  it('count the jobs that return when the node of a worker is lost', async () => {
    const cluster = await startCluster();
    const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((id) => cluster.node(id));
    await wait(n3!, 'BZMPOP 0 1 jobs MIN COUNT 5');
    n3!.pause();
    await run(n1!, 'ZADD jobs 1 a 2 b');
    n3!.crash();
    await pass(5000);
    expect((await pageOf(n2!)).queues).toMatchObject([{ key: 'jobs', length: 2, returned: 2 }]);
    expect(await metrics(n1!, 'queue_returned_jobs_total')).toEqual(['{db="0",key="jobs"} 2']);
    expect(await metrics(n1!, 'returned_jobs_total')).toEqual([' 2']);
  });
});

describe('consumer groups', () => {
  const create = (...names: string[]) => names.map((name) => `XGROUP CREATE s ${name} $ MKSTREAM`);
  const read = (name: string, more = '') => `XREADGROUP GROUP ${name} ann ${more}STREAMS s >`;

  it('are stuck without a worker that waits or polls at any node', {
    tags: 'release',
  }, async () => {
    const cluster = await startCluster({ set });
    const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((id) => cluster.node(id));
    await run(n1!, ...create('never', 'dead', 'waits', 'polls', 'done'), 'XADD s * a 1');
    await run(n1!, read('dead'), read('waits'), read('polls'), read('done', 'NOACK '));
    const worker = await wait(n3!, read('waits', 'BLOCK 0 '));
    for (let round = 0; round < 6; round++) {
      await pass(1000);
      await run(n2!, read('polls'));
    }
    const [stream] = (await pageOf(n2!)).queues;
    expect(stream).toMatchObject({ type: 'stream', length: 1, waiting: 1, state: 'ok' });
    expect(Math.round(stream!.oldestMs! / 1000)).toBe(6);
    expect(stream!.groups).toMatchObject([
      { name: 'dead', state: 'stuck', lag: 0, pending: 1, consumers: 1, waiting: 0 },
      { name: 'never', state: 'stuck', lag: 1, pending: 0, consumers: 0, seenMs: null },
      { name: 'polls', state: 'ok', pending: 1, waiting: 0 },
      { name: 'waits', state: 'ok', pending: 1, waiting: 1 },
      { name: 'done', state: 'ok', lag: 0, pending: 0 },
    ]);
    expect(await metrics(n1!, 'queue_group_lag')).toContain('{db="0",key="s",group="never"} 1');
    expect(await metrics(n1!, 'queue_group_pending')).toContain('{db="0",key="s",group="dead"} 1');

    worker.close();
    await run(n1!, 'XGROUP DESTROY s never', 'XGROUP DESTROY s polls');
    await pass(foundMs);
    expect(await states(n2!)).toEqual({ 's/dead': 'stuck', 's/waits': 'stuck', 's/done': 'ok' });
  });

  it('may have the workers that an older node reports without their group', async () => {
    const cluster = await startCluster({ set });
    const node = cluster.leader;
    await run(node, ...create('read', 'unread'), 'XADD s 1-1 a 1', read('read'));
    await pass(stuckMs);
    const older = { keys: [{ db: 0, key: 's', clients: 1 }], total: 1 };
    vi.spyOn(node.server.peerRpc, 'callAll').mockResolvedValue(new Map([['n2', older]]));
    expect(await states(node)).toEqual({ 's/read': 'ok', 's/unread': 'stuck' });
    expect(await pageOf(node)).toMatchObject({ queues: [{ waiting: 1, oldestMs: null }] });
  });

  it('are stuck although their lag is unknown', async () => {
    const node = await startNode(set);
    await run(node, ...create('g'), ...[1, 2, 3].map((id) => `XADD s ${id} a 1`), 'XDEL s 2');
    await pass(stuckMs);
    expect((await pageOf(node)).queues[0]!.groups).toMatchObject([{ lag: null, state: 'stuck' }]);
  });

  it('are all measured in steps, up to a limit, and have few series', async () => {
    const most = { watchedGroupsMax: 40, watchedQueuesMax: 8, queueSeriesMax: 2 };
    onTestFinished(useLimits({ ...most, queueMeasureItems: 5, queueSearchRecords: 3 }));
    const node = await startNode(set);
    await node.connect();
    const names = Array.from({ length: 35 }, (_, at) => `g${'\0'.repeat(at % 3)}${at >> 1}`);
    await run(node, ...create(...names, 'x'.repeat(2000)), 'XADD s * a 1');
    await run(node, ...[1, 2, 3, 4].flatMap((jobs) => left(`q${jobs}`, jobs)));
    await pass(stuckMs);
    const page = await pageOf(node);
    expect(page).toMatchObject({ total: 5, stuck: 39, isPartial: false });
    expect(page.queues.find(({ key }) => key === 's')).toMatchObject({ moreGroups: 1 });
    const lines = ['{db="0",key="q4"} 4', '{db="0",key="q3"} 3', ' 4'];
    expect(await metrics(node, 'queue_length')).toEqual(lines);
    expect((await metrics(node, 'queue_stuck')).at(-1)).toBe(' 37');

    await run(node, ...create(...'abcdefghij'), ...[...'abcdef'].flatMap((key) => left(key, 1)));
    await pass(stuckMs);
    expect(await pageOf(node)).toMatchObject({ total: 8, isPartial: true });
    const watched = [...node.use(features.inspection).queueWatch.all].find(
      ({ key }) => key === 's',
    );
    expect(watched!.groups!.size).toBe(40);
  });
});

describe('names', () => {
  it('are only shown to users who may read them', async () => {
    const node = await startNode(set);
    await run(
      node,
      'ACL SETUSER ann on >pw ~own* +@all -xinfo',
      'ACL SETUSER monitoring on >pw +info',
      'ACL SETUSER names on >pw +info %R~* +type +xinfo|groups',
      ...left('own', 1),
      ...left('secret', 2),
      'XGROUP CREATE own:s secret $ MKSTREAM',
      'XADD own:s * a 1',
      'XGROUP CREATE own:t secret $ MKSTREAM',
    );
    await wait(node, 'BLPOP secret:1 own:1 0');
    await wait(node, 'XREADGROUP GROUP secret c BLOCK 0 STREAMS own:t >');
    await pass(stuckMs);
    expect(await pageOf(node, 'ann')).toMatchObject({ total: 4, hidden: 2, stuck: 3 });
    for (const path of ['/v1/queues', '/metrics', '/v1/clients']) {
      expect(await get(node, path)).toContain('secret');
      expect(await get(node, path, 'ann')).not.toContain('secret');
    }
    expect(await metrics(node, 'queue_stuck', 'monitoring')).toEqual([' 3']);
    expect(await metrics(node, 'queue_stuck', 'names')).toEqual(await metrics(node, 'queue_stuck'));

    const waits = async (user?: string) => {
      const { clients } = JSON.parse(await get(node, '/v1/clients', user)) as ClientPage;
      return clients.flatMap(({ waits }) => waits ?? []);
    };
    const [pop, read] = await waits();
    expect(pop).toMatchObject({ command: 'blpop', keys: ['secret%3A1', 'own%3A1'], group: null });
    expect(read).toMatchObject({ command: 'xreadgroup', keys: ['own%3At'], group: 'secret' });
    expect(Math.round((read!.since - pop!.since) / 100)).toBe(1);
    expect(await waits('ann')).toMatchObject([{ keys: ['own%3A1'], moreKeys: 1 }, { group: null }]);
  });

  it('stay text, and different, in labels', async () => {
    const node = await startNode();
    const names = ['a%22%5C%0A%7D', 'caf%C3%A9', 'caf%E9', 'caf%25E9'];
    for (const name of names) {
      await node.http('POST', `/xgroup/create/${name}/${name}/0/mkstream`);
    }
    await pass(foundMs);
    const labels = ['a\\"\\\\%0A}', 'café', 'caf%E9', 'caf%25E9'];
    const lines = labels.map((label) => `{db="0",key="${label}",group="${label}"} 0`);
    expect(await metrics(node, 'queue_group_lag')).toEqual([...lines, ' 0']);
    expect((await pageOf(node)).queues.map(({ key }) => key)).toEqual(names);
  });
});
