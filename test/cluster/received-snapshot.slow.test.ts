/** A follower that gets a snapshot: what it holds, and what it answers meanwhile. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { parseInfo } from '../../src/admin/client/info.js';
import { TgError } from '../../src/errors.js';
import { pass, startCluster, until } from '../harness/scenario/index.js';
import { useLimits } from '../harness/sim/profile.js';
import { SimSnapshotStore } from '../harness/sim/sim-disk.js';
import { byTier } from '../harness/tiers/by-tier.js';

const long = 'x'.repeat(8_000_000);

/** Starts a cluster in which the test decides when n3 needs a snapshot, and when it loads it. */
async function start(set: Record<string, string> = {}) {
  onTestFinished(useLimits({ logTailBytes: 1000, logWindowBytesMax: 1000, logMarkBytes: 100 }));
  const cluster = await startCluster({ set });
  const [leader, follower] = [cluster.leader, cluster.node('n3')];
  await leader.command('SET', 'key', 'old', 'EX', 1000);
  await leader.command('RPUSH', 'list', 2, 1);
  await leader.command('XADD', 'stream', '1-0', 'a', 1);
  await leader.command('XGROUP', 'CREATE', 'stream', 'group', 0);
  await cluster.equalDigest();
  const disks = {
    isLoading: false,
    mayLoad: false,
    mayEnd: true,
    fault: null as Error | null,
    send: (chunks: Uint8Array[]) => chunks,
  };
  const { read } = SimSnapshotStore.prototype;
  const spy = vi.spyOn(SimSnapshotStore.prototype, 'read');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function* (this: SimSnapshotStore, meta) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of read.call(this, meta)) chunks.push(chunk);
    if (Reflect.get(this, 'disk') !== follower.disk) return yield* disks.send(chunks);
    disks.isLoading = true;
    await until(() => disks.mayLoad);
    if (disks.fault !== null) throw disks.fault;
    yield* chunks;
    if (!disks.mayEnd) await until(() => disks.mayEnd);
  });
  const fallBehind = async () => {
    cluster.isolate(follower);
    await leader.command('SET', 'key', 'new');
    await leader.command('XADD', 'stream', '2-0', 'b', 2);
    for (let at = 0; at < 20; at++) await leader.command('SET', 'filler', 'x'.repeat(1000));
    await pass(4000);
    await leader.command('SAVE');
    cluster.heal();
  };
  const beginLoad = async () => {
    await fallBehind();
    await until(() => disks.isLoading);
  };
  return { cluster, leader, follower, disks, fallBehind, beginLoad };
}

it('releases the old keys before it loads the new ones, and clients wait for those', async () => {
  const { cluster, follower, disks, beginLoad } = await start();
  const blocked = follower.command('XREAD', 'BLOCK', 0, 'STREAMS', 'stream', '1-0');
  await pass(100);
  await beginLoad();
  expect(follower.machine.keyspace.stats.allocatedBytes).toBe(0);
  const lines = ['GET key', 'DBSIZE', 'SORT list', 'SORT list BY no GET #', 'SETRANGE filler 0 y'];
  const replies = [...lines, 'CLUSTER COUNTKEYSINSLOT 12539'].map((line) =>
    follower.command(...line.split(' ')),
  );
  const applied = follower.command('TGCACHE', 'APPLIED');
  const oldIndex = follower.machine.appliedIndex;
  await pass(500);
  disks.mayLoad = true;
  expect(await Promise.all(replies)).toEqual(['new', 4, ['1', '2'], ['2', '1'], 1000, 1]);
  expect(await blocked).toEqual([['stream', [['2-0', ['b', '2']]]]]);
  expect(((await applied) as number[])[0]).toBeGreaterThan(oldIndex);
  await cluster.equalDigest();
});

it('shows how much of the snapshot it has loaded', { tags: 'release' }, async () => {
  const { cluster, follower, disks, beginLoad } = await start();
  const field = async (name: string) =>
    parseInfo(String(await follower.command('INFO', 'replication'))).get(name);
  await beginLoad();
  expect(await field('master_sync_loaded_bytes')).toBe('0');
  Object.assign(disks, { mayLoad: true, mayEnd: false });
  await pass(1000);
  expect(await field('master_sync_loaded_bytes')).toBe(await field('master_sync_read_bytes'));
  disks.mayEnd = true;
  await cluster.equalDigest();
  expect(await field('master_sync_loaded_bytes')).toBeUndefined();
});

it('serves operators during a long load, and lets waits time out', {
  tags: 'release',
}, async () => {
  const { cluster, follower, disks, beginLoad } = await start({
    maxmemory: '10mb',
    'maxmemory-policy': 'allkeys-tlru',
    'slowlog-log-slower-than': '0',
  });
  const blocked = follower.command('XREAD', 'BLOCK', 20_000, 'STREAMS', 'none', '$');
  await follower.command('GET', 'key');
  await beginLoad();
  expect((await follower.info('everything')).get('master_sync_in_progress')).toBe('1');
  for (const line of ['SAVE', 'DEBUG RELOAD', 'MEMORY STATS', 'MEMORY DOCTOR', 'CLUSTER INFO']) {
    await follower.command(...line.split(' '));
  }
  const pages = ['figures', 'queues', 'waited-keys', 'busiest-keys', 'cluster/nodes', 'log'];
  for (const path of ['/metrics', ...pages.map((page) => `/v1/${page}`)]) {
    expect((await follower.http('GET', path)).status, path).toBe(200);
  }
  await expect(follower.command('GET', 'key')).rejects.toThrow('TRYAGAIN');
  expect(await blocked).toBeNull();
  await pass(20_000);
  const ofKeys = ['eviction', 'keys', 'folders', 'key-count', 'key-facts/key', 'key-history/key'];
  const answers = ofKeys.map((page) => follower.http('GET', `/v1/${page}`));
  await pass(200);
  disks.mayLoad = true;
  for (const { status } of await Promise.all(answers)) expect(status).toBe(200);
  await cluster.equalDigest();
  follower.crash({ powerLoss: true });
  await follower.start();
  await cluster.ready();
  await cluster.equalDigest();
});

it('finishes a reply and a view that began on the old state', { tags: 'release' }, async () => {
  const { cluster, leader, follower, disks, beginLoad } = await start();
  await leader.command('SET', 'long', long);
  const client = await follower.connect();
  client.socket.pause();
  const reply = client.call('GET', 'long');
  await pass(3000);
  const [early, late] = [follower.machine.openSnapshot(), follower.machine.openSnapshot()];
  const chunks: Buffer[] = [];
  for (let chunk = early.next(); chunk !== null; chunk = early.next())
    chunks.push(Buffer.from(chunk));
  await beginLoad();
  client.socket.resume();
  expect((await reply) === long).toBe(true);
  expect(chunks.every((chunk) => chunk.equals(late.next()!))).toBe(true);
  disks.mayLoad = true;
  await cluster.equalDigest();
});

it('keeps the old keys for local reads until the new ones are loaded', {
  tags: 'release',
}, async () => {
  const { cluster, follower, disks, beginLoad } = await start({
    'read-consistency': 'local',
    'max-staleness-ms': '60000',
  });
  const { keyspace } = follower.machine;
  await beginLoad();
  expect(await follower.command('GET', 'key')).toBe('old');
  disks.mayLoad = true;
  await cluster.equalDigest();
  expect(await follower.command('GET', 'key')).toBe('new');
  expect(keyspace.stats.allocatedBytes).toBe(0);
});

it.each<[string, (chunks: Uint8Array[]) => Uint8Array[]]>(
  byTier({ quick: 1 }, [
    ['cut short', (chunks) => chunks.slice(0, -1)],
    ['checksum', (chunks) => [...chunks.slice(0, -1), Uint8Array.from(chunks.at(-1)!).fill(7, 16)]],
    ['order', (chunks) => [...chunks.slice(0, -2), ...chunks.slice(-2).reverse()]],
  ]),
)('keeps its state and its disk if a snapshot is damaged: %s', async (fault, damage) => {
  const { cluster, follower, disks, fallBehind } = await start();
  const { keyspace } = follower.machine;
  disks.send = damage;
  await fallBehind();
  await until(() => JSON.stringify(follower.log).includes(`keyspace: ${fault}`));
  expect([keyspace.isReleased, follower.disk.snapshots]).toEqual([false, 0]);
  disks.send = (chunks) => chunks;
  disks.mayLoad = true;
  await cluster.equalDigest();
});

it('stops without a reply if its disk does not return the snapshot', {
  tags: 'release',
}, async () => {
  const { follower, disks, beginLoad } = await start();
  await beginLoad();
  const refused = expect(follower.command('GET', 'key')).rejects.toThrow();
  await pass(100);
  follower.disk.flipped = true;
  disks.fault = new TgError('CORRUPT', 'a chunk fails its checksum');
  disks.mayLoad = true;
  await refused;
  expect(follower.failure?.code).toBe('CORRUPT');
});

it.each(byTier({ quick: 1 }, ['stop', 'crash'] as const))(
  'starts with the snapshot after a %s in its load',
  async (end) => {
    const { cluster, follower, disks, beginLoad } = await start();
    await beginLoad();
    await follower[end]();
    disks.mayLoad = true;
    await follower.start();
    await cluster.ready();
    expect(await follower.command('GET', 'key')).toBe('new');
    expect(follower.failure).toBeNull();
  },
);
