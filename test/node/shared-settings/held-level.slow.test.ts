/** With `auto-raise-level no`, only the operator ends an upgrade. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { newestLevel, oldestPeer } from '../../../src/levels.js';
import { Consensus } from '../../../src/node/consensus/consensus.js';
import {
  type Given,
  pass,
  placeCluster,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';

const held = { 'auto-raise-level': 'no' };

const previous = oldestPeer.level;
const newerCommand = ['TGCACHE', 'SESSION', 'ORDERED'];

async function upgraded(nodes: number, given: Given) {
  const cluster = await startCluster({ nodes, level: previous });
  for (const node of cluster.nodes) {
    await node.stop();
    node.sim.level = newestLevel();
    node.given = { ...node.given, ...given };
    await node.start();
    await cluster.ready();
  }
  return cluster;
}

const rises = ({ log }: ScenarioNode) =>
  log.filter(({ text }) => text.includes('level has risen')).map(({ fields }) => fields);

it('newer features are refused until TGCACHE RAISE-LEVEL, which each node logs', async () => {
  const cluster = await upgraded(2, held);
  for (const node of cluster.nodes) {
    const client = await node.connect();
    const replies = await client.pipeline([['SET', 'k', 1], newerCommand]);
    expect(String(replies)).toMatch(/^OK,.*send TGCACHE RAISE-LEVEL/);
  }
  await pass(2000);
  expect(cluster.leader.group.level).toBe(previous);
  expect(await cluster.followers[0]!.command('TGCACHE', 'RAISE-LEVEL')).toBe(newestLevel());
  for (const node of cluster.nodes) {
    expect(await node.command(...newerCommand)).toBeTypeOf('string');
    expect(rises(node)).toEqual([{ from: previous, to: newestLevel() }]);
  }
});

it('a new cluster does not log a level rise', async () => {
  const { nodes, leader } = await startCluster();
  await pass(2000);
  expect([leader.group.level, nodes.flatMap(rises)]).toEqual([newestLevel(), []]);
});

it('a restart does not log a rise again', async () => {
  const cluster = await upgraded(1, held);
  const { leader } = cluster;
  await leader.command('TGCACHE', 'RAISE-LEVEL');
  const before = rises(leader);
  leader.crash();
  await leader.start();
  await cluster.ready();
  expect([leader.group.level, rises(leader)]).toEqual([newestLevel(), before]);
});

it('an hour does not raise the level until the setting allows it', {
  tags: 'release',
}, async () => {
  const { leader } = await upgraded(1, held);
  await pass(3_700_000);
  expect(leader.group.level).toBe(previous);
  await leader.command('CONFIG', 'SET', 'auto-raise-level', 'yes');
  await pass(5000);
  expect(rises(leader).at(-1)).toEqual({ from: previous, to: newestLevel() });
});

it('a new cluster still starts at the level of its nodes', async () => {
  const { leader } = await startCluster({ set: held });
  expect(leader.group.level).toBe(newestLevel());
});

/** Returns a stopped cluster that has logged its first settings, but not its level. */
async function interrupted(set: Given) {
  const raise = vi.spyOn(Consensus.prototype, 'raiseLevel').mockReturnValue(true);
  onTestFinished(() => raise.mockRestore());
  const cluster = placeCluster({ set });
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await until(() => cluster.nodes.every(({ machine }) => machine.settingsInitialised));
  expect(cluster.leader.group.level).toBe(1);
  for (const node of cluster.nodes) await node.command('SAVE');
  for (const node of cluster.nodes) node.crash();
  raise.mockRestore();
  return cluster;
}

it.each([{}, held])('the next leader logs the level that the first has lost: %j', async (set) => {
  const cluster = await interrupted(set);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await cluster.ready();
  await pass(2000);
  expect(cluster.leader.group.level).toBe(newestLevel());
});

it('an older member that the first leader missed can return after its upgrade', async () => {
  const cluster = await interrupted({});
  const older = cluster.node('n3');
  older.sim.level = previous;
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const leader = await cluster.changeLeader(cluster.node('n1'));
  await pass(2000);
  await older.stop();
  older.sim.level = newestLevel();
  await older.start();
  await pass(3000);
  expect(leader.group.level).toBe(previous);
});

it('a command only raises the level if it needs that', async () => {
  const { leader } = await upgraded(1, {});
  await leader.command('CONFIG', 'SET', 'notify-keyspace-events', 'Ko');
  expect(leader.group.level).toBe(previous);
  await leader.command(...newerCommand);
  expect(leader.group.level).toBe(newestLevel());
});
