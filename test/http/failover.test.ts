/** Requests at the other nodes while the leader is killed, and while another one takes over. */
import http from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Jobs } from '../../src/http/shapes/jobs.js';
import { full } from '../full.js';
import { waitFor } from '../system/harness.js';
import { type HttpCluster, startHttpCluster } from '../system/http-cluster.js';
import { exchange } from './world.js';

let world: HttpCluster;
const agent = new http.Agent({ keepAlive: true });
beforeAll(async () => {
  world = await startHttpCluster(['read-consistency=local']);
});
afterAll(async () => {
  agent.destroy();
  await world.cluster.destroy();
});

const send = (id: string, method: string, path: string, options = {}) =>
  exchange({ agent, port: world.ports.get(id)!, method, path, ...options });

async function followers(): Promise<readonly string[]> {
  const leader = await world.cluster.leader();
  return world.cluster.nodes.map(({ id }) => id).filter((id) => id !== leader);
}

/** What answers promised of the writes of one key, each of which adds one to it. */
interface Count {
  done: number;
  unknown: number;
  readonly seen: Set<number>;
}

/** One more, by whatever way; the status. */
type Adding = (id: string) => Promise<number>;

const incr: Adding = async (id) => (await send(id, 'GET', '/incr/incr')).status;

const swap: Adding = async (id) => {
  const { status, headers, body } = await send(id, 'GET', '/v1/keys/swap');
  if (status !== 200) return 503;
  const condition = { 'if-match': headers.etag! };
  const next = String(Number(body) + 1);
  return (await send(id, 'PUT', '/v1/keys/swap', { headers: condition, body: next })).status;
};

async function addWhile(disturb: (count: Count) => Promise<void>, adding: Adding): Promise<Count> {
  const count: Count = { done: 0, unknown: 0, seen: new Set() };
  let isOver = false;
  const workers = (await followers()).flatMap((id) => [id, id]);
  const all = workers.map(async (id) => {
    while (!isOver) {
      const status = await adding(id).catch(() => null);
      count.seen.add(status ?? 504);
      if (status === null || status === 504) count.unknown++;
      else if (status < 300) count.done++;
      // An election had made this node the leader, and it was killed.
      if (status === null) return;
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
  await waitFor('some writes', () => (count.done >= before + 10 ? true : null));
}

async function killLeader(count: Count): Promise<void> {
  await some(count);
  const leader = await world.cluster.leader();
  await world.cluster.kill(leader);
  await waitFor('another leader', async () =>
    (await world.cluster.leader()) !== leader ? true : null,
  );
  await some(count);
  world.cluster.restart(leader);
  await world.cluster.ready();
}

async function transferLeader(count: Count): Promise<void> {
  await some(count);
  const leader = await world.cluster.leader();
  expect((await send(leader, 'POST', '/v1/cluster/leader')).status).toBe(204);
  await some(count);
}

/** Expects that the key has the value that the answers promise. Returns their statuses. */
async function expectTrueAnswers(
  key: string,
  adding: Adding,
  disturb: (count: Count) => Promise<void>,
): Promise<ReadonlySet<number>> {
  const [id] = await followers();
  expect((await world.send(id!, 'PUT', `/v1/keys/${key}`, { body: '0' })).status).toBe(204);
  const { done, unknown, seen } = await addWhile(disturb, adding);
  const leader = await world.cluster.leader();
  const value = Number((await world.send(leader, 'GET', `/v1/keys/${key}`)).body);
  expect(value).toBeGreaterThanOrEqual(done);
  expect(value).toBeLessThanOrEqual(done + unknown);
  for (const status of seen) expect([200, 204, 412, 503, 504]).toContain(status);
  return seen;
}

const ways = [
  ['incr', incr],
  ['swap', swap],
] as const;

it.each(full ? ways : [ways[0]])('each answer to %s is true after a kill', async (key, adding) => {
  await expectTrueAnswers(key, adding, killLeader);
});

// If a node hangs during the transfer, an election follows, which leaves some results unknown.
it.runIf(full).each(ways)(
  'each answer to %s is true and certain while the leader is transferred',
  { retry: 2 },
  async (key, adding) => {
    expect(await expectTrueAnswers(key, adding, transferLeader)).not.toContain(504);
  },
);

it.runIf(full)('a job deletes only the counted keys while the leader is killed', async () => {
  const setMany = (from: number, to: number) => {
    const pairs = Array.from({ length: to - from }, (_, at) => [`job:${from + at}`, 'v']);
    return world.run('n1', ['MSET', ...pairs.flat()]);
  };
  await setMany(0, 8000);
  const counted = await world.send('n1', 'GET', '/v1/key-count?match=job:*');
  const { keys, until } = JSON.parse(counted.body.toString());
  expect(keys).toBe(8000);
  await setMany(7900, 8100);
  const order = JSON.stringify({ action: 'delete', match: 'job:*', until });
  const [id] = await followers();
  expect((await world.send(id!, 'POST', '/v1/jobs', { body: order })).status).toBe(201);
  const job = async () => {
    const { body } = await send(id!, 'GET', '/v1/jobs');
    return (JSON.parse(body.toString()) as Jobs).jobs[0]!;
  };
  await waitFor('some deletions', async () => ((await job()).done > 0 ? true : null));
  const leader = await world.cluster.leader();
  await world.cluster.kill(leader);
  const ended = await waitFor('its end', async () => {
    const now = await job();
    return now.state === 'done' ? now : null;
  });
  expect(ended).toMatchObject({ keys: 7900, done: 7900, notKnown: 0, spared: 200 });
  const left = await world.send(id!, 'GET', '/v1/key-count?match=job:*');
  expect(JSON.parse(left.body.toString()).keys).toBe(200);
  world.cluster.restart(leader);
  await world.cluster.ready();
});

it('a client with a sync token reads its own writes at each node', async () => {
  const nodes = world.cluster.nodes.map(({ id }) => id);
  for (let turn = 0; turn < 100; turn++) {
    const [writer, reader] = [nodes[turn % 3]!, nodes[(turn + 1) % 3]!];
    const written = await world.send(writer, 'GET', `/set/mine/${turn}`);
    const token = String(written.headers['upstash-sync-token']);
    const read = await world.send(reader, 'GET', '/get/mine', {
      headers: { 'upstash-sync-token': token },
    });
    expect(read.body.toString()).toBe(`{"result":"${turn}"}`);
  }
});
