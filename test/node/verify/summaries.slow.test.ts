/** One replica applies a script differently, and the summaries of entries must reveal that. */
import { expect, it, onTestFinished } from 'vitest';
import { parseVerification, verificationSetting } from '../../../src/group/verification.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { mismatchLogText } from '../../../src/node/verify/summary-comparer.js';
import type { SharedSettingsMap } from '../../../src/statemachine/parts/shared-settings.js';
import { now, pass, startCluster, until } from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';

type Cluster = Awaited<ReturnType<typeof startCluster>>;
type Node = Cluster['leader'];

const script = "for _ = 1, 10 do redis.call('INCR', KEYS[1]) end";

/** The script runs out of steps on these nodes only, so they undo it. Returns its log index. */
async function undoOn(cluster: Cluster, ...nodes: Node[]): Promise<number> {
  const budgets = nodes.map(({ machine }) => machine.keyspace.budget);
  const limits = budgets.map(({ stepsMax }) => stepsMax);
  for (const budget of budgets) budget.stepsMax = 200;
  const sender = cluster.nodes.find((node) => !nodes.includes(node))!;
  await sender.command('EVAL', script, 1, 'count');
  const index = sender.machine.appliedIndex;
  await until(() => nodes.every(({ machine }) => machine.appliedIndex >= index));
  for (const [at, budget] of budgets.entries()) budget.stepsMax = limits[at]!;
  return index;
}

const linesOf = ({ nodes }: Cluster, wanted: string) =>
  nodes.flatMap(({ log }) => log.filter(({ text }) => text === wanted));
const mismatches = (cluster: Cluster) => linesOf(cluster, mismatchLogText);
const checks = (cluster: Cluster) => linesOf(cluster, 'finished a consistency check').length;

function verdictOf({ leader }: Cluster, { id }: Node) {
  const text = leader.machine.clusterSetting(verificationSetting);
  return parseVerification(text, leader.disk.clusterId)?.nodes.find((node) => node.id === id);
}

async function untilRepaired(cluster: Cluster, node: Node, differences = 1): Promise<void> {
  const isRepaired = (verdict = verdictOf(cluster, node)) =>
    verdict?.differences === differences && !verdict.isOut;
  await until(() => isRepaired() && !node.group.health.own.isStuck);
}

async function writeFor(cluster: Cluster, ms: number, everyMs = 50): Promise<void> {
  for (const endMs = now() + ms; now() < endMs; await pass(everyMs))
    await cluster.node('n3').command('INCR', 'other');
}

/** Shortens the rest between checks, so that a test needs less virtual time to outlast it. */
function shortenRest(): number {
  onTestFinished(useLimits({ checkGapMs: 2000 }));
  return 5 * nodeLimits.checkGapMs;
}

it.each([
  ['a follower', 'busy', 'n2'],
  ['a follower', 'idle', 'n2'],
  ['the leader', 'busy', 'n1'],
  ['the leader', 'idle', 'n1'],
])('%s that undoes a script is found within 10 s when the cluster is %s', async (_, load, id) => {
  const cluster = await startCluster();
  const node = cluster.node(id);
  const index = await undoOn(cluster, node);
  if (load === 'busy') await writeFor(cluster, 10_000);
  else await pass(10_000);
  expect(verdictOf(cluster, node)?.differences).toBe(1);
  const { firstIndex, lastIndex, suspects } = mismatches(cluster)[0]!.fields;
  expect(suspects).toEqual([id]);
  expect([Number(firstIndex) <= index, index <= Number(lastIndex)]).toEqual([true, true]);
  await untilRepaired(cluster, node);
  expect(await node.command('GET', 'count')).toBe('10');
});

it('a node that fails to disable a user is found within 10 s, and repaired', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  await cluster.leader.command('ACL', 'SETUSER', 'bob', 'on', '>secret');
  await cluster.equalDigest();
  const settings: SharedSettingsMap = Reflect.get(node.machine, 'settings');
  const set = settings.set.bind(settings);
  settings.set = (name, value) => (name === 'user:bob' ? undefined : set(name, value));
  await cluster.leader.command('ACL', 'SETUSER', 'bob', 'off');
  await pass(10_000);
  expect(verdictOf(cluster, node)?.differences).toBe(1);
  await untilRepaired(cluster, node);
  expect(await node.command('ACL', 'LIST')).toContainEqual(expect.stringMatching(/^user bob off/));
});

it('a node that diverges while it replays its log is found without another write', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  await node.command('EVAL', script, 1, 'count');
  await pass(3000);
  const budgets = Object.getPrototypeOf(node.machine.keyspace.budget);
  node.crash();
  const { limit } = budgets;
  onTestFinished(() => Object.assign(budgets, { limit }));
  budgets.limit = function (_steps: number, bytes: number) {
    limit.call(this, 200, bytes);
  };
  await node.start();
  await cluster.ready();
  budgets.limit = limit;
  await pass(10_000);
  expect(verdictOf(cluster, node)?.differences).toBe(1);
});

it('a difference in steps alone starts a check, which finds the nodes equal', async () => {
  const cluster = await startCluster();
  const { budget } = cluster.node('n2').machine.keyspace;
  const tally = budget.tallyScript.bind(budget);
  budget.tallyScript = (steps) => tally(steps + 1);
  await cluster.leader.command('EVAL', script, 1, 'count');
  await until(() => checks(cluster) === 1);
  expect(verdictOf(cluster, cluster.node('n2'))).toMatchObject({ result: 'equal', isOut: false });
});

it('healthy nodes log nothing and start no check, and an idle cluster sends nothing', async () => {
  onTestFinished(useLimits({ entrySummariesMax: 16 }));
  const cluster = await startCluster();
  for (const node of cluster.nodes) {
    await node.command('EVAL', script, 1, 'count');
    await node.command('EVAL_RO', "return redis.call('GET', KEYS[1])", 1, 'count');
    await writeFor(cluster, 1500, 30);
    await node.command('SAVE');
    await node.stop();
    await node.start();
    await cluster.ready();
  }
  await pass(3000);
  const { call } = cluster.followers[0]!.server.peerRpc;
  const methods: string[] = [];
  for (const { server } of cluster.followers) {
    server.peerRpc.call = function (...args) {
      methods.push(args[1]);
      return call.apply(this, args) as never;
    };
  }
  await pass(5000);
  expect(methods).toEqual([]);
  await writeFor(cluster, 100, 100);
  await until(() => methods.includes('entry-summary'));
  expect([mismatches(cluster), checks(cluster)]).toEqual([[], 0]);
});

it('with verify-interval 0, a mismatch is logged but starts no check', async () => {
  const cluster = await startCluster({ set: { 'verify-interval': '0' } });
  await undoOn(cluster, cluster.node('n2'));
  await writeFor(cluster, 15_000, 500);
  expect([mismatches(cluster).length, checks(cluster)]).toEqual([1, 0]);
});

it('a repaired node that differs again is left to the regular check', async () => {
  const restMs = shortenRest();
  const cluster = await startCluster({ set: { 'verify-interval': '60' } });
  const node = cluster.node('n2');
  await undoOn(cluster, node);
  await untilRepaired(cluster, node);
  const before = [checks(cluster), mismatches(cluster).length] as const;
  await undoOn(cluster, node);
  await writeFor(cluster, restMs, 500);
  expect(checks(cluster)).toBe(before[0]);
  expect(mismatches(cluster).length).toBeGreaterThan(before[1]);
  await pass(60_000);
  await untilRepaired(cluster, node, 2);
});

it("one node's repair doesn't delay a check of another, even of the leader", async () => {
  shortenRest();
  const cluster = await startCluster();
  const [n1, n2] = [cluster.node('n1'), cluster.node('n2')];
  await undoOn(cluster, n2);
  await untilRepaired(cluster, n2);
  await undoOn(cluster, n1);
  await pass(10_000);
  expect(verdictOf(cluster, n1)?.differences).toBe(1);
});

it('no further check starts while a dispute is open', async () => {
  const restMs = shortenRest();
  const cluster = await startCluster();
  const [n1, n2] = [cluster.node('n1'), cluster.node('n2')];
  await undoOn(cluster, n1);
  await undoOn(cluster, n1, n2);
  await until(() => verdictOf(cluster, n1)?.result === 'disputed');
  await writeFor(cluster, restMs, 500);
  expect(checks(cluster)).toBe(1);
});
