/** With `read-consistency lease-all`, every node answers reads from its own memory. */
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../src/agreed-limits.js';
import { now, pass, placeCluster, startCluster } from '../harness/scenario/index.js';
import type { TestNode } from '../harness/scenario/test-node.js';
import { byTier } from '../harness/tiers/by-tier.js';

const leases = { 'read-consistency': 'lease-all' };

async function timed(work: Promise<unknown>): Promise<[result: unknown, ms: number]> {
  const begunMs = now();
  return [await work, now() - begunMs];
}

/** Reads at these nodes until each has a lease. */
async function getLeases(...nodes: readonly TestNode[]): Promise<void> {
  for (let round = 0; round < 4; round++) {
    await Promise.all(nodes.map((node) => node.command('GET', 'any')));
    await pass(30);
  }
  for (const node of nodes) expect(await node.command('INFO', 'raft')).toContain('lease_held:1');
}

/** The nodes are 40 ms from each other, there and back. */
async function distant() {
  const cluster = await startCluster({ set: leases });
  Object.assign(cluster.links, { delayMinMs: 20, delayMaxMs: 20 });
  await cluster.leader.command('MSET', 'a', '1', 'b', '1');
  await getLeases(...cluster.nodes);
  return { cluster, leader: cluster.leader, follower: cluster.followers[0]! };
}

it('a distant node answers at once, also while other keys are written', async () => {
  const { leader, follower } = await distant();
  const written = (await leader.connect()).call('SET', 'b', '2');
  await pass(25);
  for (const node of [leader, follower]) {
    expect(await timed(node.command('GET', 'a'))).toEqual(['1', expect.closeTo(0, -1)]);
  }
  await written;
  expect(await follower.command('GET', 'b')).toBe('2');
});

it('a distant node answers HTTP at once, also while other keys are written', async () => {
  const { leader, follower } = await distant();
  const written = (await leader.connect()).call('SET', 'b', '2');
  await pass(25);
  const [answer, ms] = await timed(follower.http('GET', '/v1/keys/a'));
  expect(answer).toMatchObject({ status: 200 });
  expect(ms).toBeLessThan(10);
  await written;
  const tagAt = async (node: TestNode) => (await node.http('GET', '/v1/keys/b')).headers.etag;
  expect(await tagAt(follower)).toBe(await tagAt(leader));
});

it.each(
  byTier({ quick: 1 }, [
    ['SET a 2', 'GET a', '2'],
    ['RENAME b a2', 'MGET a a2', ['1', '1']],
    ['MOVE a 1', 'EXISTS a', 0],
    ['SET c 1', 'DBSIZE', 3],
    ['FLUSHALL', 'GET a', null],
    ["EVAL redis.call('DEL','a') 0", 'GET a', null],
    ['SORT none STORE a', 'EXISTS a', 0],
    ['SET c 1', "EVAL_RO return(redis.call('GET','c')) 0", '1'],
  ]),
)('after %s at the leader, %s at a holder has its effect', async (write, read, reply) => {
  const { leader, follower } = await distant();
  await leader.command(...write.split(' '));
  expect(await follower.command(...read.split(' '))).toEqual(reply);
});

it('a transaction that only reads sees the last write at a holder', async () => {
  const { leader, follower } = await distant();
  const client = await follower.connect();
  await client.call('MULTI');
  await client.call('GET', 'a');
  await leader.command('SET', 'a', '2');
  expect(await client.call('EXEC')).toEqual(['2']);
});

it('a holder runs no read with rights that were taken away', async () => {
  const { leader, follower } = await distant();
  await leader.command('ACL', 'SETUSER', 'app', 'on', 'nopass', '~*', '+@all');
  const client = await follower.connect();
  await client.call('AUTH', 'app', 'x');
  await getLeases(follower);
  await leader.command('ACL', 'SETUSER', 'app', '-get');
  await expect(client.call('GET', 'a')).rejects.toThrow(/NOPERM/);
});

it('a field is not read after its deadline', async () => {
  const { leader, follower } = await distant();
  await leader.command('HSETEX', 'h', 'PX', 250, 'FIELDS', 1, 'f', 'v');
  await leader.command('HSET', 'h', 'g', 'v');
  await getLeases(follower);
  while ((await leader.command('HGET', 'h', 'f')) !== null) await pass(1);
  expect(await follower.command('HGET', 'h', 'f')).toBeNull();
});

it('a connection that always has a read under way comes to use the lease', async () => {
  const { follower } = await distant();
  await pass(agreedLimits.leaseMs);
  const client = await follower.connect();
  const reads: Promise<[unknown, number]>[] = [];
  for (let sent = 0; sent < 100; sent++) {
    reads.push(timed(client.call('GET', 'a')));
    await pass(10);
  }
  const late = (await Promise.all(reads)).slice(20);
  expect(late).toEqual(late.map(() => ['1', expect.closeTo(0, -1)]));
});

it('a read under a lease follows the earlier commands of its connection', async () => {
  const { leader, follower } = await distant();
  for (const node of [leader, follower]) {
    await getLeases(node);
    const client = await node.connect();
    const before = Number(await client.call('GET', 'a'));
    const sent = [client.call('INCR', 'a'), client.call('GET', 'a')];
    await pass(5);
    sent.push(client.call('GET', 'a'), client.call('INCR', 'a'), client.call('GET', 'a'));
    expect((await Promise.all(sent)).map(Number)).toEqual([1, 1, 1, 2, 2].map((n) => before + n));
  }
});

it('a key that has lost its default TTL has none at a holder', { tags: 'release' }, async () => {
  const { leader, follower } = await distant();
  await leader.command('CONFIG', 'SET', 'default-ttl', 1000);
  const keys = Array.from({ length: 2 * agreedLimits.sweepPerEntryMax }, (_, nth) => `job:${nth}`);
  await leader.command('MSET', ...keys.flatMap((key) => [key, 'v']));
  await getLeases(leader, follower);
  await leader.command('CONFIG', 'SET', 'keep-prefixes', 'job:');
  const last = keys.at(-1)!;
  while ((await leader.command('TTL', last)) !== -1) {
    void follower.command('GET', 'a');
    await pass(5);
  }
  expect(await follower.command('TTL', last)).toBe(-1);
});

describe('the pause of writes', () => {
  async function pauseAfter(
    set: Record<string, string>,
    harm: (cluster: Awaited<ReturnType<typeof startCluster>>) => unknown,
  ): Promise<number> {
    const cluster = await startCluster({ set });
    const writer = cluster.followers[0]!;
    for (const node of cluster.nodes) await node.command('GET', 'a');
    await pass(10);
    harm(cluster);
    await pass(5);
    const [reply, ms] = await timed(writer.command('SET', 'a', '1'));
    expect(reply).toBe('OK');
    return ms;
  }

  it.each(['leader', 'follower'])(
    'requirement 40: is one lease when the %s is killed',
    async (role) => {
      const ms = await pauseAfter(leases, ({ leader, followers }) =>
        (role === 'leader' ? leader : followers[1]!).crash(),
      );
      expect(ms).toBeGreaterThan(0.9 * agreedLimits.leaseMs);
      expect(ms).toBeLessThan(agreedLimits.leaseMs + 50);
    },
  );

  it.each(byTier({ quick: 1 }, ['leader', 'follower']))(
    'is short when the %s is stopped',
    async (role) => {
      const ms = await pauseAfter(leases, ({ leader, followers, links }) => {
        // With equal delays, messages keep their order, as they do on a real connection.
        links.delayMinMs = links.delayMaxMs;
        void (role === 'leader' ? leader : followers[1]!).stop();
      });
      expect(ms).toBeLessThan(50);
    },
  );

  it('is at most 550 ms when the disk of a holder hangs and it renews its lease', async () => {
    const { leader, followers } = await startCluster({ set: leases });
    const holder = followers[0]!;
    await getLeases(holder);
    holder.disk.hold();
    let pauseMs = 0;
    void timed(leader.command('SET', 'a', '1')).then(([, ms]) => (pauseMs = ms));
    const reader = await holder.connect();
    while (pauseMs === 0) await Promise.all([reader.call('GET', 'b'), pass(10)]);
    expect(pauseMs).toBeGreaterThan(agreedLimits.leaseMs);
    expect(pauseMs).toBeLessThan(550);
  });

  it('is short without leases when the leader is killed', async () => {
    expect(await pauseAfter({}, ({ leader }) => leader.crash())).toBeLessThan(
      agreedLimits.leaseMs / 2,
    );
  });
});

it('INFO, the metrics and the nodes of the console say who holds a lease', async () => {
  const { leader, follower } = await distant();
  follower.pause();
  await leader.command('SET', 'a', '2');
  follower.resume();
  expect(await leader.command('INFO', 'raft')).toMatch(/lease_waits_ms:n2=[1-3]\d\d\b/);
  await getLeases(leader);
  const metrics = String((await leader.http('GET', '/metrics')).body);
  expect(metrics).toMatch(/^tgcache_lease_held 1$/m);
  expect(metrics).toMatch(/^tgcache_lease_reads_total [1-9]/m);
  expect(metrics).toMatch(/^tgcache_lease_wait_seconds_total\{holder="n2"\} 0\.[1-3]/m);
  const { nodes } = JSON.parse(String((await leader.http('GET', '/v1/cluster/nodes')).body));
  expect(nodes[0].says.lease).toMatchObject({ isHeld: true, waitedMs: { n2: expect.any(Number) } });
});

describe.each(['leader', 'follower'] as const)('the lease of a suspended %s ends', (role) => {
  it.each(
    byTier({ quick: 1 }, [
      ['the uptime', 0],
      ['only the wall clock', 1],
    ]),
  )('if %s shows the suspend', async (_, lostShare) => {
    const { cluster, [role]: node } = await distant();
    const reader = await node.connect();
    await getLeases(node);
    const fromMs = now();
    node.pause();
    cluster.isolate(node);
    const other = cluster.followers[1]!;
    while ((await other.command('SET', 'a', '2')) !== 'OK') await pass(50);
    node.sim.suspendedMs += now() - fromMs;
    node.sim.lostMs += lostShare * (now() - fromMs);
    const read = reader.call('GET', 'a');
    node.resume();
    await pass(100);
    cluster.heal();
    expect(await read).toBe('2');
  });
});

it('a holder whose clock runs 5% slow gives up its lease before a write completes', async () => {
  const cluster = placeCluster({ set: leases });
  const holder = cluster.node('n3');
  Object.assign(holder.sim, { rate: 0.95 });
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const leader = await cluster.changeLeader(cluster.node('n1'));
  await leader.command('SET', 'a', '1');
  const reader = await holder.connect();
  await getLeases(holder);
  cluster.isolate(holder);
  const written = leader.command('SET', 'a', '2');
  expect(await reader.call('GET', 'a')).toBe('1');
  await written;
  const read = reader.call('GET', 'a');
  await pass(100);
  cluster.heal();
  expect(await read).toBe('2');
});

it('a lease that is on its way during a suspend is not used, and the next one is', async () => {
  const { cluster, leader, follower } = await distant();
  await pass(2 * agreedLimits.leaseMs);
  const first = (await follower.connect()).call('GET', 'a');
  await pass(10);
  const fromMs = now();
  follower.pause();
  await pass(100);
  cluster.isolate(follower);
  await leader.command('SET', 'a', '2');
  follower.sim.suspendedMs += now() - fromMs;
  follower.sim.lostMs += now() - fromMs;
  follower.resume();
  await first;
  const second = follower.command('GET', 'a');
  await pass(100);
  cluster.heal();
  expect(await second).toBe('2');
  await pass(10 * agreedLimits.leaseMs);
  await getLeases(follower);
});

it('a suspend counts towards max-staleness-ms', async () => {
  const set = { 'read-consistency': 'local', 'max-staleness-ms': '1000' };
  const cluster = await startCluster({ set });
  const follower = cluster.followers[0]!;
  await cluster.leader.command('SET', 'a', '1');
  await pass(500);
  expect(await follower.command('GET', 'a')).toBe('1');
  follower.pause();
  cluster.isolate(follower);
  await pass(1100);
  follower.sim.suspendedMs += 1100;
  follower.resume();
  await expect(follower.command('GET', 'a')).rejects.toThrow(/^TRYAGAIN/);
});
