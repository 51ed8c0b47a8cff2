/** What the recorded replies can't show about LMOVEM, ZMOVE and the other newer commands. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { neededLevel } from '../../../src/statemachine/specs/command-spec.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';

function start(settings: Record<string, number | string> = {}): CommandMachine {
  const all = { level: newestLevel(), 'maxmemory-policy': 'allkeys-lru', ...settings };
  return new CommandMachine(Object.entries(all).map(([name, value]) => [name, `${value}`]));
}

const ask = (machine: CommandMachine, line: string) => machine.run(...line.split(' '));
const names = (count: number, bytes = 0) =>
  Array.from({ length: count }, (_, nth) => `${nth}`.padEnd(bytes, '.'));

function fill(machine: CommandMachine, count: number, bytes = 0): void {
  machine.run('RPUSH', 'list', ...names(count, bytes));
  machine.run('ZADD', 'sorted', ...names(count, bytes).flatMap((name, nth) => [`${nth}`, name]));
}

it.each([
  'LMOVEM a b LEFT LEFT',
  'BLMOVEM a b LEFT LEFT 0',
  'ZMOVE a b MIN',
  'BZMOVE a b MIN 0',
  'ZMOVEMEMBER a b MEMBERS 1 m',
  'SUNIONCARD 1 a',
  'SDIFFCARD 1 a',
  'XREAD MAXCOUNT 1 STREAMS a 0',
  'XREADGROUP GROUP g c MAXSIZE 1 STREAMS a >',
])('%s needs level 16, and a script cannot run it below that', (line) => {
  const words = line.split(' ');
  expect(neededLevel(specOf(words[0]!), argsOf(...words))).toBe(16);
  expect(
    start({ level: 15 }).run('EVAL', 'return redis.call(unpack(ARGV))', '0', ...words),
  ).toMatch(/^-ERR (Unknown Redis command|syntax error)/);
});

it.each([
  ['LMOVEM list to LEFT LEFT COUNT 1 BULK', 'lpush to, lpop list'],
  ['LMOVEM list to RIGHT RIGHT COUNT 9 OBO', 'rpush to, rpop list, del list'],
  ['LMOVEM list list LEFT RIGHT EXACTLY 2 OBO', 'rpush list, lpop list'],
  ['ZMOVE sorted to MAX', 'zpopmax sorted, zadd to'],
  ['ZMOVE sorted to BYSCORE 0 9', 'zrem sorted, del sorted, zadd to'],
  ['ZMOVEMEMBER sorted same MEMBERS 1 0', 'zrem sorted'],
  ['ZMOVEMEMBER sorted to XX MEMBERS 1 0', ''],
])('%s reports the events of Redis', (line, expected) => {
  const machine = start();
  fill(machine, 2);
  ask(machine, 'ZADD same 0 0');
  const events: string[] = [];
  machine.machine.keyspace.listen({
    event(kind, name, bytes, from, to) {
      if (kind !== 'n') events.push(`${name} ${Buffer.from(bytes.subarray(from, to))}`);
    },
    settled() {},
  });
  ask(machine, line);
  expect(events.join(', ')).toBe(expected);
});

it('a rotation of a whole list keeps its TTL', () => {
  const machine = start();
  fill(machine, 2);
  ask(machine, 'EXPIRE list 100');
  ask(machine, 'LMOVEM list list LEFT LEFT EXACTLY 2 OBO');
  expect([ask(machine, 'TTL list'), ask(machine, 'LINDEX list 0')]).toEqual([
    ':100\r\n',
    '$1\r\n1\r\n',
  ]);
});

const everything = ['LMOVEM list to LEFT LEFT COUNT 9999 BULK', 'ZMOVE sorted to MIN COUNT 9999'];

it.each(everything)('%s changes nothing if it exceeds a limit', (line) => {
  for (const [setting, limit, error] of [
    ['command-work-limit', 10_000, /^-ERR the command needs more work/],
    ['command-memory-limit', 100_000, /^-OOM the command needs more memory/],
  ] as const) {
    const machine = start({ [setting]: limit });
    fill(machine, 3000, 100);
    expect(ask(machine, line).slice(0, 100)).toMatch(error);
    const sizes = ['LLEN list', 'ZCARD sorted', 'EXISTS to'].map((each) => ask(machine, each));
    expect(sizes).toEqual([':3000\r\n', ':3000\r\n', ':0\r\n']);
  }
});

it.each(everything)('%s evicts nothing to make space for a second copy', (line) => {
  const machine = start({ maxmemory: 400_000 });
  ask(machine, 'SET old value');
  fill(machine, 100, 1200);
  expect(ask(machine, line)).toMatch(/^\*100\r\n/);
  expect(ask(machine, 'DBSIZE')).toBe(':3\r\n');
});

it('counts large unions and differences, and ignores expired members', () => {
  const machine = start();
  machine.run('SADD', 'a', ...names(12_000));
  machine.run('SADD', 'b', ...names(15_000).slice(10_000));
  ask(machine, 'SPEXPIRE a 10 MEMBERS 1 0');
  machine.nowMs += 20;
  const lines = ['SUNIONCARD 2 a b APPROX', 'SUNIONCARD 2 a b LIMIT 7', 'SDIFFCARD 2 a b'];
  expect(lines.map((line) => ask(machine, line))).toEqual([':14999\r\n', ':7\r\n', ':9999\r\n']);
});

it('MAXSIZE leaves the entries that CLAIM has no room for with their consumer', () => {
  const machine = start();
  for (const id of ['1-1', '2-1', '3-1']) ask(machine, `XADD s ${id} f v`);
  machine.runSub('xgroup|create', 's', 'g', '0');
  ask(machine, 'XREADGROUP GROUP g first STREAMS s >');
  // The key takes 11 bytes, and each entry 39.
  const claim = (size: number) =>
    ask(machine, `XREADGROUP GROUP g next CLAIM 0 MAXSIZE ${size} STREAMS s >`).match(/\d-1/g);
  expect(claim(50)).toEqual(['1-1']);
  expect(ask(machine, 'XPENDING s g - + 9 first').match(/\d-1/g)).toEqual(['2-1', '3-1']);
  expect(claim(51)).toHaveLength(2);
});
