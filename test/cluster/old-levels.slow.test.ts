/** How data below the oldest peer's level comes up, and what a node does while it has to wait. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { newestLevel, oldestPeer, thisBuild } from '../../src/levels.js';
import { Consensus } from '../../src/node/consensus/consensus.js';
import { backupOf } from '../harness/scenario/backups.js';
import {
  type Cluster,
  type Given,
  pass,
  placeCluster,
  type ScenarioNode,
  startCluster,
  until,
} from '../harness/scenario/index.js';

const held = { 'auto-raise-level': 'no' };
const evicting = { 'maxmemory-policy': 'allkeys-tlru', maxkeys: '50' };
const keys = Array.from({ length: 50 }, (_, at) => `key:${at}`);

/** Starts a cluster of an old release, and fills it up to its limit. */
async function startOld(level: number, nodes = 3): Promise<Cluster> {
  const cluster = await startCluster({ nodes, level, set: evicting });
  for (const key of keys) await cluster.leader.command('SET', key, key);
  await cluster.ready();
  return cluster;
}

function install(node: ScenarioNode, level: number, given: Given = {}): void {
  node.sim.level = level;
  node.given = { ...node.given, ...given };
}

async function restartAs(node: ScenarioNode, level: number, given: Given = {}): Promise<void> {
  await node.stop();
  install(node, level, given);
  await node.start();
}

const startAll = (nodes: readonly ScenarioNode[]) => Promise.all(nodes.map((node) => node.start()));
const logOf = (node: ScenarioNode) => node.log.map(({ text }) => text).join('\n');

/** Keeps every leader from logging a level, until the returned function is called. */
function holdLevel(): () => void {
  const raise = vi.spyOn(Consensus.prototype, 'raiseLevel').mockReturnValue(false);
  onTestFinished(() => raise.mockRestore());
  return () => raise.mockRestore();
}

async function expectNoService(node: ScenarioNode): Promise<void> {
  for (const line of ['GET key:0', 'SET key:0 never', 'CONFIG SET maxkeys 1', 'ACL SETUSER u'])
    await expect(node.command(...line.split(' ')), line).rejects.toThrow(/^LOADING/);
  expect((await node.http('GET', '/readyz')).status).toBe(503);
  expect((await node.http('GET', '/livez')).status).toBe(200);
}

async function expectWhole(nodes: readonly ScenarioNode[]): Promise<void> {
  for (const node of nodes) {
    expect(await node.command('MGET', ...keys)).toEqual(keys);
    expect(node.group.level).toBe(oldestPeer.level);
  }
}

describe('a cluster whose nodes were stopped and upgraded together', () => {
  async function upgraded(level: number, given: Given = {}): Promise<Cluster> {
    const cluster = await startOld(level);
    for (const node of cluster.nodes) {
      node.crash();
      install(node, newestLevel(), given);
    }
    return cluster;
  }

  it.each([1, 7, 13])("rises from level %i to exactly the oldest peer's level", async (level) => {
    const cluster = await upgraded(level);
    await startAll(cluster.nodes);
    await cluster.ready();
    await pass(5000);
    await expectWhole(cluster.nodes);
    await cluster.equalDigest();
    const policy = await cluster.leader.command('CONFIG', 'GET', 'maxmemory-policy');
    expect(policy).toEqual(['maxmemory-policy', 'allkeys-tlru']);
    for (const node of cluster.nodes) expect(logOf(node)).not.toContain('RAISE-LEVEL');
  });

  it.each(['linearizable', 'local'])('serves nothing before that, with %s reads', async (reads) => {
    const cluster = await upgraded(9, { 'read-consistency': reads });
    const release = holdLevel();
    await startAll(cluster.nodes);
    await cluster.ready();
    for (const node of cluster.nodes) await expectNoService(node);
    const waiting = cluster.followers[0]!.command('GET', 'key:1');
    release();
    expect(await waiting).toBe('key:1');
    await expectWhole(cluster.nodes);
  });

  it('waits neither for an absent member nor for auto-raise-level', async () => {
    const cluster = await upgraded(9, held);
    const running = cluster.nodes.slice(0, 2);
    await startAll(running);
    await cluster.ready();
    await expectWhole(running);
  });

  it('can still be rolled back to the previous release', async () => {
    const cluster = await upgraded(9);
    await startAll(cluster.nodes);
    await cluster.ready();
    for (const node of cluster.nodes) {
      await restartAs(node, oldestPeer.level);
      await cluster.ready();
    }
    await expectWhole(cluster.nodes);
  });

  it('refuses a member that was left out', async () => {
    const cluster = await upgraded(13);
    const [n1, n2, n3] = cluster.nodes as [ScenarioNode, ScenarioNode, ScenarioNode];
    install(n3, 13);
    await startAll(cluster.nodes);
    await pass(5000);
    await expectWhole([n1, n2]);
    expect(n3.group.leader()).toBeNull();
  });
});

it('a backup of an old level is only served once that level has been raised', async () => {
  const backup = await backupOf((await startOld(4, 1)).leader);
  const cluster = placeCluster({ set: { ...held, 'restore-from': 'tgcache.backup' } });
  cluster.node('n1').sim.backup = backup;
  const release = holdLevel();
  await startAll(cluster.nodes);
  await expectNoService(await cluster.ready());
  release();
  await expectWhole(cluster.nodes);
});

it.each(['allkeys-lru', 'volatile-ttl', 'reloadable-tlru'])(
  'a new cluster logs its first settings before any level, and keeps %s',
  async (policy) => {
    const cluster = placeCluster({ set: { 'maxmemory-policy': policy } });
    await startAll(cluster.nodes);
    const levels = new Set<number>();
    await until(() => {
      for (const { machine } of cluster.nodes) levels.add(machine.level);
      return cluster.nodes.every(({ group }) => group.level === newestLevel());
    });
    expect([...levels]).toEqual([1, newestLevel()]);
    const reply = await cluster.leader.command('CONFIG', 'GET', 'maxmemory-policy');
    expect(reply).toEqual(['maxmemory-policy', policy]);
  },
);

it('a new cluster holds a setting that needs a level until it has raised its own', async () => {
  const cluster = placeCluster();
  const release = holdLevel();
  await startAll(cluster.nodes);
  const leader = await cluster.ready();
  const waiting = leader.command('CONFIG', 'SET', 'maxmemory-policy', 'reloadable-tlru');
  await pass(100);
  release();
  expect(await waiting).toBe('OK');
});

describe('an upgraded node whose leader runs the previous release at a lower level', () => {
  async function startWaiting(): Promise<{ cluster: Cluster; waiting: ScenarioNode }> {
    const cluster = await startOld(oldestPeer.level - 1);
    for (const node of cluster.nodes) {
      await restartAs(node, oldestPeer.level, held);
      await cluster.ready();
    }
    await cluster.changeLeader(cluster.node('n1'));
    const waiting = cluster.node('n3');
    await restartAs(waiting, newestLevel());
    await cluster.ready();
    return { cluster, waiting };
  }

  it('asks for TGCACHE RAISE-LEVEL in its log and findings, and then serves', async () => {
    const { cluster, waiting } = await startWaiting();
    await expectNoService(waiting);
    await pass(12_000);
    const advice = /cluster is at level 14 .* send TGCACHE RAISE-LEVEL to the leader/;
    expect(logOf(waiting)).toMatch(advice);
    expect((await waiting.info('findings')).get('finding0')).toMatch(advice);
    // The command asks for the level of the build that runs it, which is the previous release's.
    const build = vi.spyOn(thisBuild, 'level', 'get').mockReturnValue(oldestPeer.level);
    await cluster.leader.command('TGCACHE', 'RAISE-LEVEL').finally(() => build.mockRestore());
    await expectWhole(cluster.nodes);
    expect((await waiting.info('findings')).get('finding0')).toBeUndefined();
  });

  it('counts toward the majority meanwhile, and raises the level if it is elected', async () => {
    const { cluster, waiting } = await startWaiting();
    const [n1, n2] = cluster.nodes as [ScenarioNode, ScenarioNode];
    n2.crash();
    expect(await n1.command('SET', 'key:0', 'key:0')).toBe('OK');
    n1.crash();
    await n2.start();
    expect(await cluster.ready()).toBe(waiting);
    await expectWhole([n2, waiting]);
  });
});

describe('a cluster that never had command limits', () => {
  const limitsOf = async (node: ScenarioNode) => [
    await node.command('CONFIG', 'GET', 'command-memory-limit'),
    await node.command('CONFIG', 'GET', 'command-work-limit'),
  ];
  const limits = (memory: string, work: string) => [
    ['command-memory-limit', memory],
    ['command-work-limit', work],
  ];

  async function startWithoutLimits(given: Given = {}): Promise<ScenarioNode> {
    const cluster = await startOld(8, 1);
    const node = cluster.leader;
    await node.server.sharedSettings.changeSettings([
      ['command-memory-limit', ''],
      ['command-work-limit', ''],
    ]);
    await restartAs(node, newestLevel(), given);
    await cluster.ready();
    await pass(2000);
    return node;
  }

  it('gets the default ones', async () => {
    expect(await limitsOf(await startWithoutLimits())).toEqual(limits('auto', '150000000'));
  });

  it('keeps a 0 from CONFIG SET, even after a restart', async () => {
    const node = await startWithoutLimits();
    await node.command('CONFIG', 'SET', 'command-work-limit', 0);
    await restartAs(node, newestLevel());
    await pass(2000);
    expect(await limitsOf(node)).toEqual(limits('auto', '0'));
  });

  it('keeps a 0 that the nodes were started with', async () => {
    const node = await startWithoutLimits({ 'command-memory-limit': '0' });
    expect(await limitsOf(node)).toEqual(limits('0', '150000000'));
  });
});
