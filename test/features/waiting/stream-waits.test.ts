/** XREAD with BLOCK, which waits for entries of streams. */
import type { Redis } from 'ioredis';
import { beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { pass, type ScenarioNode, startCluster, startNode } from '../../harness/scenario/index.js';
import { blockedAt, cutOff, eventually } from '../../harness/scenario/situations.js';

let node: ScenarioNode;
let writer: Redis;
let reader: Redis;

beforeAll(async () => {
  node = await startNode();
  [writer, reader] = [node.ioredis(), node.ioredis()];
});
beforeEach(() => writer.flushall());

const read = (ms: number, ...words: string[]) =>
  reader.call('XREAD', 'BLOCK', String(ms), 'STREAMS', ...words);

/** Resolves when the reader waits. */
async function isWaiting(): Promise<void> {
  const blocked = async () => /blocked_clients:(\d+)/.exec(await writer.info('clients'))![1];
  await eventually(blocked, '1');
}

const entry = (key: string, id: string) => [[key, [[id, ['f', 'v']]]]];

it('returns entries that are there at once', async () => {
  await writer.xadd('a', '1-0', 'f', 'v');
  expect(await read(0, 'a', 'b', '0', '0')).toEqual(entry('a', '1-0'));
  expect(await read(0, 'a', '+')).toEqual(entry('a', '1-0'));
});

it.each([
  ['XADD', () => writer.xadd('b', '5-0', 'f', 'v')],
  ['a transaction', () => writer.multi().set('x', 1).xadd('b', '5-0', 'f', 'v').exec()],
  ['a script', () => writer.eval("redis.call('XADD', 'b', '5-0', 'f', 'v')", 0)],
  ['RENAME', () => writer.multi().xadd('c', '5-0', 'f', 'v').rename('c', 'b').exec()],
  ['COPY', () => writer.multi().xadd('c', '5-0', 'f', 'v').call('copy', 'c', 'b').exec()],
  [
    'SWAPDB',
    () => writer.multi().select(1).xadd('b', '5-0', 'f', 'v').select(0).call('swapdb', 0, 1).exec(),
  ],
] as const)('waits for new entries, from %s', async (_, add) => {
  await writer.xadd('a', '1-0', 'f', 'v');
  const answer = read(0, 'a', 'b', '$', '0');
  await isWaiting();
  await writer.set('other', 'x');
  await add();
  expect(await answer).toEqual(entry('b', '5-0'));
});

it('wakes every reader, and only for newer entries', async () => {
  const others = [node.ioredis(), node.ioredis()];
  const answers = others.map((each) => each.call('XREAD', 'BLOCK', '0', 'STREAMS', 'a', '3'));
  const blocked = async () => /blocked_clients:(\d+)/.exec(await writer.info('clients'))![1];
  await eventually(blocked, '2');
  await writer.xadd('a', '2-0', 'f', 'v');
  await writer.xadd('a', '4-0', 'f', 'v');
  expect(await Promise.all(answers)).toEqual([entry('a', '4-0'), entry('a', '4-0')]);
  for (const each of others) each.disconnect();
});

it('does not check the readers of later entries', async () => {
  const others = Array.from({ length: 30 }, () => node.ioredis());
  const answers = others.map((each) => each.call('XREAD', 'BLOCK', '0', 'STREAMS', 'a', '9'));
  const blocked = async () => /blocked_clients:(\d+)/.exec(await writer.info('clients'))![1];
  await eventually(blocked, String(others.length));
  const keyspace = vi.spyOn(node.group, 'keyspace');
  const answer = read(0, 'a', '1');
  await writer.xadd('a', '2-0', 'f', 'v');
  expect(await answer).toEqual(entry('a', '2-0'));
  expect(keyspace.mock.calls.length).toBeLessThan(others.length);
  keyspace.mockRestore();
  await writer.xadd('a', '10-0', 'f', 'v');
  expect(await Promise.all(answers)).toEqual(others.map(() => entry('a', '10-0')));
  for (const other of others) other.disconnect();
});

it('ends after the time-out, with CLIENT UNBLOCK, and with the rights of the user', async () => {
  expect(await read(1, 'a', '$')).toBe(null);
  const id = await reader.client('ID');
  const answer = read(0, 'a', '$');
  const refused = expect(answer).rejects.toThrow('UNBLOCKED');
  await isWaiting();
  await writer.client('UNBLOCK', id, 'ERROR');
  await refused;
  await writer.call('ACL', 'SETUSER', 'ann', 'on', '>pw', '~a', '+xread');
  const ann = node.ioredis({ username: 'ann', password: 'pw', enableReadyCheck: false });
  const denied = expect(ann.call('XREAD', 'BLOCK', '0', 'STREAMS', 'a', '$')).rejects;
  const done = denied.toThrow(/NOPERM|closed/);
  await isWaiting();
  await writer.call('ACL', 'SETUSER', 'ann', '-xread');
  await writer.xadd('a', '1-0', 'f', 'v');
  await done;
  ann.disconnect();
});

it('waits while there is no leader', async () => {
  const cluster = await startCluster();
  const alone = cluster.node('n3');
  await cutOff(cluster, alone);
  const readThere = (ms: number) => alone.command('XREAD', 'BLOCK', ms, 'STREAMS', 'a', 0);
  await expect(readThere(1)).rejects.toThrow('TRYAGAIN no leader confirmed in time');
  const answer = readThere(0);
  await pass(5000);
  expect(blockedAt(alone)).toHaveLength(1);
  cluster.heal();
  await cluster.leader.command('XADD', 'a', '1-0', 'f', 'v');
  expect(await answer).toEqual(entry('a', '1-0'));
});

it('does not wait in transactions', async () => {
  const replies = await reader.multi().call('XREAD', 'BLOCK', '0', 'STREAMS', 'a', '$').exec();
  expect(replies).toEqual([[null, null]]);
});
