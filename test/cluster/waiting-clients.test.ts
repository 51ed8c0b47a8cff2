/** Workers that wait for jobs at all nodes while the leader moves or is killed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'tgcache';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../system/harness.js';
import { PlainClient } from '../system/plain-client.js';

let cluster: TestCluster;
const clients: PlainClient[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.destroy();
});

function open(id: string): PlainClient {
  const client = new PlainClient([cluster.port(id)], cluster.port(id));
  clients.push(client);
  return client;
}

async function blocked(id: string, count: number): Promise<void> {
  await waitFor(`${count} clients that wait at ${id}`, async () => {
    const info = await cluster.info(id, 'clients');
    return Number(info.get('blocked_clients')) === count || null;
  });
}

describe.each(['leader', 'follower'])('a client that waits at the %s', (role) => {
  it('is served in its turn, by pushes at any node', async () => {
    const leader = await cluster.leader();
    const [follower, other] = (await cluster.followers()) as [string, string];
    const at = role === 'leader' ? leader : follower;
    const first = open(at).command('BLPOP', 'k', '0');
    await blocked(at, 1);
    // A follower counts the client before the leader knows it. This write follows its report.
    await cluster.command(at, 'SET', 'reported', '1');
    const second = open(other).command('BLPOP', 'k', '0');
    await blocked(other, 1);
    await cluster.command(other, 'RPUSH', 'k', '1');
    expect(await first).toEqual(['k', '1']);
    await cluster.command(at, 'EVAL', "redis.call('rpush', 'k', 2)", '0');
    expect(await second).toEqual(['k', '2']);
  });

  it('keeps waiting when the leader changes', async () => {
    const leader = await cluster.leader();
    const [follower] = (await cluster.followers()) as [string];
    const at = role === 'leader' ? leader : follower;
    const answer = open(at).command('BRPOP', 'moved', '0');
    await blocked(at, 1);
    const next = await cluster.changeLeader();
    await cluster.command(next, 'RPUSH', 'moved', 'job');
    expect(await answer).toEqual(['moved', 'job']);
  });
});

/** A node that was killed refuses connections for a while. */
const afterPause = () => sleep(20, null);

/** Pushes numbered jobs at a node until it is stopped, and returns the acknowledged ones. */
async function produce(client: PlainClient, name: string, isOver: () => boolean) {
  const acknowledged: string[] = [];
  for (let nth = 0; !isOver(); nth++) {
    const reply = await client.command('RPUSH', 'jobs', `${name}-${nth}`).catch(afterPause);
    if (typeof reply === 'number') acknowledged.push(`${name}-${nth}`);
  }
  return acknowledged;
}

async function consume(client: PlainClient, jobs: Set<string>, isOver: () => boolean) {
  while (!isOver()) {
    const reply = await client.command('BLPOP', 'jobs', '0.2').catch(afterPause);
    if (Array.isArray(reply)) jobs.add(String(reply[1]));
    // Only the connection to a killed node may end.
    else expect(reply).toBe(null);
  }
}

/** Connects to a node, and to the others while it is lost. */
function connectTo(id: string) {
  const urlOf = (node: string) => `redis://127.0.0.1:${cluster.port(node)}`;
  return connect({ servers: cluster.ids.map(urlOf), preferred: urlOf(id) });
}

/** Takes jobs with a client of connect() until one of them is `end`. */
async function consumeOnce(id: string, jobs: string[]): Promise<void> {
  const client = await connectTo(id);
  for (let job = ''; job !== 'end'; ) {
    job = (await client.blPop('once', 0))!.element;
    jobs.push(job);
  }
  await client.close();
}

async function produceOnce(id: string, isOver: () => boolean): Promise<string[]> {
  const client = await connectTo(id);
  const jobs: string[] = [];
  for (let nth = 0; !isOver(); nth++) {
    await client.rPush('once', `${nth}`);
    jobs.push(`${nth}`);
  }
  await client.close();
  return jobs;
}

it('every acknowledged job reaches a worker although the leader is killed', async () => {
  const leader = await cluster.leader();
  const jobs = new Set<string>();
  let [isPushed, isOver] = [false, false];
  const all = cluster.ids;
  const workers = all.flatMap((id) => [1, 2, 3].map(() => consume(open(id), jobs, () => isOver)));
  const producers = all.map((id) => produce(open(id), id, () => isPushed));
  const once: string[] = [];
  const workersOnce = all.map((id) => consumeOnce(id, once));
  const producerOnce = produceOnce(leader, () => isPushed);
  await waitFor('jobs', async () => jobs.size > 100 || null);
  await cluster.kill(leader);
  const before = jobs.size;
  await waitFor('jobs after the failover', async () => jobs.size > before + 100 || null);
  cluster.restart(leader);
  isPushed = true;
  const acknowledged = (await Promise.all(producers)).flat();
  await waitFor('the last jobs', async () => acknowledged.every((job) => jobs.has(job)) || null);
  isOver = true;
  await Promise.all(workers);
  // With connect(), each job reaches exactly one worker.
  const ends = workersOnce.map(() => 'end');
  const pushed = await producerOnce;
  await cluster.command(await cluster.leader(), 'RPUSH', 'once', ...ends);
  await Promise.all(workersOnce);
  expect(once.sort()).toEqual([...pushed, ...ends].sort());
  await cluster.ready();
  await cluster.equalDigest();
}, 120_000);
