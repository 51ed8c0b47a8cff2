/** `connect` over a whole cluster: each command is done once, whatever happens to the nodes. */

import { RESP_TYPES, type RedisClientType, TimeoutError, WatchError } from 'redis';
import { connect, TgcacheError, UncertainError } from 'tgcache';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  type Cluster,
  now,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const rounds = byTier({ usual: 3, full: 30 });
const inFlight = 200;

let cluster: Cluster;
beforeEach(async () => {
  const zones: Readonly<Record<string, string>> = { n1: 'a', n2: 'b', n3: 'c' };
  cluster = await startCluster({ set: (id) => ({ zone: zones[id]! }) });
  hostApplications();
});

async function restartAll(): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await cluster.ready();
}

type Options = Partial<Parameters<typeof connect>[0]>;

async function newClient(options: Options = {}): Promise<RedisClientType> {
  const client = await connect({ servers: cluster.urls, ...options });
  onTestFinished(() => {
    if (client.isOpen) client.destroy();
  });
  return client as unknown as RedisClientType;
}

/** Returns a client of this node. At first another one may answer sooner. */
async function clientOf(node: ScenarioNode): Promise<RedisClientType> {
  const client = await newClient({ preferred: node.url });
  await waitFor('the preferred node', async () => (await nodeOf(client)) === node || null);
  return client;
}

/** The node that a client talks to now. */
async function nodeOf(client: RedisClientType): Promise<ScenarioNode> {
  const text = await client.info('raft');
  return cluster.node(/node_id:(\S+)/.exec(text)![1]!);
}

/** Waits until the leader has an entry that is not committed yet. */
function untilLogged(): Promise<void> {
  const core = cluster.leader.sim.core!;
  return until(() => core.lastLogIndex > core.commitIndex);
}

/** All counts of so many INCRs that are sent at once, while `fault` happens. */
async function countThrough(client: RedisClientType, fault: () => unknown) {
  // The first write opens the session.
  await client.set('first', 'v');
  const counts = Array.from({ length: inFlight }, () => client.incr('n'));
  await untilLogged();
  await fault();
  return Promise.all(counts);
}

async function expectOnce(client: RedisClientType, counts: readonly number[]): Promise<void> {
  expect(new Set(counts).size).toBe(inFlight);
  const first = Math.min(...counts);
  expect(counts).toEqual(counts.map((_, at) => first + at));
  expect(await client.get('n')).toBe(String(first + inFlight - 1));
}

describe('each INCR is counted once, in its order,', () => {
  it(`when the leader is killed with ${inFlight} of them in flight, ${rounds} times`, async () => {
    const client = await newClient();
    for (let round = 0; round < rounds; round++) {
      const leader = cluster.leader;
      const counts = await countThrough(client, () => leader.crash());
      await expectOnce(client, counts);
      await restartAll();
    }
  });

  it('when the node of the client is killed, and the client returns to it', async () => {
    const [near] = cluster.followers;
    const client = await clientOf(near!);
    await expectOnce(client, await countThrough(client, () => near!.crash()));
    expect((await nodeOf(client)).id).not.toBe(near!.id);
    await restartAll();
    await waitFor('the preferred node', async () => (await nodeOf(client)) === near || null);
  });

  it('when the node of the client is paused', async () => {
    const [near] = cluster.followers;
    const client = await clientOf(near!);
    await expectOnce(client, await countThrough(client, () => near!.pause()));
  });

  it('when leadership is transferred', async () => {
    const client = await newClient();
    await expectOnce(client, await countThrough(client, () => cluster.changeLeader()));
  });

  it('when all nodes are killed and restarted', async () => {
    const client = await newClient({ commandOptions: { timeout: 60_000 } });
    const counts = await countThrough(client, async () => {
      for (const node of cluster.nodes) node.crash();
      await restartAll();
    });
    await expectOnce(client, counts);
  });
});

describe('a client of connect()', () => {
  it.each([2, 3] as const)('has the commands of node-redis over RESP%i', async (RESP) => {
    const client = await newClient({ RESP } as Options);
    await client.flushDb();
    expect(await client.set('k', 'v', { EX: 60 })).toBe('OK');
    expect(await client.mGet(['k', 'none'])).toEqual(['v', null]);
    expect(await client.multi().append('k', 'w').strLen('k').exec()).toEqual([2, 2]);
    expect(await client.multi().get('k').incr('m').execAsPipeline()).toEqual(['vw', 1]);
    const bytes = client.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer });
    expect(await bytes.get('k')).toEqual(Buffer.from('vw'));
    expect(await client.eval('return redis.call("incr", KEYS[1])', { keys: ['m'] })).toBe(2);
    await expect(client.incr('k')).rejects.toThrow('not an integer');
    await expect(client.multi().set('k', 'x').incr('k').exec()).rejects.toThrow(
      '1 commands failed',
    );
    for await (const keys of client.scanIterator()) expect(keys.sort()).toEqual(['k', 'm']);
  });

  it('stays in the selected database', async () => {
    const client = await newClient();
    await client.select(3);
    await client.set('k', 'in 3');
    (await nodeOf(client)).crash();
    expect(await client.get('k')).toBe('in 3');
    await client.multi().select(4).set('k', 'in 4').exec();
    expect(await client.get('k')).toBe('in 4');
    expect(await (await newClient({ database: 3 })).get('k')).toBe('in 3');
  });

  it('runs a transaction only if its watched keys did not change', async () => {
    const client = await newClient();
    const other = await newClient();
    await client.set('k', '1');
    await client.watch('k');
    await other.set('k', '2');
    await expect(client.multi().set('k', '3').exec()).rejects.toThrow(WatchError);
    await client.watch('k');
    (await nodeOf(client)).crash();
    await expect(client.multi().set('k', '3').exec()).rejects.toThrow(WatchError);
    expect(await client.get('k')).toBe('2');
    await client.watch('k');
    expect(await client.multi().set('k', '3').exec()).toEqual(['OK']);
  });

  it('adds the right sum with WATCH and EXEC while a leader is killed', async () => {
    const clients = await Promise.all(cluster.urls.map((preferred) => newClient({ preferred })));
    let [added, ends] = [0, false];
    await clients[0]!.set('w', '0');
    const adding = clients.map(async (client) => {
      while (!ends) {
        await client.watch('w');
        const sum = Number(await client.get('w')) + 1;
        const transaction = client.multi().set('w', `${sum}`);
        const isDone = transaction.exec().then(
          () => true,
          (error) => (error instanceof WatchError ? false : Promise.reject(error)),
        );
        if (await isDone) added++;
      }
    });
    const first = cluster.leader;
    await waitFor('sums', () => (added > 20 ? true : null));
    first.crash();
    const before = added;
    await waitFor('more sums', () => (added > before + 20 ? true : null));
    ends = true;
    await Promise.all(adding);
    expect(await clients[0]!.get('w')).toBe(String(added));
  });

  it('prefers the nodes of its zone, and discovers nodes that were not configured', async () => {
    const client = await newClient({ servers: [cluster.urls[0]!], zone: 'c' });
    await waitFor('the node of the zone', async () => (await nodeOf(client)).id === 'n3' || null);
  });

  it('continues its subscriptions at the next node', async () => {
    const client = await newClient();
    const heard: string[] = [];
    await client.subscribe('channel', (message) => heard.push(message));
    await client.pSubscribe('chan*', (message, channel) => heard.push(`${channel} ${message}`));
    cluster.leader.crash();
    await waitFor('both listeners', async () => {
      await client.publish('channel', 'hello');
      return (heard.includes('hello') && heard.includes('channel hello')) || null;
    });
    await client.unsubscribe('channel');
  });

  it('fails in time, and reports whether the command may have run', async () => {
    const patient = await newClient();
    await patient.set('n', '1');
    const client = patient.withCommandOptions({ timeout: 500 });
    for (const node of cluster.nodes) node.pause();
    const sentMs = now();
    const [write, read] = await Promise.allSettled([client.incr('n'), client.get('n')]);
    expect(now() - sentMs).toBeGreaterThanOrEqual(500);
    expect(now() - sentMs).toBeLessThan(700);
    expect(write).toMatchObject({ reason: expect.any(UncertainError) });
    expect(read).toMatchObject({ reason: expect.any(TimeoutError) });
    expect(read).toMatchObject({ reason: expect.any(TgcacheError) });
    expect(write).not.toMatchObject({ reason: expect.any(TimeoutError) });
  });

  it('sends no write twice that has no number', async () => {
    const client = await newClient({ exactlyOnce: false });
    const counts = Array.from({ length: inFlight }, () => client.incr('u'));
    const settled = Promise.allSettled(counts);
    await untilLogged();
    const leader = cluster.leader;
    leader.crash();
    const outcomes = await settled;
    const answered = outcomes.filter(({ status }) => status === 'fulfilled').length;
    for (const outcome of outcomes) {
      if (outcome.status === 'rejected') expect(outcome.reason).toBeInstanceOf(UncertainError);
    }
    const count = Number(await client.get('u'));
    expect(count).toBeGreaterThanOrEqual(answered);
    expect(count).toBeLessThanOrEqual(inFlight);
  });

  it.each([
    ['+@read', '+@write'],
    ['+@read', '+@write', '+command', '+cluster'],
  ])('serves a user who has %s %s %s %s', async (...rights) => {
    const rules = ['on', '>secret', '~app:*', 'resetchannels', '-@all', ...rights];
    await (await newClient()).sendCommand(['ACL', 'SETUSER', 'app', 'reset', ...rules]);
    const [preferred] = cluster.followers;
    const login = { username: 'app', password: 'secret' };
    const client = await newClient({ ...login, preferred: preferred!.url });
    expect(await client.set('app:k', 'v')).toBe('OK');
    expect(await client.get('app:k')).toBe('v');
    await expect(client.set('k', 'v')).rejects.toThrow('NOPERM');
  });

  it('resolves sent commands before it closes', async () => {
    const client = await newClient();
    const answer = client.set('k', 'v');
    await client.close();
    expect(await answer).toBe('OK');
    await expect(client.get('k')).rejects.toThrow('closed');
    await expect(client.get('k')).rejects.toBeInstanceOf(TgcacheError);
  });
});

describe('connect()', () => {
  it('reports which servers do not answer, and why', async () => {
    const timeout = { commandOptions: { timeout: 300 } };
    const port = 6001;
    const nobody = connect({ servers: [`redis://127.0.0.1:${port}`], ...timeout });
    await expect(nobody).rejects.toThrow(/127\.0\.0\.1:\d+: connect ECONNREFUSED/);
    const misspelt = { servers: cluster.urls, preffered: 'n1:1' } as object;
    await expect(connect(misspelt as never)).rejects.toThrow('option preffered: use preferred');
    await expect(connect({ servers: [] })).rejects.toThrow('name at least one');
    await expect(connect({ servers: 'n1' as never })).rejects.toThrow('servers must be a list');
    await expect(connect({ servers: ['127.0.0.1'] })).rejects.toThrow(
      "'127.0.0.1' is not redis://",
    );
  });

  it('reports a wrong password at once', async () => {
    const refused = connect({ servers: cluster.urls, username: 'nobody', password: 'x' });
    await expect(refused).rejects.toThrow('WRONGPASS');
  });
});

it.each(['n1', 'n2'])('leaves %s when its disk hangs, and runs each write once', async (id) => {
  const client = await clientOf(cluster.node(id));
  cluster.node(id).disk.hold();
  const fromMs = now();
  for (let count = 1; count <= 5; count++) expect(await client.incr('n')).toBe(count);
  expect(now() - fromMs).toBeLessThan(5000);
});
