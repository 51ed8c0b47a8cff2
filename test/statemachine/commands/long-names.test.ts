/** Keys and members of many kilobytes. */
import { expect, it } from 'vitest';
import { equalBytes } from '../../../src/statemachine/bytes/byte-ranges.js';
import { globMatches } from '../../../src/statemachine/bytes/glob.js';
import { hashBytes } from '../../../src/statemachine/keyspace/records/key-hash.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../command-machine.js';
import { random } from '../keyspace/keyspace-helpers.js';
import { transactionOf } from './exec/random-transactions.js';

const below = random(7);
const bytes = Uint8Array.from({ length: 5000 }, () => below(256));

/** Byte by byte, as the first release computed it. The hash is part of the state. */
function releasedHash(start: number, end: number): number {
  const mix = (word: number) => {
    const mixed = Math.imul(word, 0xc2b2ae3d);
    return mixed ^ (mixed >>> 15);
  };
  let hash = Math.imul(end - start, 0x9e3779b1);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const [a, b, c, d] = bytes.subarray(at, at + 4);
    const word = a! | (b! << 8) | (c! << 16) | (d! << 24);
    hash = Math.imul(hash ^ mix(word), 0x85ebca77) ^ (hash >>> 15);
  }
  let tail = 0;
  for (; at < end; at++) tail = (tail << 8) | bytes[at]!;
  hash ^= mix(tail);
  hash = Math.imul(hash ^ (hash >>> 16), 0x7feb352d);
  hash = Math.imul(hash ^ (hash >>> 15), 0x846ca68b);
  return hash ^ (hash >>> 16);
}

it('have the hashes that they had in the first release', () => {
  for (let round = 0; round < 500; round++) {
    const start = below(9);
    const end = start + (round % 2 === 0 ? 1015 + below(20) : below(4900));
    expect(hashBytes(bytes, start, end)).toBe(releasedHash(start, end));
  }
});

it('are equal only if each byte is', () => {
  for (const length of [100, 127, 128, 129, 131, 1000]) {
    const other = bytes.slice(3, 3 + length);
    expect(equalBytes(bytes, 3, other, 0, length)).toBe(true);
    for (let at = 0; at < length; at++) {
      other[at]! ^= 1;
      expect(equalBytes(bytes, 3, other, 0, length)).toBe(false);
      other[at]! ^= 1;
    }
  }
});

it('match a star at the end of a pattern', () => {
  expect(globMatches(bytes.slice(0, 3), bytes)).toBe(false);
  expect(globMatches(Buffer.from('a*'), Buffer.alloc(1e5, 'a'))).toBe(true);
  expect(globMatches(Buffer.from('b*'), Buffer.alloc(1e5, 'a'))).toBe(false);
  expect(globMatches(Buffer.from('a**'), Buffer.from('a'))).toBe(true);
});

const cursorIn = (reply: string) => reply.split('\r\n')[2]!;
const countIn = (reply: string) => Number(/\r\n\*(\d+)\r\n/.exec(reply)![1]);

it.each(
  byTier({ quick: 1 }, [
    ['SCAN', (at: string) => ['SET', at, 'v'], []],
    ['HSCAN', (at: string) => ['HSET', 'k', at, 'v'], ['k']],
    ['SSCAN', (at: string) => ['SADD', 'k', at], ['k']],
    ['ZSCAN', (at: string) => ['ZADD', 'k', '1', at], ['k']],
  ] as const),
)('%s returns a few long names at once, from level 5 on', (command, write, key) => {
  const [old, machine] = ['4', '5'].map((level) => new CommandMachine([['level', level]]));
  const names = Array.from({ length: 20 }, (_, at) => `${at}:${'n'.repeat(200_000)}`);
  // Small values are returned at once, whatever they contain.
  const small = key.length === 0 ? [] : Array.from({ length: 600 }, (_, at) => `small:${at}`);
  for (const name of [...small, ...names]) {
    old!.run(...write(name));
    machine!.run(...write(name));
  }
  const scan = (one: CommandMachine, cursor: string) =>
    one.run(command, ...key, cursor, 'COUNT', '1000');
  expect(cursorIn(scan(old!, '0'))).toBe('0');
  const found: string[] = [];
  let cursor = '0';
  do {
    const reply = scan(machine!, cursor);
    expect(reply.length).toBeLessThan(1.4 * 2 ** 20);
    found.push(...(reply.match(/\d+:n{200000}/g) ?? []));
    if (key.length === 0) expect(countIn(reply)).toBeLessThan(7);
    cursor = cursorIn(reply);
  } while (cursor !== '0');
  expect(found.sort()).toEqual(names.sort());
});

it.each([
  [10, /^\+OK/],
  [11, /^-OOM/],
])('at level %i, RENAME to a name for which there is no space gives %s', (level, expected) => {
  const holding = (policy: string, ...lists: string[]) => {
    const settings = { level: String(level), maxmemory: '100000', 'maxmemory-policy': policy };
    const machine = new CommandMachine(Object.entries(settings));
    for (const key of lists) machine.run('rpush', key, 'x'.repeat(60_000));
    return (length: number) => machine.run('rename', 'a', 'n'.repeat(length));
  };
  expect(holding('allkeys-tlru', 'a')(50_000)).toMatch(expected);
  expect(holding('allkeys-tlru', 'a')(30_000)).toBe('+OK\r\n');
  expect(holding('noeviction', 'a', 'b')(1026)).toMatch(expected);
  expect(holding('noeviction', 'a', 'b')(1025)).toBe('+OK\r\n');
});

it('RENAME needs no space for a long name that exists', () => {
  const settings = { level: '11', maxmemory: '100000', 'maxmemory-policy': 'noeviction' };
  const machine = new CommandMachine(Object.entries(settings));
  const long = 'n'.repeat(2000);
  for (const key of ['a', long]) machine.run('rpush', key, 'x'.repeat(60_000));
  expect(machine.run('rename', 'a', long)).toBe('+OK\r\n');
});

it.each([
  ['rename', 11, 30_000, false],
  ['renamenx', 11, 30_000, false],
  ['rename', 11, 5000, true],
  ['rename', 10, 30_000, true],
])('a transaction with %s at level %i to %i bytes runs: %s', (rename, level, length, runs) => {
  const settings = { level: String(level), maxmemory: '100000', 'maxmemory-policy': 'noeviction' };
  const machine = new CommandMachine(Object.entries(settings));
  for (const key of ['a', 'b']) machine.run('rpush', key, 'x'.repeat(45_000));
  const name = 'n'.repeat(length);
  const reply = machine.exec(
    transactionOf([
      ['incr', 'count'],
      [rename, 'a', name],
    ]),
  );
  expect(reply).toMatch(runs ? /^\*2/ : /^-EXECABORT.*OOM/);
  expect(machine.run('exists', 'count', name)).toBe(runs ? ':2\r\n' : ':0\r\n');
  expect(machine.run('exists', 'a')).toBe(runs ? ':0\r\n' : ':1\r\n');
});
