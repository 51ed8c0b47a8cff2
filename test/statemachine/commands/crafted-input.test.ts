/**
 * Arguments and payloads that were made to stop a node. Every node applies them, also after a
 * restart, so none may take long, take much memory, or fail.
 */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { dumpedString, dumpOf } from '../../../src/statemachine/payloads/dump-format.js';
import { packedBytesMax } from '../../../src/statemachine/payloads/dump-reader.js';
import { CommandMachine } from '../command-machine.js';

const machine = () => new CommandMachine([['level', String(newestLevel())]]);

it('numbers with a power that is out of range', () => {
  const each = machine();
  const huge = '0x0p99999999999999999999';
  expect(each.run('ZADD', 's', '1', 'a')).toBe(':1\r\n');
  expect(each.run('ZUNIONSTORE', 'd', '1', 's', 'WEIGHTS', huge)).toBe(':1\r\n');
  expect(each.run('ZSCORE', 'd', 'a')).toBe('$1\r\n0\r\n');
  expect(each.run('EVAL', `return tonumber('${huge}')`, '0')).toBe(':0\r\n');
});

it('long texts in place of numbers', () => {
  const each = machine();
  const long = '1'.repeat(1_000_000);
  each.run('ZADD', 's', '1', 'a');
  each.run('RPUSH', 'l', long, '2');
  expect(each.run('ZUNIONSTORE', 'd', '1', 's', 'WEIGHTS', long)).toMatch(/^-ERR .* not a float/);
  expect(each.run('ZADD', 's', long, 'a')).toMatch(/^-ERR .* not a valid float/);
  expect(each.run('SORT', 'l', 'STORE', 'd')).toMatch(/^-ERR .* double/);
});

it('packed values of a size that Redis never packs', () => {
  const each = machine();
  const ints = Buffer.alloc(packedBytesMax + 2);
  ints.writeUInt32LE(2);
  ints.writeUInt32LE((ints.length - 8) / 2, 4);
  for (let at = 8; at < ints.length; at += 2) ints.writeInt16LE(0, at);
  for (const kind of [9, 10, 11, 12, 13, 16, 17, 20]) {
    const payload = Buffer.from(dumpOf(kind, dumpedString(ints))).toString('latin1');
    expect(each.run('RESTORE', 'k', '0', payload), `kind ${kind}`).toBe('-ERR Bad data format\r\n');
  }
});

it('a copy of a sorted set is unchanged when the other one outgrows its leaf', () => {
  const each = machine();
  const name = (at: number) => `member-${String(at).padStart(4, '0')}`;
  const members = Array.from({ length: 92 }, (_, at) => [String(at), name(at)]).flat();
  each.run('ZADD', 'a', ...members);
  each.run('COPY', 'a', 'b');
  const before = each.run('ZRANGE', 'b', '0', '-1', 'WITHSCORES');
  for (let at = 92; at < 300; at++) each.run('ZADD', 'a', String(at), name(at));
  expect(each.run('ZRANGE', 'b', '0', '-1', 'WITHSCORES')).toBe(before);
  expect(each.run('ZSCORE', 'b', name(50))).toBe('$2\r\n50\r\n');
  for (let at = 0; at < 92; at++) expect(each.run('ZREM', 'b', name(at))).toBe(':1\r\n');
  expect(each.run('ZCARD', 'a')).toBe(':300\r\n');
});
