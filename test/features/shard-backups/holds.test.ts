/** The steps of a backup of all shards, and how each ends if the command or a node fails. */
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { shardBackupLimits } from '../../../src/features/shard-backups/limits.js';
import { shards } from '../../../src/features/shards/feature.js';
import { limits } from '../../../src/limits.js';
import { readShardsRdb } from '../../../src/move/export/shards-rdb.js';
import { RdbReader } from '../../../src/move/rdb/rdb-reader.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { type Cluster, now, pass, startCluster, until } from '../../harness/scenario/index.js';
import type { ScenarioNode } from '../../harness/scenario/scenario-node.js';
import {
  beginMove,
  endOfMove,
  moveSlots,
  startShards,
  stateOf,
} from '../../harness/scenario/shards.js';
import { setLimits } from '../../harness/set-limits.js';
import { Desk, keysIn, nodesOf } from './backup-tools.js';

beforeEach(hostApplications);

const spread = { nodes: 1, isSpread: true };
const { holdMsMax, pauseMsMax, reservationMs } = shardBackupLimits;

async function stepsAt(node: ScenarioNode, ...first: string[]) {
  const client = await node.connect();
  const step = (name: string) => client.call('TGCACHE', 'SHARD-BACKUP', name);
  for (const name of first) await step(name);
  return Object.assign(step, { close: () => client.close() });
}

/** Returns how long a write takes. */
async function writeMs(node: ScenarioNode): Promise<number> {
  const fromMs = now();
  expect(await node.command('SET', 'b', 1)).toBe('OK');
  return now() - fromMs;
}

it('a hold delays writes at all nodes but no reads, and ends by itself', async () => {
  const [a] = await startShards(1);
  const step = await stepsAt(a.leader, 'PAUSE', 'HOLD');
  const writes = Promise.all(a.nodes.map(writeMs));
  await pass(holdMsMax / 2);
  for (const node of a.nodes) expect(await (await node.connect()).call('GET', 'b')).toBeNull();
  for (const ms of await writes) expect(ms).toBeLessThan(holdMsMax + 50);
  await expect(step('RELEASE')).rejects.toThrow('TRYAGAIN writes were not held to the end');

  await step('PAUSE');
  await expect(stepsAt(a.leader, 'PAUSE')).rejects.toThrow('another backup is being begun');
  await step('HOLD');
  await expect(step('HOLD')).rejects.toThrow('TRYAGAIN');
  step.close();
  expect(await writeMs(a.leader)).toBeLessThan(50);
});

it('a hold is shorter than the patience of followers with a short election timeout', {
  tags: 'release',
}, async () => {
  const [a] = await startShards(1, { set: { 'election-timeout-ms': 250 } });
  await stepsAt(a.leader, 'PAUSE', 'HOLD');
  expect(await writeMs(a.followers[0]!)).toBeGreaterThan(400);
});

it('transactions, scripts and blocking commands wait too, and none fails', {
  tags: 'release',
}, async () => {
  const [a] = await startShards(1);
  await a.leader.command('RPUSH', 'jobs', 1, 2, 3);
  await stepsAt(a.leader, 'PAUSE', 'HOLD');
  const pipelines = [
    [['BLPOP', 'jobs', 0]],
    [['MULTI'], ['INCR', 'n'], ['EXEC']],
    [['EVAL', "return redis.call('INCR', KEYS[1])", 1, 'n']],
  ];
  const replies = a.nodes.flatMap((node) =>
    pipelines.map(async (commands) => (await node.connect()).pipeline(commands)),
  );
  await pass(holdMsMax / 2);
  expect([await a.leader.command('LLEN', 'jobs'), await a.leader.command('GET', 'n')]).toEqual([
    3,
    null,
  ]);
  expect((await Promise.all(replies)).flat().filter((reply) => reply instanceof Error)).toEqual([]);
  expect([await a.leader.command('LLEN', 'jobs'), await a.leader.command('GET', 'n')]).toEqual([
    0,
    '6',
  ]);
});

it('a leader that was replaced does not confirm its hold', { tags: 'release' }, async () => {
  const [a] = await startShards(1);
  const step = await stepsAt(a.leader, 'PAUSE', 'HOLD');
  a.isolate(a.leader);
  await expect(step('RELEASE')).rejects.toThrow(/^(TRYAGAIN|CLUSTERDOWN)/);
  a.heal();
  const next = await stepsAt(await a.ready(), 'PAUSE', 'HOLD');
  await a.changeLeader();
  await expect(next('RELEASE')).rejects.toThrow('the leader has changed');
});

it('a pause keeps slots at their source, and ends by itself', { tags: 'release' }, async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  await stepsAt(a.leader, 'PAUSE');
  await beginMove(a, b, [0, 8191]);
  await pass(pauseMsMax - 500);
  expect(stateOf(a).giving).toMatchObject({ isGiven: false });
  expect(await writeMs(a.leader)).toBeLessThan(50);
  expect(await endOfMove(a)).toMatchObject({ state: 'success' });
  expect(await b.leader.command('GET', 'b')).toBe('1');
});

it.each(['its client is silent', 'its log is too long'])(
  'a prepared node takes no snapshot until %s',
  { tags: 'release' },
  async (end) => {
    const set = { 'snapshot-threshold-bytes': '1mb' };
    const [{ leader }] = await startShards(1, { nodes: 1, set });
    const taken = () => leader.server.report.snapshotInfo().taken;
    const write = async (times: number) => {
      for (let nth = 0; nth < times; nth++)
        await leader.command('MSET', ...Array(400).fill('x'.repeat(2000)));
      await pass(500);
    };
    await stepsAt(leader, 'PREPARE');
    const before = taken();
    await write(3);
    expect(taken()).toBe(before);
    if (end === 'its log is too long') await write(2);
    else
      await pass(reservationMs)
        .then(() => writeMs(leader))
        .then(() => pass(500));
    expect(taken()).toBeGreaterThan(before);
  },
);

it('a backup waits for a slow snapshot without holding writes, and is recorded', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, spread);
  await b.leader.command('SET', 'a', 1);
  await b.leader.command('BGSAVE');
  b.leader.disk.hold();
  const desk = new Desk();
  const backup = desk.backUp(nodesOf(a));
  await pass(4000);
  expect(await writeMs(a.leader)).toBeLessThan(50);
  b.leader.disk.release();
  expect((await backup).heldMs).toBeLessThan(50);
  expect(desk.said[0]).toBe('  waiting for a snapshot to finish in b');
  expect(await b.leader.command('INFO', 'persistence')).toContain('backup_age_seconds:0');
  expect((await keysIn(await desk.restore({ hasNewKey: true }))).sort()).toEqual(['a', 'b']);
});

it('a shard keeps its backup while another one is written for a long time', {
  tags: 'release',
}, async () => {
  const { backupSilenceMsMax } = limits;
  onTestFinished(() => setLimits({ backupSilenceMsMax }));
  setLimits({ backupSilenceMsMax: 35_000 });
  const [a] = await startShards(2, spread);
  const desk = new Desk();
  let isSlow = true;
  desk.onPiece = async (file) => {
    if (file !== 'a.backup' || !isSlow) return;
    isSlow = false;
    await pass(limits.backupSilenceMsMax + 10_000);
  };
  await desk.backUp(nodesOf(a));
  expect(desk.said.filter((line) => /again|could not/.test(line))).toEqual([]);
});

it('a failure or Ctrl-C leaves no file, and a lost node causes another attempt', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, { isSpread: true });
  const desk = new Desk();
  desk.onPiece = async (file) => {
    if (file === 'manifest.json') throw new Error('the disk is full');
  };
  await expect(desk.backUp(nodesOf(a))).rejects.toThrow('the disk is full');
  desk.onPiece = async () => desk.interrupt();
  await expect(desk.backUp(nodesOf(a))).rejects.toThrow('cancelled; nothing was written');
  expect(desk.files.size).toBe(0);

  const [producer] = b.followers;
  desk.onPiece = async (file) =>
    void (file === 'b.backup' && producer!.isRunning && producer!.crash());
  await desk.backUp(nodesOf(a));
  expect(desk.said[0]).toMatch(/shard b at .* was interrupted.*trying again/);
  expect([...desk.files.keys()].sort()).toEqual(['a.backup', 'b.backup', 'manifest.json']);

  b.leader.crash();
  await expect(new Desk().backUp(nodesOf(a))).rejects.toThrow(/^shard b: .*nothing was written/);
  expect(await writeMs(a.leader)).toBeLessThan(50);
});

it('it needs shards and permissions', { tags: 'release' }, async () => {
  const backUp = (cluster: Cluster, user?: string) =>
    new Desk().backUp(nodesOf(cluster, { password: user ?? '', ...(user && { user }) }));
  await expect(backUp(await startCluster({ nodes: 1 }))).rejects.toThrow(
    'this cluster is no shard',
  );
  const [a] = await startShards(1, { nodes: 1 });
  const allow = (...rules: string[]) => a.leader.command('ACL', 'SETUSER', 'u', ...rules);
  await allow('on', '>u', '~*', '+info', '+cluster|nodes', '+tgcache|shard-backup');
  await expect(backUp(a, 'u')).rejects.toThrow('and to run TGCACHE BACKUP');
  await allow('+tgcache|backup');
  expect((await backUp(a, 'u')).shards).toHaveLength(1);
});

it('an export has each key of all shards once, also while keys are in two of them', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const names = Array.from({ length: 50 }, (_, nth) => `k${nth}`);
  for (const name of names) await a.leader.command('SET', name, name);
  await moveSlots(a, b, [12_000, 16_383]);
  const library = (name: string, result: number) =>
    `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end)`;
  for (const code of [library('f', 1), library('g', 1)])
    await a.leader.command('FUNCTION', 'LOAD', code);
  for (const code of [library('f', 1), library('g', 2), library('h', 1)])
    await b.leader.command('FUNCTION', 'LOAD', code);
  // The copy arrives, but its hand-over never begins.
  Object.defineProperty(a.leader.use(shards).mover, 'isPaused', { get: () => true, set() {} });
  await beginMove(a, b, [0, 4000]);
  await until(() => a.leader.machine.keyspace.size + b.leader.machine.keyspace.size > names.length);
  const desk = new Desk();
  const order = { nodes: nodesOf(b), operator: desk, target: 'redis7.0' } as const;
  const { keys, ledger } = await readShardsRdb(order, desk.output('all.rdb'));
  const reader = new RdbReader();
  const found: string[] = [];
  for (const part of [reader.read(desk.files.get('all.rdb')!), null]) {
    for (const record of part ?? reader.finish())
      found.push(Buffer.from(record.type === 'key' ? record.key : record.content).toString());
  }
  expect(found.sort()).toEqual(
    [library('f', 1), library('g', 1), library('h', 1), ...names].sort(),
  );
  expect([keys, ledger.count('functions')]).toEqual([names.length, 1]);
  expect(desk.said).toEqual([
    "shard b's library 'g' was left out: the file contains the version from shard a",
  ]);
});
