/** The changes of a large value are repeated in a cluster only where the result is certain. */
import { expect, it } from 'vitest';
import { LargeValues } from '../../../src/move/live-import/large-values.js';
import { Changes } from '../../../src/move/source/changes.js';
import { CommandKeys } from '../../../src/move/source/command-keys.js';
import type { Offsets } from '../../../src/move/source/steps.js';
import { commandOf } from '../../../src/resp/words.js';
import { pass, startNode } from '../../harness/scenario/index.js';

const scope = { databases: [0], databaseOf: (database: number) => database, isWanted: () => true };

/** The key `k` is created by this command, and counts as a large value at these offsets. */
async function following(
  create: string,
  offsets: Offsets = [0, 0],
  isValkey = false,
  keys = new CommandKeys([]),
) {
  const node = await startNode();
  await node.command(...create.split(' '));
  const large = new LargeValues(
    { ask: async () => [new Error('NOPERM')] },
    { write: async (words) => String(await node.command(...words.map(String))) },
    isValkey,
  );
  large.copied(0, 'k', { payload: Buffer.alloc(20_000), offsets });
  let offset = 0;
  /** Each command takes ten bytes of the stream. */
  const repeat = (...lines: string[]) => {
    const position = { id: '', offset, database: 0 };
    const changes = new Changes(position, keys, scope, () => {}, large.has);
    for (const line of lines) {
      offset += 10;
      changes.take(commandOf(...line.split(' ')), offset);
    }
    return large.repeat(0, 'k', changes.databases.get(0)!.steps.get('k')!);
  };
  return { node, repeat };
}

it('skips the changes that the copy has, also those that cannot be repeated', async () => {
  const { node, repeat } = await following('RPUSH k a b', [20, 20]);
  expect(await repeat('DEL k', 'RPUSH k a b', 'RPUSH k c', 'LMOVE k other LEFT LEFT')).toBe(true);
  expect(await node.command('LRANGE', 'k', 0, -1)).toEqual(['b', 'c']);
  expect(await node.command('KEYS', '*')).toEqual(['k']);
});

it('copies the destination of SMOVE if the member may have brought a TTL', async () => {
  const withoutTtls = await following('SADD k a');
  expect(await withoutTtls.repeat('SMOVE other k b')).toBe(true);
  const keys = new CommandKeys([['spexpireat', '-6', ['write'], '1', '1', '1']]);
  const { repeat } = await following('SADD k a b', [0, 0], false, keys);
  expect([await repeat('SMOVE k other a'), await repeat('SMOVE other k a')]).toEqual([true, false]);
});

it('copies if a change was made while the value was read', async () => {
  const { node, repeat } = await following('RPUSH k a', [0, 10]);
  expect(await repeat('RPUSH k b')).toBe(false);
  expect(await node.command('LLEN', 'k')).toBe(1);
});

it.each([
  ['RPUSH k a', 'RPOPLPUSH other k'],
  ['RPUSH k a', 'SORT other STORE k'],
  ['RPUSH k a', 'LSET k 5 b'],
  ['RPUSH other a', 'RPUSH k b'],
  ['RPUSH k a', 'PEXPIREAT k 1'],
  ['ZADD k 1 b 2 a', 'ZREMRANGEBYLEX k [a [a'],
  ['HSET k f 1', 'HPERSIST k FIELDS 1 expired'],
  ['JSON.SET k $ {"a":1}', 'JSON.DEL k $.a'],
  ['BF.RESERVE k 0.001 1 NONSCALING', 'BF.MADD k a b'],
  ['XADD k 1-1 f v', 'XCLAIM k group me 0 1-1 FORCE JUSTID LASTID 1-1'],
])('after %s, copies for %s', async (create, line) => {
  const { node, repeat } = await following(create);
  expect(await repeat(line)).toBe(false);
  expect(await node.command('KEYS', 'tgcache:*')).toEqual([]);
});

it.each(['CLEAR k $.a', 'NUMINCRBY k $.n 1.0', 'NUMMULTBY k $.n 0.5', 'ARRTRIM k $.a -1 -1'])(
  'repeats JSON.%s of Redis, but not of Valkey',
  async (line) => {
    for (const isValkey of [false, true]) {
      const { repeat } = await following('JSON.SET k $ {"a":[1,2],"n":2}', [0, 0], isValkey);
      expect(await repeat('JSON.SET k $.b 1')).toBe(true);
      expect(await repeat(`JSON.${line}`)).toBe(!isValkey);
    }
  },
);

it('does not count on from zero in a field that has expired only here', async () => {
  const { node, repeat } = await following('HSET k f 5 g 1');
  const [seconds] = (await node.command('TIME')) as string[];
  const due = Number(seconds) * 1000 + 3000;
  expect(await repeat(`HPEXPIREAT k ${due} FIELDS 1 f`, 'HINCRBY k f 1')).toBe(true);
  await pass(5000);
  expect(await repeat('HINCRBY k f 1')).toBe(false);
});

it('repeats ZREMRANGEBYLEX if all scores are equal', async () => {
  const { node, repeat } = await following('ZADD k 1 b 1 a');
  expect(await repeat('ZREMRANGEBYLEX k [a [a')).toBe(true);
  expect(await node.command('ZRANGE', 'k', 0, -1)).toEqual(['b']);
});

it('repeats a trim that the source has made exact', async () => {
  const { node, repeat } = await following('XADD k 1-1 f v');
  const lines = ['XADD k MAXLEN = 2 LIMIT 9 1-2 LIMIT 5', 'XTRIM k MINID = 1-2 LIMIT 9'];
  expect(await repeat(...lines)).toBe(true);
  expect(await node.command('XRANGE', 'k', '-', '+')).toEqual([['1-2', ['LIMIT', '5']]]);
});
