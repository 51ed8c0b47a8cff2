/** One byte of a value changes in the memory of a node. */

import { expect, it, onTestFinished } from 'vitest';
import { extractBackup } from '../../../src/admin/restore/extract.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { nullSink } from '../../../src/resp/reply-sink.js';
import { specByName } from '../../../src/statemachine/api/commands.js';
import { BatchWriter } from '../../../src/statemachine/api/entries.js';
import { historyOf } from '../../admin/restore/history-of.js';
import { pass, startCluster, startNode, until } from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';
import { argsOf } from '../../statemachine/words.js';

type Node = Awaited<ReturnType<typeof startNode>>;

function damage({ machine }: Node, digit = '9'): void {
  const batch = new BatchWriter();
  batch.begin();
  batch.append(specByName('setrange')!.opcode, argsOf('setrange', 'account', '0', digit));
  machine.beginEntry(machine.appliedIndex + 1, batch.finish(machine.nowMs, 0));
  machine.applyNext(nullSink);
}

async function start(set = {}) {
  const cluster = await startCluster({ set });
  await cluster.leader.command('SET', 'account', '1000');
  await pass(300);
  const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((id) => cluster.node(id)) as [Node, Node, Node];
  return { cluster, n1, n2, n3 };
}

const verify = async (node: Node) =>
  ((await node.command('TGCACHE', 'VERIFY')) as string[][]).map(([, result]) => result);
const read = (node: Node) => node.command('GET', 'account').catch((error: Error) => error.message);
const untilOut = (node: Node) => until(() => node.group.status.reads === 'wrong-data');
const untilBack = (node: Node) => until(() => !node.group.health.own.isStuck);

it('equal nodes are equal, and one that is down is not checked', async () => {
  const { n1, n2, n3 } = await start();
  expect(await n1.command('INFO', 'persistence')).toContain('verify_result:not checked');
  expect(await verify(n2)).toEqual(['equal', 'equal', 'equal']);
  expect(await n1.command('INFO', 'persistence')).toContain('verify_result:equal');
  n3.crash();
  expect(await verify(n2)).toEqual(['equal', 'equal', 'not checked']);
});

it.each([0, 1])('node %i is named and repaired, while the others take writes', async (at) => {
  const { n1, n2, n3 } = await start();
  const node = [n1, n2][at]!;
  damage(node);
  expect(await read(node)).toBe('9000');
  const results = verify(node);
  await untilOut(node);
  expect(await read(node)).toMatch(/^CLUSTERDOWN the data of this node needs repair/);
  expect((await node.http('GET', '/readyz')).status).toBe(503);
  let count = 0;
  while (node.group.health.own.isStuck) {
    count = Number(await n3.command('INCR', 'count'));
    await pass(20);
  }
  expect((await results).indexOf('different')).toBe(at);
  expect(await node.command('MGET', 'account', 'count')).toEqual(['1000', String(count)]);
  expect(await verify(node)).toEqual(['equal', 'equal', 'equal']);
  expect(await node.command('INFO', 'findings')).toContain('has been repaired');
  expect(await node.disk.memory.undo.list()).toMatchObject([{ replaced: 'outvoted' }]);
});

it('a regular check finds it, and it stays out across a restart without the others', async () => {
  const { cluster, n2 } = await start({ 'verify-interval': '3', 'read-consistency': 'local' });
  damage(n2);
  await n2.command('SAVE');
  await untilOut(n2);
  cluster.isolate(n2);
  await pass(10);
  n2.crash({ powerLoss: true });
  await n2.start();
  await pass(100);
  expect(await read(n2)).toContain('needs repair');
  expect(await n2.server.report.openBackup()).toBeNull();
  cluster.heal();
  await untilBack(n2);
  expect(await read(n2)).toBe('1000');
});

it('it leads to pass on a write that only it has, and then steps aside', async () => {
  const { cluster, n1, n2, n3 } = await start({ 'verify-interval': '3' });
  damage(n2);
  await untilOut(n2);
  cluster.isolate(n3);
  await n1.command('SET', 'last', 'v');
  n1.crash();
  cluster.heal();
  await untilBack(n2);
  expect(cluster.leader).toBe(n3);
  expect(await n2.command('MGET', 'account', 'last')).toEqual(['1000', 'v']);
});

it('readers of changes start again at all nodes', async () => {
  const { n2, n3 } = await start();
  const feed = (from: string) => n3.command('XREAD', 'STREAMS', 'tgcache:changes:', from);
  const [[, entries]] = (await feed('0')) as [[string, [string][]]];
  const [position] = entries.at(-1)!;
  await verify(n3);
  expect(JSON.stringify(await feed(position))).not.toContain('account');
  damage(n2);
  await verify(n3);
  await expect(feed(position)).rejects.toThrow('TOOOLD');
});

it.each([
  ['after', ['different', 'equal', 'equal']],
  ['before', ['disputed', 'disputed', 'disputed']],
])('a leader that goes wrong %s it has sent a snapshot gives %j', async (when, results) => {
  onTestFinished(useLimits({ logWindowBytesMax: 1 }));
  const { cluster, n1, n2, n3 } = await start();
  if (when === 'before') damage(n1);
  n2.crash();
  await n1.command('SET', 'missed', 'v');
  await n1.sim.parts!.snapshotter!.replaceFiles();
  await n2.start();
  await until(() => n2.disk.trust.copiedFrom === n1.disk.incarnation);
  n2.crash();
  await n2.start();
  await cluster.ready();
  if (when === 'after') damage(n1);
  expect(await verify(n3)).toEqual(results);
});

/** Restarts the node so that it needs a snapshot of the leader. */
async function overwrite(node: Node, leader: Node): Promise<void> {
  node.crash();
  await leader.command('INCR', 'missed');
  await leader.sim.parts!.snapshotter!.replaceFiles();
  await node.start();
  await until(() => node.disk.trust.copiedFrom === leader.disk.incarnation);
  await pass(500);
}

/** Only n3 has the right value. */
async function startDispute(set = {}) {
  onTestFinished(useLimits({ logWindowBytesMax: 1 }));
  const nodes = await start(set);
  damage(nodes.n1);
  await overwrite(nodes.n2, nodes.n1);
  expect(await verify(nodes.n1)).toContain('disputed');
  await pass(200);
  return nodes;
}

const findingsAt = async (node: Node) => String(await node.command('INFO', 'findings'));
const clear = (node: Node) => node.command('TGCACHE', 'VERIFY', 'CLEAR');

it('a dispute that a transfer ends stays, with its copy, until it is cleared', async () => {
  const { n1, n2, n3 } = await startDispute({ 'undo-window': '1' });
  await expect(clear(n2)).rejects.toThrow('nothing was cleared');
  n3.crash();
  await expect(clear(n2)).rejects.toThrow('nothing was cleared');
  expect(await findingsAt(n1)).toContain('disputed-data');
  await overwrite(n3, n1);
  expect(await read(n3)).toBe('9000');
  await pass(1500);
  await n3.command('SAVE');
  n3.crash();
  await n3.start();
  await pass(1000);
  expect(await verify(n1)).toEqual(['disputed', 'disputed', 'disputed']);
  expect(await findingsAt(n1)).toContain('the data on n3 was replaced');
  const value = Number(/--before (\d+)/.exec(await findingsAt(n3))![1]);
  const { pieces } = await extractBackup(
    historyOf(n3),
    { by: 'index', value },
    n3.machine.scripts.host,
  );
  let backup = '';
  for await (const piece of pieces) backup += Buffer.from(piece).toString('latin1');
  expect(backup).toMatch(/account.{0,8}1000/s);
  await clear(n2);
  expect(await verify(n1)).toEqual(['equal', 'equal', 'equal']);
  for (const node of [n1, n3]) expect(await findingsAt(node)).not.toContain('disputed');
  expect(await n3.disk.memory.undo.list()).toEqual([]);
});

it('a disputed node without space for a copy says so, and catches up', async () => {
  const { n1, n3 } = await startDispute();
  n3.disk.memory.undo.free = 0;
  await overwrite(n3, n1);
  expect(JSON.stringify(n3.log)).toContain(
    "replacing this node's disputed data without keeping a copy",
  );
  expect(await read(n3)).toBe('9000');
  await verify(n1);
  expect(await findingsAt(n1)).toContain('the data on n3 was replaced');
});

it('a node whose disk fills says that its copy is deleted, and the dispute stays', async () => {
  const { n1, n3 } = await startDispute();
  await overwrite(n3, n1);
  await pass(1500);
  expect(await findingsAt(n3)).toContain('has kept a copy');
  n3.disk.memory.undo.free = 0;
  await pass(1500);
  expect(await n3.disk.memory.undo.list()).toEqual([]);
  expect(JSON.stringify(n3.log)).toContain("deleted the copy of this node's disputed data");
  expect(JSON.stringify(n3.log)).not.toContain('undone');
  expect(await findingsAt(n3)).not.toContain('has kept a copy');
  expect(await verify(n1)).toEqual(['disputed', 'disputed', 'disputed']);
  expect(await findingsAt(n1)).toContain('the data on n3 was replaced');
});

it('a node that was down during the dispute keeps a copy too', { tags: 'release' }, async () => {
  onTestFinished(useLimits({ logWindowBytesMax: 1 }));
  const { n1, n3 } = await start();
  n3.crash();
  damage(n1);
  expect(await verify(n1)).toEqual(['disputed', 'disputed', 'not checked']);
  await overwrite(n3, n1);
  expect(await findingsAt(n3)).toContain('has kept a copy');
});

it('a dispute stays if the node loses its disk', { tags: 'release' }, async () => {
  const { cluster, n1, n3 } = await startDispute();
  n3.wipe();
  await n3.start();
  await cluster.ready();
  await pass(3000);
  await verify(n1);
  expect(await findingsAt(n1)).toContain('the data on n3 was replaced');
});

it('a dispute ends by itself if the nodes become equal without a transfer', {
  tags: 'release',
}, async () => {
  onTestFinished(useLimits({ logWindowBytesMax: 1 }));
  const { n1, n2, n3 } = await start();
  for (const [at, node] of [n1, n2, n3].entries()) damage(node, String(at + 2));
  expect(await verify(n1)).toContain('disputed');
  await n1.command('SET', 'account', '1000');
  expect(await verify(n1)).toEqual(['equal', 'equal', 'equal']);
  await pass(200);
  await overwrite(n3, n1);
  for (const node of [n1, n3]) expect(await findingsAt(node)).not.toContain('disputed');
});

it('a single node is not checked', async () => {
  expect(await verify(await startNode())).toEqual(['not checked']);
});

it('nothing is replaced if all differ', async () => {
  const { n1, n2, n3 } = await start();
  damage(n1, '7');
  damage(n2, '8');
  expect(await verify(n3)).toEqual(['disputed', 'disputed', 'disputed']);
  await pass(3000);
  expect(await Promise.all([n1, n2, n3].map(read))).toEqual(['7000', '8000', '1000']);
  expect(await n1.command('INFO', 'findings')).toContain('disputed-data');
});

it('a node that differs after three repairs stays out, and says why', {
  tags: 'release',
}, async () => {
  const { n1, n2 } = await start();
  for (let repairs = 0; repairs <= 3; repairs++) {
    await untilBack(n2);
    damage(n2);
    await verify(n1);
  }
  await pass(2 * nodeLimits.checkGapMs);
  expect(await read(n2)).toContain('needs repair');
  expect(await n2.command('INFO', 'findings')).toContain('diverged again after 3 repairs');
});

const transfer =
  "redis.call('DECR', 'account') redis.call('GET', 'k') return redis.call('INCR', 'k')";

/** Lets the GET of a script throw at this node. */
function plantFault({ machine: { scripts } }: Node, error: Error): void {
  const read = () => {
    throw error;
  };
  scripts.host = Object.assign(Object.create(scripts.host), { read });
}

it('an exception in a script at one node causes a check, and its repair', async () => {
  const { n1, n2 } = await start();
  plantFault(n2, new RangeError('Maximum call stack size exceeded'));
  expect(await n1.command('EVAL', transfer, 0)).toBe(1);
  await untilOut(n2);
  await untilBack(n2);
  expect(await n2.command('MGET', 'account', 'k')).toEqual(['999', '1']);
});

it('exceptions at all nodes undo their scripts, and cause one check a minute', async () => {
  const { n1, n2, n3 } = await start();
  for (const node of [n1, n2, n3]) plantFault(node, new TypeError('a bug'));
  for (let nth = 0; nth < 5; nth++) {
    await expect(n1.command('EVAL', transfer, 0)).rejects.toThrow('internal error in a script');
    await pass(1000);
  }
  expect(await Promise.all([n1, n2, n3].map(read))).toEqual(['1000', '1000', '1000']);
  const logged = JSON.stringify(n1.log).match(
    /internal error in a script|finished a consistency check/g,
  );
  expect(logged).toHaveLength(2);
});

it('that check is repeated if a node was down', { tags: 'release' }, async () => {
  const { n1, n2, n3 } = await start();
  n3.crash();
  plantFault(n2, new TypeError('a bug'));
  await n1.command('EVAL', transfer, 0);
  await pass(3000);
  await n3.start();
  await pass(nodeLimits.checkGapMs + 5000);
  expect(await read(n2)).toBe('999');
});
