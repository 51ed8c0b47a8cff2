/** Large but ordinary work, which no limit may refuse on a node of 512 MiB. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Redis } from 'ioredis';
import { install } from '../clients/queues/install.js';
import { libraries } from '../clients/queues/libraries.js';
import { times } from './cases.js';

type Act = (client: Redis, count: number) => Promise<unknown>;

export interface OrdinaryCase {
  readonly title: string;
  /** Number of keys, jobs or values. `run` must return it. */
  readonly count: number;
  /** Fills the empty node. Without it, the case finds what the one before has left. */
  readonly prepare?: Act;
  readonly run: Act;
  /** True if it holds more at one time than `command-memory-limit auto` allows. */
  readonly isRefused?: true;
}

const bullmq =
  (action: string): Act =>
  async ({ options }, count) => {
    const cwd = install(libraries.find(({ name }) => name === 'bullmq')!);
    const words = ['bullmq-bulk.mjs', String(options.port), action, String(count)];
    return (await promisify(execFile)(process.execPath, words, { cwd })).stdout.trim();
  };

/** Sends a command for each number, and returns how many have been answered. */
const many =
  (make: (at: number) => string[], as: 'pipeline' | 'multi' = 'pipeline'): Act =>
  async (client, count) => {
    const send = ([name, ...words]: string[]) => client.call(name!, words);
    const commands = times(count, make);
    if (as === 'pipeline') return (await Promise.all(commands.map(send))).length;
    const replies = await Promise.all([['multi'], ...commands, ['exec']].map(send));
    const results = replies.at(-1) as unknown[];
    return results.find((result) => result instanceof Error) ?? results.length;
  };

const keyOf = (at: number) => `app:cache:${at.toString(16).padStart(32, '0')}`;
const keyInLua = "('app:cache:%032x'):format(i)";
const nothing: Act = async () => {};

const strings =
  (value: string): Act =>
  async (client, count) => {
    for (let from = 0; from < count; from += 500) {
      await client.mset(times(500, (at) => [keyOf(from + at), value]).flat());
    }
  };

const tagged: Act = async (client, count) => {
  await strings('v'.repeat(500))(client, count);
  await many((at) => ['sadd', `tag:${at}`, keyOf(at)])(client, count);
};

const script =
  (source: string): Act =>
  (client, count) =>
    client.eval(source, 0, count);

const deleteAll = (list: string) => `
  local keys, gone = ${list}, 0
  for i = 1, #keys, 1000 do
    gone = gone + redis.call('del', unpack(keys, i, math.min(i + 999, #keys)))
  end
  return gone`;

const scanAndUnlink = script(`
  local cursor, gone = '0', 0
  repeat
    local page = redis.call('scan', cursor, 'match', 'app:*', 'count', 1000)
    cursor = page[1]
    if #page[2] > 0 then gone = gone + redis.call('unlink', unpack(page[2])) end
  until cursor == '0'
  return gone`);
const keysAndDelete = script(deleteAll("redis.call('keys', 'app:*')"));
const deleteTag = deleteAll("redis.call('smembers', KEYS[1])");
const document = JSON.stringify(Object.fromEntries(times(20, (at) => [`f${at}`, `value ${at}`])));
const jobs = 150_000;

export const ordinaryCases: readonly OrdinaryCase[] = [
  { title: 'BullMQ addBulk', count: jobs, prepare: nothing, run: bullmq('addBulk') },
  { title: 'BullMQ getJobs', count: 70_000, run: bullmq('getJobs') },
  {
    title: 'BullMQ getJobs of more than fit',
    count: 120_000,
    run: bullmq('getJobs'),
    isRefused: true,
  },
  { title: 'BullMQ drain', count: jobs, run: bullmq('drain') },
  { title: 'BullMQ clean', count: jobs, prepare: bullmq('addBulk'), run: bullmq('clean') },
  {
    title: 'BullMQ clean of delayed jobs',
    count: 100_000,
    prepare: bullmq('addDelayed'),
    run: bullmq('cleanDelayed'),
  },
  { title: 'SCAN and UNLINK', count: 500_000, prepare: strings('1'), run: scanAndUnlink },
  {
    title: 'SCAN and UNLINK on a nearly full node',
    count: 350_000,
    prepare: strings('v'.repeat(200)),
    run: scanAndUnlink,
  },
  { title: 'KEYS and DEL', count: 400_000, prepare: strings('1'), run: keysAndDelete },
  {
    title: 'deletion by the union of tags',
    count: 18_000,
    prepare: tagged,
    run: async (client) => client.unlink(await client.sunion(await client.keys('tag:*'))),
  },
  {
    title: 'a transaction with a script for each tag',
    count: 15_000,
    prepare: tagged,
    run: many((at) => ['eval', deleteTag, '1', `tag:${at}`], 'multi'),
  },
  {
    title: 'a script that decodes each value',
    count: 20_000,
    prepare: strings(document),
    run: script(`
      local hits = 0
      for i = 0, ARGV[1] - 1 do
        if cjson.decode(redis.call('get', ${keyInLua})).f3 then hits = hits + 1 end
      end
      return hits`),
  },
  {
    title: 'a pipeline of SET',
    count: 300_000,
    prepare: nothing,
    run: many((at) => ['set', keyOf(at), 'v'.repeat(100)]),
  },
  { title: 'a pipeline of GET', count: 300_000, run: many((at) => ['get', keyOf(at)]) },
  {
    title: 'a transaction of SET',
    count: 100_000,
    run: many((at) => ['set', keyOf(at), 'w'.repeat(100)], 'multi'),
  },
  { title: 'a transaction of DEL', count: 200_000, run: many((at) => ['del', keyOf(at)], 'multi') },
  {
    title: 'KEYS and DEL of more names than fit',
    count: 800_000,
    prepare: strings('1'),
    run: keysAndDelete,
    isRefused: true,
  },
  {
    title: 'a script that holds 70 MB of values',
    count: 7000,
    prepare: many((at) => ['set', keyOf(at), String(at).padEnd(10_000)]),
    run: script(`
      local all = {}
      for i = 0, ARGV[1] - 1 do all[i + 1] = redis.call('get', ${keyInLua}) end
      return #all`),
    isRefused: true,
  },
];
