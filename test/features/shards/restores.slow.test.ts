/** A cluster that cannot know what it owns serves no slot and hands out no map. */
import { expect, it } from 'vitest';
import { rules } from '../../../src/statemachine/api/shards.js';
import { type Cluster, pass, startCluster, until } from '../../harness/scenario/index.js';
import {
  addShard,
  agreed,
  beginMove,
  moveSlots,
  rangeOfKey,
  restart,
  startShards,
  stateOf,
  statusAt,
} from '../../harness/scenario/shards.js';
import { backupOf, restoreOn } from '../../harness/sim/backups.js';

const one = { nodes: 1 };
/** The key `b` is in the first of two or three shards, and the key `a` in the last. */
const spread = { ...one, isSpread: true };
const shard = async ({ leader }: Cluster, ...words: string[]) =>
  String(await leader.command('TGCACHE', 'SHARD', ...words));
const repair = async (cluster: Cluster, ...words: string[]) =>
  JSON.parse(await shard(cluster, 'REPAIR', ...words));
const backUp = ({ leader }: Cluster) => backupOf(leader.sim);
const metrics = async ({ leader }: Cluster) => String((await leader.http('GET', '/metrics')).body);
const via = ({ leader }: Cluster) => ['VIA', `127.0.0.1:${leader.port}`];

async function epochAt({ leader }: Cluster, key: string): Promise<number> {
  const [position] = (await leader.command('TGCACHE', 'GET', key, key)) as string[];
  return Number(position!.split('@')[2] ?? 1);
}

async function expectNoService({ leader }: Cluster): Promise<void> {
  for (const words of [
    ['GET', 'a'],
    ['SET', 'b', 1],
    ['CLUSTER', 'SLOTS'],
    ['TGCACHE', 'SLOTS'],
  ]) {
    await expect(leader.command(...words)).rejects.toThrow(/^CLUSTERDOWN .* shard repair/);
  }
  await expect(leader.command('EVAL', "return redis.call('GET', 'a')", 0)).rejects.toThrow(
    /CLUSTERDOWN|non local/,
  );
  expect(await leader.command('CLUSTER', 'NODES')).toMatch(/^.*myself.* connected\n$/);
  expect(await leader.command('CLUSTER', 'INFO')).toMatch(/state:fail.*slots_ok:0/s);
  expect((await leader.http('GET', '/v1/keys/a')).status).toBe(503);
  expect((await leader.http('GET', '/readyz')).status).toBe(200);
}

it('an empty cluster with shard-name serves nothing until it is taken back', async () => {
  const [a, b] = await startShards(2, spread);
  const [{ id }, epoch] = [stateOf(b), await epochAt(b, 'a')];
  await restart(b, null, { 'shard-name': 'b' });
  await expectNoService(b);
  expect(await metrics(b)).toMatch(/shard_unserved_slots\{.*\} 16384/);
  const invitation = await shard(a, 'INVITE');
  await expect(shard(b, 'ENABLE', 'c')).rejects.toThrow('has shard-name b');
  await expect(shard(b, 'REJOIN', stateOf(a).id, invitation)).rejects.toThrow('has shard-name b');
  await shard(b, 'REJOIN', id, invitation, 'DRYRUN');
  expect(stateOf(b)).toBeNull();
  await shard(b, 'REJOIN', id, invitation);
  await expectNoService(b);
  expect(await repair(b)).toEqual({
    emptySlots: [[8192, 16_383]],
    droppedSlots: [],
    waitsFor: null,
  });
  expect(await epochAt(b, 'a')).toBeGreaterThan(epoch);
  expect((await statusAt(a.leader)).shards.map(({ report }) => report!.unnamedNodes)).toEqual([
    ['n1'],
    [],
  ]);
});

it('the calls of shards do not stop a cluster without shard-name', async () => {
  const [a, b] = await startShards(2, spread);
  const { id } = stateOf(b);
  await restart(b, null);
  await pass(3000);
  await expect(shard(b, 'REJOIN', id, await shard(a, 'INVITE'))).rejects.toThrow('has shard-name');
  expect(await b.leader.command('SET', 'b', 1)).toBe('OK');
  await b.leader.command('CONFIG', 'SET', 'shard-name', 'b');
  await expectNoService(b);
});

it('a shard-name that would not survive a restart counts as missing', async () => {
  const [a] = await startShards(1, one);
  await a.leader.command('CONFIG', 'SET', 'shard-name', 'a');
  expect((await statusAt(a.leader)).shards[0]!.report!.unnamedNodes).toEqual(['n1']);
  expect(JSON.parse(await shard(a, 'NAME')).startupNames).toEqual({ n1: '' });
});

it('disable overrides shard-name, but not in a backup', async () => {
  const [a] = await startShards(1, { ...one, set: { 'shard-name': 'a' } });
  const node = a.leader;
  await shard(a, 'DISABLE');
  await node.command('MSET', 'a', 1, 'b', 2);
  node.crash();
  await node.start();
  expect(await node.command('GET', 'a')).toBe('1');
  await restart(a, backUp(a));
  await expectNoService(a);
  await shard(a, 'DISABLE');
  expect(await node.command('MGET', 'a', 'b')).toEqual(['1', '2']);
});

/** Returns two shards, and backups of the first from before `enable` and from before `add`. */
async function grown() {
  const [a, b] = [await startCluster(one), await startCluster({ ...one, seed: 2 })];
  await a.leader.command('MSET', 'a', 'stale', 'b', 'stays');
  const ordinary = backUp(a);
  await shard(a, 'ENABLE', 'a');
  const alone = backUp(a);
  await addShard(a, b, 'b');
  await agreed([a, b]);
  await moveSlots(a, b, rangeOfKey('a'));
  await b.leader.command('SET', 'a', 'new');
  return { a, b, ordinary, alone };
}

it('a backup from before shards keeps only the keys of its slots', {
  tags: 'release',
}, async () => {
  const { a, b, ordinary } = await grown();
  const { id } = stateOf(a);
  await restart(a, ordinary, { 'shard-name': 'a' });
  await expectNoService(a);
  await shard(a, 'REJOIN', id, await shard(b, 'INVITE'));
  expect(await repair(a)).toEqual({
    emptySlots: [],
    droppedSlots: [rangeOfKey('a')],
    waitsFor: null,
  });
  expect(await a.leader.command('KEYS', '*')).toEqual(['b']);
});

it('a repair waits for the call of a shard that was added after the backup', {
  tags: 'release',
}, async () => {
  const { a, alone } = await grown();
  a.leader.crash();
  await pass(20_000);
  await restart(a, alone);
  expect((await repair(a)).droppedSlots).toEqual([rangeOfKey('a')]);
});

it('an outdated owner stops serving when it hears of the newer one', async () => {
  const { a, b, alone } = await grown();
  const unseen = b.leader;
  unseen.crash();
  await restart(a, alone);
  await repair(a);
  await unseen.start();
  await until(() => stateOf(a).contested !== undefined);
  await expect(a.leader.command('GET', 'a')).rejects.toThrow('another shard claims it too');
  await expect(beginMove(a, b, rangeOfKey('a'))).rejects.toThrow('shard repair');
  expect([await a.leader.command('GET', 'b'), await unseen.command('GET', 'a')]).toEqual([
    'stays',
    'new',
  ]);
  expect((await statusAt(unseen)).contestedSlots).toEqual([rangeOfKey('a')]);
  expect(await metrics(a)).toMatch(/shard_contested_slots\{.*\} 1\n/);
  expect((await repair(a)).droppedSlots).toEqual([rangeOfKey('a')]);
  await expect(a.leader.command('GET', 'a')).rejects.toThrow('MOVED');
  expect((await statusAt(unseen)).contestedSlots).toEqual([]);
});

it('restored keys stay if their newer owner has lost them', { tags: 'release' }, async () => {
  const [a, b, c] = await startShards(3, spread);
  await a.leader.command('SET', 'b', 'kept');
  const backups = [backUp(a), backUp(b)] as const;
  await moveSlots(a, b, rangeOfKey('b'));
  await agreed([a, b, c]);
  await Promise.all([restart(a, backups[0]), restart(b, backups[1])]);
  const { shards } = JSON.parse(await shard(a, 'PLAN'));
  expect(shards[0]).toMatchObject({ name: 'a', keptSlots: [rangeOfKey('b')], droppedSlots: [] });
  for (const cluster of [b, a]) expect((await repair(cluster)).emptySlots).toEqual([]);
  await agreed([a, b, c]);
  expect(await a.leader.command('GET', 'b')).toBe('kept');
});

it('tokens grow after 256 forgotten steps, and above a token that is given', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, one);
  const backups = [backUp(a), backUp(b)] as const;
  const restoreBoth = async (...words: string[]) => {
    await Promise.all([restart(a, backups[0]), restart(b, backups[1])]);
    for (const cluster of [a, b]) await repair(cluster, ...words);
    return epochAt(a, 'a');
  };
  const first = await epochAt(a, 'a');
  expect(await restoreBoth()).toBe(first + 257);
  await moveSlots(a, b, rangeOfKey('a'));
  const last = await epochAt(b, 'a');
  expect(last).toBe(first + 259);
  expect(await restoreBoth('EPOCH', String(last))).toBe(last + 1);
});

it('a refused repair of a copy writes nothing, and the copy works by itself', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, spread);
  await a.leader.command('SET', 'b', 'live');
  const copy = await startCluster({ ...one, seed: 3 });
  await restart(copy, backUp(a));
  await expectNoService(copy);
  // A repair of the copy would end this step.
  const step = { from: stateOf(a).id, step: 2 ** 50, slots: [rangeOfKey('b')], epoch: 9 };
  const { shards } = b.leader.machine;
  shards.use(rules.expect(stateOf(b), step, shards.facts)[0]);
  const before = [a, b, copy].map(stateOf);
  await expect(repair(copy, ...via(b))).rejects.toThrow('a still runs in another cluster');
  await expect(repair(b, ...via(copy))).rejects.toThrow('a still runs in another cluster');
  expect([a, b, copy].map(stateOf)).toEqual(before);
  await shard(copy, 'DISABLE');
  expect(await copy.leader.command('GETSET', 'b', 'test')).toBe('live');
  expect(await a.leader.command('GET', 'b')).toBe('live');
});

it('a copy does not replace a cluster that is loading, or has no leader', async () => {
  const [a] = await startShards(1);
  const copy = await startCluster({ ...one, seed: 3 });
  await restart(copy, backUp(a));
  const node = a.leader;
  await node.command('SAVE');
  for (const each of a.nodes) each.crash();
  node.disk.nextLoadMs = 10_000;
  await node.start();
  await expect(repair(copy)).rejects.toThrow(/loading.*may still run/);
  await pass(10_000);
  await expect(repair(copy)).rejects.toThrow(/^(?!.*loading).*may still run/);
  node.crash();
  expect((await repair(copy)).waitsFor).toBeNull();
});

it('a shard that is only loading is not given up', { tags: 'release' }, async () => {
  const [a, b] = await startShards(2, spread);
  const node = b.leader;
  const giveUp = () => a.leader.command('TGCACHE', 'SHARD', 'REPAIR', 'LOST', 'b');
  node.crash();
  node.disk.nextLoadMs = 60_000;
  await node.start();
  await expect(giveUp()).rejects.toThrow('a node of it runs');
  node.crash();
  expect(await giveUp()).toContain('"waitsFor":null');
});

it('a restore at the address of one node does not hide that the others run', {
  tags: 'release',
}, async () => {
  const [a] = await startShards(1);
  const node = a.leader;
  await restoreOn(node.sim, backUp(a), node.peerAddress);
  await node.start();
  await pass(5000);
  const repairNode = () => node.command('TGCACHE', 'SHARD', 'REPAIR');
  await expect(repairNode()).rejects.toThrow('a still runs in another cluster');
  for (const each of a.nodes) if (each !== node) each.crash();
  expect(await repairNode()).toContain('"waitsFor":null');
});

it('copies of all shards with another secret never name or change those in use', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, spread);
  const set = { 'cluster-secret': 'the secret of the test copies' };
  const [x, y] = [await startCluster({ ...one, set }), await startCluster({ ...one, set })];
  await Promise.all([restart(x, backUp(a)), restart(y, backUp(b))]);
  const before = [a, b].map(stateOf);
  await repair(x, ...via(y));
  await expect(x.leader.command('GET', 'a')).rejects.toThrow(`:${y.leader.port}`);
  await repair(y, ...via(x));
  await moveSlots(x, y, rangeOfKey('b'));
  expect([a, b].map(stateOf)).toEqual(before);
});

it('all nodes show a dead shard as failed until it is back', { tags: 'release' }, async () => {
  const [a, b] = await startShards(2, { isSpread: true });
  const expectShown = async (slots: number, nodes: number) => {
    for (const node of a.nodes) {
      const ask = async (word: string) => String(await node.command('CLUSTER', word));
      expect(await ask('INFO')).toMatch(
        new RegExp(`state:ok.*_ok:${16_384 - slots}.*_fail:${slots}`, 's'),
      );
      expect((await ask('NODES')).match(/,fail .* disconnected/g) ?? []).toHaveLength(nodes);
      expect((await ask('SHARDS')).match(/health,fail/g) ?? []).toHaveLength(nodes);
    }
  };
  for (const node of b.nodes) node.crash();
  await pass(6000);
  await expectShown(8192, 3);
  await a.changeLeader();
  await pass(500);
  await expectShown(8192, 3);
  expect(await a.leader.command('INCR', 'b')).toBe(1);
  await Promise.all(b.nodes.map((node) => node.start()));
  await b.ready();
  await pass(3000);
  await expectShown(0, 0);
});
