/**
 * Hashes beside Redis: the order of their fields, payloads of DUMP in both directions, encodings,
 * and what moves along with a key. redis-differential.test.ts compares all commands.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  firstDifference,
  type Pair,
  withPipes,
} from '../../harness/conformance/reply-difference.js';
import type { Command } from '../../harness/conformance/resp-pipe.js';
import { TestCluster } from '../../harness/processes/clusters.js';
import { RedisProcess, redisVersion } from '../../harness/processes/redis-process.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { random } from '../../statemachine/keyspace/keyspace-helpers.js';

const sequences = byTier({ usual: 30, full: 300 });
const wrongType = /^-WRONGTYPE/;
const version = redisVersion();

/**
 * Commands for hashes and for keys of any type. All strings are short, so that Redis keeps the
 * order of the fields, and each reply must be equal byte for byte.
 */
function hashCommand(next: (below: number) => number): Command {
  const of = <T>(choices: readonly T[]): T => choices[next(choices.length)]!;
  const key = of(['a', 'b', 'c']);
  const other = of(['a', 'b', 'c']);
  const field = of(['f', 'g', '7', '', `n${next(40)}`]);
  const value = of([
    'v',
    '',
    '5',
    '-5000',
    '70000',
    '-9000000',
    '9007199254740993',
    'x'.repeat(64),
  ]);
  return of([
    ['HSET', key, field, value],
    ['HSET', key, field, value, of(['f', 'h']), value],
    ['HSETNX', key, field, value],
    ['HMGET', key, field, 'f'],
    ['HGETALL', key],
    ['HKEYS', key],
    ['HVALS', key],
    ['HSCAN', key, '0', 'MATCH', '*n*'],
    ['HRANDFIELD', key, '1000', 'WITHVALUES'],
    ['HDEL', key, field],
    ['HDEL', key, 'f', 'g', '7', '', 'h', 'm'],
    ['HINCRBY', key, field, of(['1', '-3', 'x', '9223372036854775807'])],
    ['HINCRBYFLOAT', key, field, of(['1.5', '-3', 'x', '1e3'])],
    ['DUMP', key],
    ['OBJECT', 'ENCODING', key],
    ['RENAME', key, other],
    ['RENAMENX', key, other],
    ['COPY', key, other, 'REPLACE'],
    ['SCAN', '0', 'COUNT', '5000', 'TYPE', 'hash'],
  ]);
}

function sequence(seed: number): Command[] {
  const next = random(Math.imul(seed, 2_654_435_761));
  return Array.from({ length: 200 }, () => hashCommand(next));
}

describe(`hashes beside Redis ${version}`, () => {
  let redis: RedisProcess;
  let cluster: TestCluster;

  beforeAll(async () => {
    redis = await RedisProcess.start();
    cluster = await TestCluster.start({ nodes: 1, set: ['durability=os'] });
  });
  afterAll(async () => {
    await cluster?.destroy();
    await redis?.stop();
  });

  const withPair = (protocol: 2 | 3, run: (pair: Pair) => Promise<void>) =>
    withPipes(redis, cluster, protocol, run);

  it.each([2, 3] as const)('RESP%i: the fields of short hashes have the same order', (protocol) =>
    withPair(protocol, async ({ redis, tgcache }) => {
      for (let seed = protocol; seed < 2 * sequences; seed += 2) {
        const commands = [['FLUSHALL'], ...sequence(seed)];
        const [theirs, ours] = await Promise.all([redis.ask(commands), tgcache.ask(commands)]);
        const at = commands.findIndex((command, each) => {
          if (command[0] === 'SCAN') return false;
          return theirs[each]!.raw !== ours[each]!.raw;
        });
        const shown = at < 0 ? null : { seed, command: commands[at], reply: ours[at]!.raw };
        expect(shown).toEqual(shown && { ...shown, reply: theirs[at]!.raw });
      }
    }),
  );

  it('what is told of a hash goes along to its other names', () =>
    withPair(2, async (pair) => {
      const commands = [
        ['HSET', 'h', 'f', '1'],
        ['COPY', 'h', 'copy'],
        ['RENAME', 'h', 'renamed'],
        ['MOVE', 'copy', '1'],
        ['SELECT', '1'],
        ...['ENCODING', 'REFCOUNT'].map((about) => ['OBJECT', about, 'copy']),
        ['SELECT', '0'],
        ...['ENCODING', 'REFCOUNT'].map((about) => ['OBJECT', about, 'renamed']),
        ['SET', 'renamed', 'v'],
        ['OBJECT', 'ENCODING', 'renamed'],
      ];
      expect(await firstDifference(pair, commands)).toBe(null);
    }));

  it.each([
    ['small', 3, 'v'],
    ['of long values', 3, 'v'.repeat(5000)],
    ['of many fields', 2000, 'v'],
    ['of a megabyte', 20_000, 'v'.repeat(40)],
  ])('each restores what the other dumped: a hash %s', (_name, count, value) =>
    withPair(2, async ({ redis, tgcache }) => {
      const fields = Array.from({ length: count }, (_, at) => [`f${at}`, `${value}${at}`]).flat();
      const ask = async (from: typeof redis, ...command: string[]) =>
        (await from.ask([command]))[0]!;
      for (const [from, to] of [
        [redis, tgcache],
        [tgcache, redis],
      ] as const) {
        await from.ask([['FLUSHALL'], ['HSET', 'h', ...fields]]);
        await to.ask([['FLUSHALL'], ['SET', 'h', 'a string']]);
        const dumped = (await ask(from, 'DUMP', 'h')).raw;
        const payload = dumped.slice(dumped.indexOf('\n') + 1, -2);
        expect((await ask(to, 'RESTORE', 'h', '0', payload, 'REPLACE')).raw).toBe('+OK\r\n');
        const restored = (await ask(to, 'HGETALL', 'h')).elements!.map(({ raw }) => raw);
        const expected = (await ask(from, 'HGETALL', 'h')).elements!.map(({ raw }) => raw);
        expect(restored.sort()).toEqual(expected.sort());
        const encodings = [from, to].map(
          async (each) => (await ask(each, 'OBJECT', 'ENCODING', 'h')).raw,
        );
        expect(await encodings[0]).toBe(await encodings[1]);
      }
    }),
  );

  it('commands of strings that this Redis does not know refuse a hash too', () =>
    withPair(2, async ({ tgcache }) => {
      await tgcache.ask([['FLUSHALL'], ['HSET', 'h', 'f', 'v']]);
      const replies = await tgcache.ask([
        ['DIGEST', 'h'],
        ['DELIFEQ', 'h', 'v'],
        ['INCREX', 'h'],
        ['SET', 'h', 'v', 'IFNE', 'v'],
      ]);
      for (const { raw } of replies) expect(raw).toMatch(wrongType);
      const [refused] = await tgcache.ask([['DELEX', 'h', 'IFEQ', 'v']]);
      expect(refused!.raw).toMatch(/^-ERR Key should be of string type/);
      expect((await tgcache.ask([['HLEN', 'h']]))[0]!.raw).toBe(':1\r\n');
    }));

  it('a hash outlives a restart, and is charged for what it holds', () =>
    withPair(2, async ({ tgcache }) => {
      await tgcache.ask([['FLUSHALL'], ['HSET', 'h', 'f', 'v'.repeat(1000)], ['SET', 's', 'v']]);
      const [usage] = await tgcache.ask([['MEMORY', 'USAGE', 'h']]);
      expect(Number(usage!.raw.slice(1))).toBeGreaterThan(1000 + 56);
      expect(await cluster.terminate('n1')).toBe(0);
      cluster.restart('n1');
      await cluster.ready();
      expect(await cluster.command('n1', 'HSTRLEN', 'h', 'f')).toBe(1000);
      expect(String(await cluster.command('n1', 'TYPE', 'h'))).toBe('hash');
    }));
});
