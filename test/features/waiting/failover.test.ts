/** Workers that wait for jobs at all nodes while the leader moves or is killed. */

import { connect } from 'tgcache';
import { beforeEach, describe, expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../../harness/scenario/index.js';

let cluster: Cluster;

beforeEach(async () => {
  cluster = await startCluster();
});

async function blocked(node: ScenarioNode, count: number): Promise<void> {
  await waitFor(`${count} clients that wait at ${node.id}`, async () => {
    const info = await node.info('clients');
    return Number(info.get('blocked_clients')) === count || null;
  });
}

describe.each(['leader', 'follower'])('a client that waits at the %s', (role) => {
  it('is served in its turn, by pushes at any node', async () => {
    const leader = cluster.leader;
    const [follower, other] = cluster.followers as [ScenarioNode, ScenarioNode];
    const at = role === 'leader' ? leader : follower;
    const first = at.command('BLPOP', 'k', '0');
    await blocked(at, 1);
    // A follower counts the client before the leader knows it. This write follows its report.
    await at.command('SET', 'reported', '1');
    const second = other.command('BLPOP', 'k', '0');
    await blocked(other, 1);
    await other.command('RPUSH', 'k', '1');
    expect(await first).toEqual(['k', '1']);
    await at.command('EVAL', "redis.call('rpush', 'k', 2)", '0');
    expect(await second).toEqual(['k', '2']);
  });

  it('keeps waiting when the leader changes', async () => {
    const leader = cluster.leader;
    const [follower] = cluster.followers as [ScenarioNode];
    const at = role === 'leader' ? leader : follower;
    const answer = at.command('BRPOP', 'moved', '0');
    await blocked(at, 1);
    const next = await cluster.changeLeader();
    await next.command('RPUSH', 'moved', 'job');
    expect(await answer).toEqual(['moved', 'job']);
  });
});

/** A node that was killed refuses connections for a while. */
async function afterPause(error: unknown): Promise<null> {
  expect(String(error)).toMatch(/ECONNREFUSED|connection was closed|UNCERTAIN|TRYAGAIN|LOADING/);
  await pass(20);
  return null;
}

/** Pushes numbered jobs at a node until it is stopped, and returns the acknowledged ones. */
async function produce(node: ScenarioNode, isOver: () => boolean) {
  const acknowledged: string[] = [];
  for (let nth = 0; !isOver(); nth++) {
    const reply = await node.command('RPUSH', 'jobs', `${node.id}-${nth}`).catch(afterPause);
    await pass(5);
    if (typeof reply === 'number') acknowledged.push(`${node.id}-${nth}`);
  }
  return acknowledged;
}

async function consume(node: ScenarioNode, jobs: Set<string>, isOver: () => boolean) {
  const client = await node.connect();
  while (!isOver()) {
    const reply = await client.reply('BLPOP', 'jobs', '0.2').catch(() => undefined);
    // Only the connection to a killed node may end.
    if (reply === undefined) return expect(node.isRunning).toBe(false);
    if (Array.isArray(reply)) jobs.add(String(reply[1]));
    else expect(reply).toBe(null);
  }
}

/** Connects to a node, and to the others while it is lost. */
function connectTo(node: ScenarioNode) {
  return connect({ servers: cluster.urls, preferred: node.url });
}

/** Takes jobs with a client of connect() until one of them is `end`. */
async function consumeOnce(node: ScenarioNode, jobs: string[]): Promise<void> {
  const client = await connectTo(node);
  for (let job = ''; job !== 'end'; ) {
    job = (await client.blPop('once', 0))!.element;
    jobs.push(job);
  }
  await client.close();
}

async function produceOnce(node: ScenarioNode, isOver: () => boolean): Promise<string[]> {
  const client = await connectTo(node);
  const jobs: string[] = [];
  for (let nth = 0; !isOver(); nth++) {
    await client.rPush('once', `${nth}`);
    jobs.push(`${nth}`);
    await pass(5);
  }
  await client.close();
  return jobs;
}

it('every acknowledged job reaches a worker although the leader is killed', {
  tags: 'release',
}, async () => {
  const leader = cluster.leader;
  hostApplications();
  const jobs = new Set<string>();
  let [isPushed, isOver] = [false, false];
  const all = cluster.nodes;
  const workers = all.flatMap((node) => [1, 2, 3].map(() => consume(node, jobs, () => isOver)));
  const producers = all.map((node) => produce(node, () => isPushed));
  const once: string[] = [];
  const workersOnce = all.map((node) => consumeOnce(node, once));
  const producerOnce = produceOnce(leader, () => isPushed);
  await waitFor('jobs', async () => jobs.size > 100 || null);
  leader.crash();
  const before = jobs.size;
  await waitFor('jobs after the failover', async () => jobs.size > before + 100 || null);
  await leader.start();
  await cluster.ready();
  isPushed = true;
  const acknowledged = (await Promise.all(producers)).flat();
  await waitFor('the last jobs', async () => acknowledged.every((job) => jobs.has(job)) || null);
  isOver = true;
  await Promise.all(workers);
  // With connect(), each job reaches exactly one worker.
  const ends = workersOnce.map(() => 'end');
  const pushed = await producerOnce;
  await cluster.leader.command('RPUSH', 'once', ...ends);
  await Promise.all(workersOnce);
  expect(once.sort()).toEqual([...pushed, ...ends].sort());
  await cluster.ready();
  await cluster.equalDigest();
});
