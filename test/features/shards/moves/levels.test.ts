/** Slots move from a new shard to one that was upgraded, and still works at a lower level. */
import { expect, it } from 'vitest';
import { newestLevel, oldestPeer } from '../../../../src/levels.js';
import { type Cluster, type Given, startCluster, until } from '../../../harness/scenario/index.js';
import {
  addShard,
  agreed,
  beginMove,
  moveSlots,
  rangeOfKey,
  startShards,
} from '../../../harness/scenario/shards.js';
import { byTier } from '../../../harness/tiers/by-tier.js';

const oldLevel = oldestPeer.level;
const oldDefaults = { 'maxmemory-policy': 'allkeys-tlru' };
const slot = rangeOfKey('k');

async function upgrade(node: Cluster['leader'], given: Given = {}) {
  await node.stop();
  node.sim.level = newestLevel();
  node.given = { ...node.given, ...given };
  await node.start();
}

/** Returns an old shard of two nodes of which some are upgraded, and a new one that has the key. */
async function grown(upgraded: number, given: Given = {}) {
  const [old] = await startShards(1, {
    nodes: 2,
    level: oldLevel,
    set: oldDefaults,
  });
  for (const node of old.nodes.slice(0, upgraded)) {
    await upgrade(node, given);
    await old.ready();
  }
  const added = await startCluster({ nodes: 1, seed: 2 });
  await addShard(old, added, 'b');
  await agreed([old, added]);
  await old.leader.command('MSET', 'k', 1, '{k}2', 2);
  await moveSlots(old, added, slot);
  return { old, added };
}

it('a shard of a release before the previous one is refused, with advice', async () => {
  const [a, b] = await startShards(2, { nodes: 1, level: oldLevel, set: oldDefaults });
  await upgrade(a.leader);
  const old = b.leader;
  await old.stop();
  // Only what it reports matters here, since a real one couldn't even read this log.
  old.sim.level = oldLevel - 1;
  await old.start();
  await Promise.all([a.ready(), b.ready()]);
  const advice = 'it runs a release that is too old: upgrade it to 0.15.0 or later';
  expect(await a.leader.command('TGCACHE', 'SHARD', 'STATUS')).toContain(advice);
  await expect(beginMove(a, b, slot)).rejects.toThrow(advice);
});

it('a move raises the level of its target, unless it is refused for another reason', async () => {
  const { old, added } = await grown(2);
  await old.leader.command('CONFIG', 'SET', 'maxkeys', 1);
  await expect(beginMove(added, old, slot)).rejects.toThrow(/^OOM/);
  expect(old.leader.group.level).toBe(oldLevel);
  await old.leader.command('CONFIG', 'SET', 'maxkeys', 0);
  await moveSlots(added, old, slot);
  expect(old.leader.group.level).toBe(newestLevel());
  expect(await old.leader.command('EXISTS', 'k')).toBe(1);
});

it.each(
  byTier({ quick: 1 }, [
    { upgraded: 2, raises: 'no', remedy: 'auto-raise-level is no' },
    { upgraded: 1, raises: 'yes', remedy: 'upgrade all its nodes' },
    { upgraded: 0, raises: 'yes', remedy: 'upgrade all its nodes' },
  ]),
)('a target with $upgraded upgraded nodes says $remedy', async ({ upgraded, raises, remedy }) => {
  const { old, added } = await grown(upgraded, { 'auto-raise-level': raises });
  await expect(beginMove(added, old, slot)).rejects.toThrow(`lower level: ${remedy}`);
  expect(old.leader.group.level).toBe(oldLevel);
});

it.each([
  { isDown: false, error: 'lower level: upgrade all its nodes' },
  { isDown: true, error: 'start or remove n3' },
])(
  'a move to two targets raises no level if one says $error',
  { tags: 'release' },
  async ({ isDown, error }) => {
    const olds = await startShards(2, { nodes: 3, level: oldLevel, set: oldDefaults });
    const [upgraded, behind] = olds;
    if (isDown) await behind.node('n3').stop();
    for (const shard of olds) {
      for (const node of shard.nodes.slice(0, shard === behind ? 2 : 3)) {
        await upgrade(node);
        await until(() => shard.nodes.some((each) => each.isRunning && each.group.isLeader));
      }
    }
    await upgraded.ready();
    const added = await startCluster({ nodes: 1, seed: 3 });
    await addShard(upgraded, added, 'c');
    await agreed([...olds, added]);
    await moveSlots(upgraded, added, [0, 1]);
    const words = [];
    for (const [number, target] of olds.entries()) {
      const id = String(await target.leader.command('CLUSTER', 'MYID'));
      words.push('SLOTSRANGE', number, number, 'NODE', id);
    }
    await expect(added.leader.command('CLUSTER', 'MIGRATESLOTS', ...words)).rejects.toThrow(error);
    expect(upgraded.leader.group.level).toBe(oldLevel);
  },
);
