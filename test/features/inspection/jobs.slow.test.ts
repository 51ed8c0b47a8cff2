/** What is done to many keys at once: the count before it, the job, and what it leaves alone. */

import { beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import { changeKeys } from '../../../src/features/inspection/jobs/key-changes.js';
import type { Job, Jobs, KeyCount } from '../../../src/features/inspection/shapes/jobs.js';
import {
  type Cluster,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { generator } from '../../raft/support.js';
import { holdAnswers } from '../http/requests.js';

let cluster: Cluster;
let node: ScenarioNode;
beforeAll(async () => {
  cluster = await startCluster();
  node = cluster.leader;
});
beforeEach(async () => {
  await run('FLUSHALL');
});

const logIn = (name: string) => ({
  authorization: `Basic ${Buffer.from(`${name}:pw`).toString('base64')}`,
});

async function run(...words: string[]): Promise<unknown> {
  const { status, body } = await node.http('POST', '/', { body: JSON.stringify(words) });
  expect([status, body.toString()]).toEqual([200, expect.anything()]);
  return JSON.parse(body.toString()).result;
}

async function setMany(prefix: string, count: number, ...more: string[]): Promise<void> {
  const commands = Array.from({ length: count }, (_, at) => [
    'SET',
    `${prefix}${at}`,
    'v',
    ...more,
  ]);
  const { status } = await node.http('POST', '/pipeline', { body: JSON.stringify(commands) });
  expect(status).toBe(200);
}

async function count(query: string): Promise<KeyCount> {
  const { status, body } = await node.http('GET', `/v1/key-count?${query}`);
  expect(status).toBe(200);
  return JSON.parse(body.toString());
}

async function begin(order: object, headers = {}): Promise<Job> {
  const { status, body } = await node.http('POST', '/v1/jobs', {
    body: JSON.stringify(order),
    headers,
  });
  expect([status, body.toString()]).toEqual([201, expect.anything()]);
  return JSON.parse(body.toString());
}

async function jobs(headers = {}): Promise<readonly Job[]> {
  const { status, body } = await node.http('GET', '/v1/jobs', { headers });
  expect(status).toBe(200);
  return (JSON.parse(body.toString()) as Jobs).jobs;
}

function ended({ id }: Job): Promise<Job> {
  return waitFor('the end of the job', async () => {
    const job = (await jobs()).find((each) => each.id === id)!;
    return ['done', 'stopped', 'failed'].includes(job.state) ? job : null;
  });
}

it('a count returns what the user needs to know before the job', async () => {
  await setMany('s:', 30, 'EX', '60');
  await setMany('t:', 20);
  expect(await count('match=s:*')).toMatchObject({ keys: 30, soonGone: 30 });
  const all = await count('');
  expect(all).toMatchObject({ keys: 50, soonGone: 30, until: expect.any(String) });
  expect(new Set(all.samples).size).toBe(5);
  expect(await count('match=none')).toMatchObject({ keys: 0, samples: [] });
});

it('a count with a fence stops loads under the literal prefix, or says why not', async () => {
  const [position] = (await node.command('TGCACHE', 'GET', 'k')) as string[];
  const fill = (key: string) => node.command('SET', key, 'v', 'IFUNCHANGED', position!);
  expect(await count('match=s*')).not.toHaveProperty('whyNotFenced');
  await run('ACL', 'SETUSER', 'unfenced', 'on', '>pw', '~*', '+@all', '-tgcache|fence');
  const headers = logIn('unfenced');
  const { body } = await node.http('GET', '/v1/key-count?match=s*&fence', { headers });
  expect(JSON.parse(String(body)).whyNotFenced).toMatch(/^NOPERM/);
  expect(await fill('s*:1')).toBe('OK');
  expect((await count('match=s%5C*:%5B12%5D*&fence')).whyNotFenced).toBeNull();
  expect([await fill('s*:2'), await fill('s:2')]).toEqual([null, 'OK']);
  expect((await count('match=*s&fence')).whyNotFenced).toBeNull();
  expect(await fill('rows')).toBeNull();
});

it.each([
  [{ action: 'delete', match: 's:*' }, [null, 'OK']],
  [{ action: 'delete', match: '*:1' }, [null, null]],
  [{ action: 'delete', match: 's:*', fence: false }, ['OK', 'OK']],
  [{ action: 'persist', match: 's:*' }, ['OK', 'OK']],
])('after the job %j, loads in progress get %j', async (order, replies) => {
  const [position] = (await node.command('TGCACHE', 'GET', 's:1')) as string[];
  const fill = (key: string) => node.command('SET', key, 'v', 'IFUNCHANGED', position!);
  await ended(await begin(order));
  expect([await fill('s:1'), await fill('t:1')]).toEqual(replies);
});

it('a user who may not fence can still delete, and is told about the fence', async () => {
  await run('ACL', 'SETUSER', 'unfenced', 'on', '>pw', '~*', '+@all', '-tgcache|fence');
  await setMany('s:', 2);
  const job = await begin({ action: 'delete', match: 's:*' }, logIn('unfenced'));
  expect(job.whyNotFenced).toMatch(/^NOPERM/);
  expect(await ended(job)).toMatchObject({ state: 'done', done: 2 });
});

describe('a job', () => {
  it('deletes the counted keys, and none that were set later', async () => {
    await setMany('s:', 500);
    await setMany('other:', 10);
    const { until: moment } = await count('match=s:*');
    await setMany('s:new', 7);
    await run('APPEND', 's:3', 'more');
    await run('EXPIRE', 's:4', '100');
    const job = await begin({ action: 'delete', match: 's:*', until: moment });
    expect(job).toMatchObject({ node: 'n1', user: 'default', match: 's%3A%2A', state: 'counts' });
    expect(await ended(job)).toMatchObject({ state: 'done', keys: 498, done: 498, spared: 9 });
    expect(await run('DBSIZE')).toBe(19);
    expect(await run('GET', 's:3')).toBe('vmore');
  });

  it('skips keys that change while it runs', async () => {
    await setMany('s:', 1000);
    const client = await node.connect();
    const job = await begin({ action: 'delete', match: 's:*' });
    const { keyspace } = node.machine;
    const random = generator(1);
    const saved = new Set<string>();
    // Between the look at a key and its deletion, too.
    while (keyspace.size > saved.size) {
      const key = Buffer.from(`s:${random(1000)}`);
      const slot = keyspace.find(key, 0, key.length);
      if (slot >= 0 && !saved.has(String(key))) {
        const length = await client.call('APPEND', String(key), '+');
        // The job may have come first, and then APPEND has created the key again.
        if (length === 2) saved.add(String(key));
        else await client.call('DEL', String(key));
      }
      await pass(0.5);
    }
    const { done, spared } = await ended(job);
    expect(saved.size).toBeGreaterThan(0);
    expect([done, spared]).toEqual([1000 - saved.size, saved.size]);
    for (const key of saved) expect(await run('EXISTS', key)).toBe(1);
  });

  it('sets or removes the TTL of keys', async () => {
    await setMany('s:', 100);
    const expire = await begin({ action: 'expire', match: 's:*', ttlMs: 50_000 });
    expect(await ended(expire)).toMatchObject({ done: 100 });
    expect(await run('PTTL', 's:7')).toBeGreaterThan(40_000);
    await run('PERSIST', 's:8');
    const persist = await begin({ action: 'persist', match: 's:*' });
    expect(await ended(persist)).toMatchObject({ keys: 99, done: 99 });
    expect(await run('PTTL', 's:7')).toBe(-1);
  });

  it('waits while there is no leader, and can be stopped', async () => {
    await setMany('s:', 300);
    cluster.isolate(node);
    await until(() => node.group.leader() === null);
    const { status } = await node.http('POST', '/v1/jobs', {
      body: JSON.stringify({ action: 'delete', match: 's:*' }),
    });
    expect(status).toBe(503);
    cluster.heal();
    await cluster.ready();
    const job = await begin({ action: 'delete', match: 's:*' });
    cluster.isolate(node);
    await until(() => node.use(features.inspection).jobs.reports.at(-1)!.state === 'waits');
    cluster.heal();
    await cluster.changeLeader(node);
    expect(await ended(job)).toMatchObject({ state: 'done', done: 300 });
    await setMany('s:', 300);
    const next = await begin({ action: 'delete', match: 's:*' });
    const release = holdAnswers(cluster);
    const stopped = await node.http('POST', `/v1/jobs/${next.id}/stop`);
    expect(stopped.status).toBe(204);
    release();
    expect((await ended(next)).state).toBe('stopped');
    expect(await run('DBSIZE')).toBeGreaterThan(0);
    expect((await node.http('POST', `/v1/jobs/${next.id}/stop`)).status).toBe(404);
  });
});

describe('the permissions of the user who started it', () => {
  const makeUser = (name: string, ...rules: string[]) =>
    run('ACL', 'SETUSER', name, 'on', '>pw', ...rules);

  it('apply to each key', async () => {
    await makeUser('cleaner', '+@all', '%R~s:*', '~s:1*');
    await setMany('s:', 20);
    await setMany('t:', 20);
    const job = await begin({ action: 'delete', match: '*' }, logIn('cleaner'));
    expect(await ended(job)).toMatchObject({ user: 'cleaner', done: 11, refused: 9 });
    expect(await run('DBSIZE')).toBe(29);
  });

  it.each(
    byTier({ quick: 1 }, [
      [['-del'], "NOPERM User cleaner has no permissions to run the 'del' command"],
      [['resetkeys', '~other:*'], 'NOPERM No permissions to access a key'],
    ]),
  )('end it when they are lost midway: %j', async (rules, why) => {
    await makeUser('cleaner', 'reset', 'on', '>pw', '+@all', '~*');
    for (const part of ['a', 'b', 'c', 'd']) await setMany(`s:${part}`, 1000);
    const job = await begin({ action: 'delete', match: 's:*' }, logIn('cleaner'));
    await until(() => node.use(features.inspection).jobs.reports.at(-1)!.done > 0);
    await makeUser('cleaner', ...rules);
    const last = await ended(job);
    expect(last).toMatchObject({ state: 'failed', why, keys: 4000 });
    expect(await run('DBSIZE')).toBe(4000 - last.done);
    expect(last.done).toBeLessThan(4000);
  });

  it.each(['ACL DELUSER cleaner', 'ACL SETUSER cleaner off', 'ACL SETUSER cleaner resetpass >new'])(
    'end with the login that began the job: %s',
    async (command) => {
      await makeUser('cleaner', 'resetpass', '>pw', '+@all', '~*');
      await setMany('s:', 2000);
      const job = await begin({ action: 'delete', match: '*' }, logIn('cleaner'));
      await run(...command.split(' '));
      const why = 'the login that began it has ended';
      expect(await ended(job)).toMatchObject({ state: 'stopped', why });
      expect(await run('DBSIZE')).toBeGreaterThan(0);
    },
  );

  it('determine who sees it and may stop it', async () => {
    await makeUser('other', '+@all', '-client', '~*');
    await setMany('s:', 10);
    const { id } = await ended(await begin({ action: 'delete', match: 's:*' }));
    expect((await jobs(logIn('other'))).map((job) => job.id)).not.toContain(id);
    const headers = logIn('other');
    expect((await node.http('POST', `/v1/jobs/${id}/stop`, { headers })).status).toBe(404);
    await makeUser('reader', '+@read', '~*');
    const body = JSON.stringify({ action: 'delete', match: 's:*' });
    const refused = await node.http('POST', '/v1/jobs', { body, headers: logIn('reader') });
    expect(refused.status).toBe(403);
  });
});

it.each([
  [{ action: 'drop', match: '*' }, 400],
  [{ action: 'delete' }, 400],
  [{ action: 'delete', match: '*', ttlMs: 5 }, 400],
  [{ action: 'expire', match: '*' }, 400],
  [{ action: 'expire', match: '*', ttlMs: 0.5 }, 400],
  [{ action: 'delete', match: '*', db: 99 }, 400],
  [{ action: 'delete', match: '*', mtach: '*' }, 400],
  [{ action: 'delete', match: '*', until: 7 }, 400],
  [{ action: 'delete', match: '*', fence: 'no' }, 400],
  [{ action: 'delete', match: '*', until: '7-7' }, 409],
])('%j is refused with the cause', async (order, status) => {
  const answer = await node.http('POST', '/v1/jobs', { body: JSON.stringify(order) });
  expect(answer.status).toBe(status);
  expect(JSON.parse(answer.body.toString()).error).toMatch(/\w{3}/);
});

it('a job names the reason for which its transaction was refused', async () => {
  const why = "NOTHOME keys that begin with 'k:' are written in the cluster 'eu'";
  const refused = new Error(`EXECABORT Transaction discarded because of: ${why}`);
  const worker = {
    ask: async (name: string) => (name === 'EXEC' ? refused : 'QUEUED'),
    client: { session: { watch: () => {} } },
  };
  const ending = await changeKeys(worker as never, [], 'delete', null);
  expect(ending).toEqual({ kind: 'refused', why });
});

it('a job that scans keys for long is not idle', async () => {
  await run('CONFIG', 'SET', 'timeout', '1');
  await setMany('s:', 5);
  const { keyScans } = node.use(features.inspection);
  const look = keyScans.schedule.bind(keyScans);
  const spy = vi.spyOn(keyScans, 'schedule').mockImplementation(async (scan, isOver) => {
    const untilMs = now() + 2500;
    while (now() < untilMs && !isOver()) await pass(20);
    return look(scan, isOver);
  });
  const job = await begin({ action: 'delete', match: 's:*' });
  expect(await ended(job)).toMatchObject({ state: 'done', done: 5 });
  spy.mockRestore();
  await run('CONFIG', 'SET', 'timeout', '0');
});
