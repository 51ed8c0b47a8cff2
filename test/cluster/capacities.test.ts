/** With each capacity made tiny, a full cluster refuses writes or evicts, and goes on working. */
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  type Client,
  type Cluster,
  type Given,
  pass,
  startCluster,
  until,
  type Value,
} from '../harness/scenario/index.js';
import { useLimits } from '../harness/sim/profile.js';

type Words = readonly (string | number)[];
type Tiny = Readonly<Record<string, number>>;

const MiB = 2 ** 20;
const refusal = 'OOM command not allowed at the capacity of a node: ';
/** Five values fill a page. */
const value = 'v'.repeat(190_000);
const fewPages = { slabPagesMax: 16, reservedPages: 4, removalPages: 4 };
const numbered = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);
const errorsIn = (replies: readonly Value[]) =>
  replies.flatMap((reply) => (reply instanceof Error ? [reply.message] : []));

let cluster: Cluster;
let client: Client;

async function start(tiny: Tiny, set: Given = {}): Promise<void> {
  onTestFinished(useLimits(tiny));
  cluster = await startCluster({ set: { 'snapshot-threshold-bytes': '2mb', ...set } });
  client = await cluster.leader.connect();
}

/** Sends writes, several at a time, until one is refused. Returns its error. */
async function fill(write: (nth: number) => Words): Promise<string> {
  for (let nth = 0; nth < 200; nth += 5) {
    const [error] = errorsIn(await client.pipeline(numbered(5, nth).map(write)));
    if (error !== undefined) return error;
  }
  throw new Error('no write was refused');
}

async function restartAll(): Promise<void> {
  const size = await client.call('DBSIZE');
  await cluster.equalDigest();
  for (const node of cluster.nodes) node.crash();
  await Promise.all(cluster.nodes.map((node) => node.start()));
  client = await (await cluster.ready()).connect();
  expect(await client.call('DBSIZE')).toBe(size);
  await cluster.equalDigest();
}

interface Case {
  readonly name: string;
  readonly tiny: Tiny;
  readonly write: (nth: number) => Words;
  readonly cause: string;
  readonly set?: Given;
}

const setValue = (nth: number) => ['SET', `k${nth}`, value];
const setShort = (nth: number) => ['SET', `k${nth}`, 'v'];
const setByScript = (nth: number) => [
  'EVAL',
  "#!lua flags=allow-oom\nreturn redis.call('SET', KEYS[1], 'v')",
  1,
  `k${nth}`,
];

const cases: readonly Case[] = [
  { name: 'pages', tiny: fewPages, write: setValue, cause: 'no page of memory is free' },
  {
    name: 'blocks',
    tiny: { blockBytesMax: 2 * MiB },
    write: setValue,
    cause: 'it holds at most 2 MiB',
    set: { maxmemory: '1gb', 'maxmemory-policy': 'noeviction' },
  },
  { name: 'keys', tiny: { keysMax: 20 }, write: setShort, cause: 'it holds at most 20 keys' },
  {
    name: 'keys for scripts that ignore a full memory',
    tiny: { keysMax: 20, reservedKeys: 3 },
    write: setByScript,
    cause: 'it holds at most 20 keys',
  },
  {
    name: 'charges',
    tiny: { chargedBytesMax: 1000 },
    write: setShort,
    cause: 'used_memory is at most 1000',
  },
  {
    name: 'items of a value',
    tiny: { treeItemsMax: 20 },
    write: (nth) => ['RPUSH', 'k0', nth],
    cause: 'a value has at most 20 items',
  },
  {
    name: 'bytes of a value',
    tiny: { treeBytesMax: 1000 },
    write: (nth) => ['HSET', 'k0', nth, 'v'.repeat(100)],
    cause: 'a value has at most 1000 bytes',
  },
  {
    name: 'numbers of groups',
    tiny: { streamNumberMax: 7 },
    write: (nth) => ['XGROUP', 'CREATE', 'k0', `g${nth}`, '$', 'MKSTREAM'],
    cause: 'at most 7 groups',
  },
];

it.each(cases)(
  'without $name, a cluster refuses writes, serves reads and deletes, and restarts',
  { tags: 'release' },
  async ({ tiny, write, cause, set }) => {
    await start(tiny, set);
    expect(await fill(write)).toContain(refusal + cause);
    await restartAll();
    for (const node of cluster.nodes) {
      await expect(node.command(...write(999))).rejects.toThrow(refusal + cause);
      expect(await node.command('EXISTS', 'k0', 'k999')).toBe(1);
    }
    expect(cluster.leader.machine.keyspace.stats.evicted).toBe(0);
    expect(await client.call('DEL', ...numbered(12).map((nth) => `k${nth}`))).toBeGreaterThan(0);
    expect(errorsIn([await client.reply(...write(999))])).toEqual([]);
    await cluster.equalDigest();
  },
);

describe('with a policy that evicts, and maxmemory above the capacity', () => {
  const set = { maxmemory: '1gb', 'maxmemory-policy': 'allkeys-tlru' };
  const keyspace = () => cluster.leader.machine.keyspace;

  it.each([
    { name: 'blocks', tiny: { ...fewPages, blockBytesMax: 4 * MiB }, write: setValue },
    { name: 'keys', tiny: { keysMax: 21, reservedKeys: 3 }, write: setShort },
  ])(
    'keys are evicted for $name, but not those that are read',
    { tags: 'release' },
    async ({ tiny, write }) => {
      await start(tiny, set);
      for (let nth = 0; nth < 60; nth += 3) {
        expect(errorsIn(await client.pipeline(numbered(3, nth).map(write)))).toEqual([]);
        expect(await client.call('STRLEN', 'k0')).toBeGreaterThan(0);
        await pass(1000);
      }
      expect([keyspace().size, keyspace().stats.evicted]).toEqual([21, 39]);
      await restartAll();
    },
  );

  it('a value that is freed later does not cause the eviction of all other keys', {
    tags: 'release',
  }, async () => {
    await start({ blockBytesMax: 2 * MiB, bytesFreedPerEntry: 1 }, set);
    const elements = numbered(5000).map(() => 'e'.repeat(200));
    await client.call('RPUSH', 'oldest', ...elements);
    for (let nth = 0; nth < 60; nth++) await client.call('SET', nth, 'v'.repeat(20_000));
    expect(await client.call('EXISTS', 'oldest')).toBe(0);
    expect(keyspace().size).toBeGreaterThan(55);
  });

  it('writes are refused if all keys are kept', async () => {
    await start({ keysMax: 20 }, { ...set, 'keep-prefixes': 'k' });
    expect(await fill(setShort)).toContain(`${refusal}it holds at most 20 keys`);
  });
});

it('a transaction is refused as a whole at a capacity', async () => {
  await start({ keysMax: 5 });
  await fill(setShort);
  const replies = await client.pipeline([['MULTI'], ['DEL', 'k0'], setShort(999), ['EXEC']]);
  expect(errorsIn(replies).join()).toMatch(new RegExp(`^${refusal}.*EXECABORT`));
  expect(await client.call('EXISTS', 'k0')).toBe(1);
});

it('an element that a lost client did not get returns also if no reserve is left', async () => {
  await start({});
  const lost = cluster.node('n2');
  const worker = await lost.connect();
  worker.send('BLPOP jobs 0\r\n');
  await pass(100);
  lost.pause();
  await client.call('RPUSH', 'jobs', 'job');
  await until(() => cluster.leader.machine.handedOut.count === 1);
  onTestFinished(useLimits({ keysMax: 0, reservedKeys: 0 }));
  await expect(client.call('RPUSH', 'other', 'job')).rejects.toThrow(refusal);
  lost.crash();
  await until(() => cluster.leader.machine.handedOut.count === 0);
  expect(await client.call('LLEN', 'jobs')).toBe(1);
});
