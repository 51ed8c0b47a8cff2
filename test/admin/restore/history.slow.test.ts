/** What a node keeps of its past, and what `log list` and `backup extract` make of it. */

import fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { extractBackup, parseBefore } from '../../../src/admin/restore/extract.js';
import { formatRow, type LogFilter, listLog } from '../../../src/admin/restore/log-list.js';
import { readBackup } from '../../../src/admin/restore/restore.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { pass, startCluster, startNode, until } from '../../harness/scenario/index.js';
import { historyOf } from './history-of.js';

type Node = Awaited<ReturnType<typeof startNode>>;

async function extract(node: Node, before: unknown) {
  const moment = parseBefore(String(before));
  const { pieces, notes } = await extractBackup(historyOf(node), moment, node.machine.scripts.host);
  const { machine, digest } = await readBackup('backup', pieces);
  return { keys: machine.keyspace.size, digest, notes: notes.join('\n') };
}

async function list(node: Node, filter: LogFilter) {
  const all = [];
  for await (const rows of listLog(historyOf(node), filter, () => {})) all.push(...rows);
  return all;
}

const fill = (node: Node, prefix: string) =>
  node.command('MSET', ...Array.from({ length: 20 }, (_, nth) => `${prefix}${nth}`));

async function snapshot(node: Node): Promise<void> {
  await node.command('BGSAVE');
  await pass(300);
}

/** Returns the index of the mistake, and the digest of the 20 keys before it. */
async function makeMistake(node: Node, words = ['FLUSHALL']) {
  await fill(node, 'in snapshot');
  await snapshot(node);
  await fill(node, 'in log');
  const [index, digest] = (await node.command('TGCACHE', 'APPLIED')) as [number, string];
  await node.command(...words);
  return { index: index + 1, digest };
}

it.each([
  [['FLUSHALL']],
  [['FLUSHDB']],
  [['EVAL', "redis.call('FLUSHALL')", '0']],
  [['CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru', 'maxmemory', '4']],
  [['CONFIG', 'SET', 'maxmemory-policy', 'allkeys-tlru', 'maxkeys', '10']],
])('the moment before %j outlasts restarts and snapshots', async (words) => {
  const cluster = await startCluster({ nodes: 1 });
  const node = cluster.leader;
  const { index, digest } = await makeMistake(node, words);
  expect(JSON.stringify(node.log)).toMatch(/user.{1,6}default.{1,6}client.{1,6}127/);
  await node.command('CONFIG', 'SET', 'maxmemory', '0', 'maxkeys', '0');
  for (const round of ['a', 'b']) {
    node.crash();
    await node.start();
    await cluster.ready();
    await fill(node, round);
    await snapshot(node);
  }
  expect(await extract(node, index)).toMatchObject({ keys: 20, digest });
  const info = String(await node.command('INFO', 'persistence'));
  const earliest = Number(/extract_earliest_index:(\d+)/.exec(info)![1]);
  expect(await extract(node, earliest)).toMatchObject({ keys: 10 });
  for (const gone of [
    earliest - 1,
    [...node.disk.memory.undo.files.keys()][0]!.through.index + 1,
  ]) {
    await expect(extract(node, gone)).rejects.toThrow('no longer goes back');
  }
});

it.each<[string, (node: Node) => unknown]>([
  ['undo-window', () => pass(1000)],
  ['SAVE', (node) => node.command('SAVE')],
  [
    'a lack of space',
    ({ disk }) => Object.assign(disk.memory.undo, { free: nodeLimits.undoSpareBytes - 1 }),
  ],
])('that moment is kept until %s', async (cause, end) => {
  const node = await startNode(cause === 'undo-window' ? { 'undo-window': '10' } : {});
  const { index } = await makeMistake(node);
  await snapshot(node);
  await pass(9600);
  expect(await extract(node, index)).toMatchObject({ keys: 20 });
  await end(node);
  await pass(nodeLimits.undoCheckMs);
  expect(node.disk.memory.undo.files.size).toBe(0);
});

it.each([true, false])('SAVE logs once that it ends that moment; copied: %s', async (isCopied) => {
  const node = await startNode();
  const warnings = () => node.log.filter(({ text }) => text.includes('undone: SAVE deletes'));
  await node.command('SAVE');
  await makeMistake(node);
  if (isCopied) await snapshot(node);
  expect(warnings()).toEqual([]);
  for (const _ of [1, 2]) {
    await node.command('SAVE');
    expect(warnings()).toHaveLength(1);
  }
});

it('that moment outlasts DEBUG RELOAD, which stores no snapshot', async () => {
  const node = await startNode();
  const { index, digest } = await makeMistake(node);
  expect(await node.command('DEBUG', 'RELOAD')).toBe('OK');
  await snapshot(node);
  expect(await extract(node, index)).toMatchObject({ keys: 20, digest });
});

it('a snapshot is written although the copy has no space', async () => {
  const node = await startNode();
  const { index } = await makeMistake(node);
  node.disk.memory.undo.free = 0;
  await snapshot(node);
  await expect(extract(node, index)).rejects.toThrow('no longer goes back');
  expect(JSON.stringify(node.log)).toContain('enough free disk space');
});

it.each([
  [nodeLimits.undoAttemptsMax - 1, 1],
  [nodeLimits.undoAttemptsMax, 0],
])('after %i failed writes there are %i copies, and the snapshot', async (failures, copies) => {
  const node = await startNode();
  const { index } = await makeMistake(node);
  const { undo } = node.disk.memory;
  const write = vi.spyOn(undo, 'write');
  for (let nth = 0; nth < failures; nth++) write.mockRejectedValueOnce(new Error('EMFILE'));
  await snapshot(node);
  await pass(failures * nodeLimits.undoRetryMs);
  expect(undo.files.size).toBe(copies);
  expect(node.sim.core!.status().snapshotIndex).toBeGreaterThanOrEqual(index);
});

it('small flushes before and after a large one do not push out its copy', async () => {
  const node = await startNode();
  const flushSmall = async () => {
    for (let nth = 0; nth < nodeLimits.undoSpansMax; nth++) {
      await node.command('SET', 'small', 'v');
      await node.command('FLUSHALL');
      await snapshot(node);
    }
  };
  await flushSmall();
  const { index, digest } = await makeMistake(node);
  await flushSmall();
  expect(await extract(node, index)).toMatchObject({ keys: 20, digest });
});

it('a backup from a node that is out has a warning, until the node is repaired', async () => {
  const cluster = await startCluster({ set: { 'verify-interval': '3' } });
  const node = cluster.node('n2');
  const notes = async () => (await extract(node, node.group.appliedIndex + 1)).notes;
  await fill(node, 'k');
  expect(await notes()).not.toContain('Warning');
  node.machine.links.set('changed-outside', 'yes');
  await until(() => node.group.status.reads === 'wrong-data');
  cluster.isolate(node);
  await pass(10);
  expect(await notes()).toContain('Warning: a consistency check found');
  cluster.heal();
  await until(() => !node.group.health.own.isStuck);
  expect(await notes()).not.toContain('Warning');
});

it('of many equal flushes, the first three and the newest are kept', async () => {
  const node = await startNode();
  const indexes = [];
  for (let nth = 0; nth < 6; nth++) indexes.push((await makeMistake(node)).index);
  await snapshot(node);
  const kept = (await node.disk.memory.undo.list()).map(({ through }) => through.index);
  expect(kept).toEqual([...indexes.slice(0, 3), indexes[5]]);
});

it('a time finds the moment at a follower, also before the first snapshot', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  await fill(node, 'k');
  await pass(10);
  await node.command('FLUSHALL');
  await snapshot(node);
  const [flush, ...others] = await list(node, { command: 'flush*' });
  expect([(await extract(node, flush!.time)).keys, others]).toEqual([10, []]);
  for (const later of ['2999-01-01T00:00Z', 1e6]) {
    await expect(extract(node, later)).rejects.toThrow('other nodes may have later entries');
  }
});

it('entries that may not be committed are pointed out', async () => {
  const cluster = await startCluster();
  const node = cluster.leader;
  cluster.isolate(node);
  await node.command('SET', 'lost', 'v').catch(() => {});
  const [row] = await list(node, { key: 'lost' });
  expect(formatRow(row!)).toContain('not known to be committed');
  expect((await extract(node, row!.index + 1)).notes).toContain('did not know to be committed');
});

it('the list has keys, and neither it nor the log has values or passwords', async () => {
  const node = await startNode();
  const client = await node.connect();
  for (const line of [
    'SELECT 2',
    'MULTI',
    'MSET a secret b\n secret',
    'RPUSH q secret',
    'EXEC',
    'BLPOP q 0',
    'EVAL redis.call("DEL","secret") 1 b1 secret',
    'ACL SETUSER ada on >secret',
    'CONFIG SET requirepass secret',
  ]) {
    await client.call(...line.split(' '));
  }
  const shown = async (filter: LogFilter) =>
    (await list(node, filter)).map((row) =>
      formatRow({ ...row, knownCommitted: true })
        .split(/ +/)
        .slice(2)
        .join(' '),
    );
  expect(await shown({ key: 'b*' })).toEqual(['db2 MSET a b\\x0a', 'db2 EVAL b1']);
  expect(await shown({ key: 'q', command: 'blpop' })).toEqual(['db2 BLPOP q']);
  expect(JSON.stringify([await shown({}), node.log])).not.toMatch(/secret|[0-9a-f]{64}/);
});

it('--before takes an index or a time with its zone, and refuses all else', () => {
  for (const text of [
    '2026-01-31T14:05Z',
    ' 2026-01-31 15:05:00 +0100',
    '2026-01-31t09:05:00.0-05:00',
  ]) {
    expect(parseBefore(text)).toEqual({ by: 'unixMs', value: Date.UTC(2026, 0, 31, 14, 5) });
  }
  for (const text of ['', '0', '-1', '1e3', '14:05', '2026-01-31T14:05:00', '2026-02-30T00:00Z']) {
    expect(() => parseBefore(text)).toThrow('with a time zone');
  }
  const good = '2026-01-31T14:05:00+01:00';
  for (const [at, text] of fc.sample(fc.tuple(fc.nat(25), fc.string({ maxLength: 2 })), {
    seed: 1,
    numRuns: 500,
  })) {
    try {
      expect(parseBefore(good.slice(0, at) + text + good.slice(at + 1)).value).not.toBeNaN();
    } catch (error) {
      expect(error).toMatchObject({ code: 'BAD_CONFIG' });
    }
  }
});
