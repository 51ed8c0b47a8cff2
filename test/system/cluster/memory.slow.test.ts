/** The process and the backup of a real node shrink with its keys, within two minutes. */
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';

const MiB = 1024 * 1024;
const withinMs = 120_000;

async function start() {
  const cluster = await TestCluster.start({ nodes: 1 });
  const client = new Redis(cluster.address('n1'));
  onTestFinished(() => {
    client.disconnect();
    return cluster.destroy();
  });
  const memory = async (name: string) => Number((await cluster.info('n1', 'memory')).get(name));
  const empty = await memory('used_memory_rss');
  const growth = async () => (await memory('used_memory_rss')) - empty;

  /** Sends the command of each number that has one, in pipelines of some MiB. */
  async function send(count: number, commandOf: (number: number) => string[] | null) {
    for (let number = 0; number < count; ) {
      const commands: string[][] = [];
      for (let bytes = 0; number < count && bytes < MiB; number++) {
        const command = commandOf(number);
        if (command !== null) commands.push(command);
        bytes += command === null ? 0 : command.reduce((sum, { length }) => sum + length, 100);
      }
      const replies = await client.pipeline(commands).exec();
      expect(replies!.filter(([error]) => error !== null)).toEqual([]);
    }
  }

  async function backupBytes(): Promise<number> {
    await client.call('TGCACHE', 'BACKUP', 'START');
    for (let bytes = 0; ; ) {
      const piece = (await client.callBuffer('TGCACHE', 'BACKUP', 'NEXT')) as Buffer | null;
      if (piece === null) return bytes;
      bytes += piece.length;
    }
  }

  async function shrinksTo(bytes: number): Promise<void> {
    let left = 0;
    const isSmall = async () => {
      left = await growth();
      return left <= bytes || null;
    };
    await waitFor('less memory', isSmall, withinMs).finally(() => {
      expect(left / MiB).toBeLessThanOrEqual(bytes / MiB);
    });
  }
  return { client, memory, growth, send, backupBytes, shrinksTo };
}

const value = 'v'.repeat(1000);
const long = 'l'.repeat(500_000);
const kinds: Record<string, readonly [count: number, add: (key: string) => string[]]> = {
  hashes: [200_000, (key) => ['hset', key, 'a', value, 'b', value, 'c', 'short']],
  'sorted sets': [150_000, (key) => ['zadd', key, '1', `a${value}`, '2', `b${value}`]],
  lists: [200_000, (key) => ['rpush', key, value, value, 'short']],
  streams: [200_000, (key) => ['xadd', key, '*', 'a', value, 'b', value]],
  'long strings': [900, (key) => ['set', key, long]],
};
const removals = { deleted: ['del'], expired: ['pexpire', '1000'] };
const cases = [
  ...Object.keys(kinds).map((kind) => [kind, 'deleted'] as const),
  ['hashes', 'expired'] as const,
];

it.each(cases)(
  'when 19 of 20 %s are %s, at most a third is left',
  async (kind, how) => {
    const node = await start();
    const [count, add] = kinds[kind]!;
    await node.send(count, (number) => add(`k${number}`));
    const [full, backup] = [await node.growth(), await node.backupBytes()];
    const [name, ...rest] = removals[how];
    await node.send(count, (number) => (number % 20 > 0 ? [name!, `k${number}`, ...rest] : null));
    await node.shrinksTo(full / 3);
    expect(await node.backupBytes()).toBeLessThan(backup / 3);
    expect(await node.client.dbsize()).toBe(count / 20);
  },
  900_000,
);

it('when maxmemory is lowered from 1 GB to 100 MB, at most twice that is left', async () => {
  const node = await start();
  await node.client.config('SET', 'maxmemory', '1gb', 'maxmemory-policy', 'volatile-tlru');
  // The keys that stay are in all pages.
  const ttl = (number: number) => (number % 20 > 0 ? ['EX', '10000'] : []);
  await node.send(1_000_000, (number) => ['set', `k${number}`, value, ...ttl(number)]);
  await node.client.config('SET', 'maxmemory', '100mb');
  await node.shrinksTo(200 * MiB);
  expect(await node.memory('used_memory')).toBeLessThanOrEqual(100 * MiB);
  expect(await node.backupBytes()).toBeLessThan(130 * MiB);
}, 900_000);
