/** XREADGROUP with BLOCK: each new entry goes to one of the consumers that wait. */
import type { Redis } from 'ioredis';
import { beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { specByName } from '../../../src/statemachine/commands/client-commands.js';
import type { WriteSpec } from '../../../src/statemachine/specs/command-spec.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { countWrites, eventually } from '../../harness/scenario/situations.js';

let node: ScenarioNode;
let writer: Redis;
let consumers: Redis[];

beforeAll(async () => {
  node = await startNode();
  writer = node.ioredis();
  consumers = Array.from({ length: 3 }, () => node.ioredis());
});
beforeEach(async () => {
  await writer.flushall();
  await writer.xgroup('CREATE', 's', 'g', '0', 'MKSTREAM');
});

const read = (nth: number, ms = 0, id = '>') =>
  consumers[nth]!.call(
    'XREADGROUP',
    'GROUP',
    'g',
    `c${nth}`,
    'COUNT',
    '1',
    'BLOCK',
    String(ms),
    'STREAMS',
    's',
    id,
  );

async function areWaiting(count: number): Promise<void> {
  const blocked = async () => /blocked_clients:(\d+)/.exec(await writer.info('clients'))![1];
  await eventually(blocked, String(count));
}

const entry = (id: string) => [['s', [[id, ['f', 'v']]]]];

const spyOnChecks = () =>
  vi.spyOn((specByName('xreadgroup') as WriteSpec).waiting!.reads!, 'unread');

it('gives each entry to the consumer that waited longest', async () => {
  const answers: Promise<unknown>[] = [];
  for (const nth of [0, 1, 2]) {
    answers.push(read(nth));
    await areWaiting(nth + 1);
  }
  // The log creates each new consumer.
  await pass(10);
  for (const id of ['1-0', '2-0', '3-0']) await writer.xadd('s', id, 'f', 'v');
  expect(await Promise.all(answers)).toEqual([entry('1-0'), entry('2-0'), entry('3-0')]);
  expect(await writer.xpending('s', 'g')).toEqual([
    3,
    '1-0',
    '3-0',
    ['c0', 'c1', 'c2'].map((name) => [name, '1']),
  ]);
  expect(await read(0, 1)).toBe(null);
});

it('replies at once if there are entries, also old ones of the consumer', async () => {
  await writer.xadd('s', '1-0', 'f', 'v');
  expect(await read(0)).toEqual(entry('1-0'));
  expect(await read(0, 0, '0')).toEqual(entry('1-0'));
  expect(await read(1, 0, '0')).toEqual([['s', []]]);
});

it('does not wait for IDs that have no meaning', async () => {
  expect(await read(0, 1)).toBe(null);
  await expect(read(0, 1, '$')).rejects.toThrow('The $ ID is meaningless');
  await expect(read(0, 1, 'x')).rejects.toThrow('Invalid stream ID');
});

it('INFO has the memory of streams with groups, which are never evicted', async () => {
  const kept = async () => Number(/used_memory_kept:(\d+)/.exec(await writer.info('memory'))![1]);
  const before = await kept();
  await writer.xadd('s', '1-0', 'f', 'v'.repeat(1000));
  expect(await kept()).toBeGreaterThan(before + 1000);
});

it('all get an error when their group is removed', async () => {
  await writer.config('RESETSTAT');
  const answers = [0, 1].map((nth) => expect(read(nth)).rejects.toThrow('NOGROUP'));
  await areWaiting(2);
  await writer.xgroup('DESTROY', 's', 'g');
  await Promise.all(answers);
  expect(await writer.info('commandstats')).toMatch(/cmdstat_xreadgroup:.*,failed_calls=2\r/);
  await writer.xgroup('CREATE', 's', 'g', '0');
  const other = expect(read(0)).rejects.toThrow('NOGROUP');
  await areWaiting(1);
  await writer.del('s');
  await other;
  await expect(read(0)).rejects.toThrow('NOGROUP');
});

it('are not all checked for each entry', async () => {
  const others = Array.from({ length: 30 }, () => node.ioredis());
  const wait = (client: Redis, nth: number) =>
    client.call(
      'XREADGROUP',
      'GROUP',
      'g',
      `other${nth}`,
      'COUNT',
      '1',
      'BLOCK',
      '0',
      'STREAMS',
      's',
      '>',
    );
  const answers = others.map(wait);
  await areWaiting(others.length);
  // Each new consumer is checked once, in order to create it, after it has begun to wait.
  const created = async () => ((await writer.xinfo('CONSUMERS', 's', 'g')) as unknown[]).length;
  await eventually(created, others.length);
  const checks = spyOnChecks();
  for (const id of ['1-0', '2-0', '3-0']) await writer.xadd('s', id, 'f', 'v');
  await areWaiting(others.length - 3);
  expect(checks.mock.calls.length).toBeLessThan(others.length);
  checks.mockRestore();
  await writer.xgroup('DESTROY', 's', 'g');
  const ended = await Promise.allSettled(answers);
  expect(ended.filter(({ status }) => status === 'fulfilled')).toHaveLength(3);
  for (const other of others) other.disconnect();
});

it('are not checked when consumers of other groups read or acknowledge', async () => {
  await writer.xadd('s', '1-0', 'f', 'v');
  await writer.xgroup('CREATE', 's', 'other', '0');
  await read(0);
  const answer = read(0);
  await areWaiting(1);
  await pass(10);
  const checks = spyOnChecks();
  await writer.xreadgroup('GROUP', 'other', 'c', 'STREAMS', 's', '>');
  await writer.xack('s', 'other', '1-0');
  await pass(10);
  expect(checks).not.toHaveBeenCalled();
  checks.mockRestore();
  await writer.xadd('s', '2-0', 'f', 'v');
  expect(await answer).toEqual(entry('2-0'));
});

it('a consumer that polls does not look dead, and needs one entry a second for that', async () => {
  await read(0, 100);
  const writes = countWrites(node);
  for (let poll = 0; poll < 50; poll++) expect(await read(0, 100)).toBe(null);
  expect(writes()).toBeLessThanOrEqual(6);
  const [consumer] = (await node.command('XINFO', 'CONSUMERS', 's', 'g')) as unknown[][];
  expect(consumer![consumer!.indexOf('idle') + 1]).toBeLessThan(1250);
});
