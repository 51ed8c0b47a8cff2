/** Results that changed at some level. A replayed log must still get the old ones. */
import { expect, it } from 'vitest';
import { CommandMachine } from '../command-machine.js';

const start = (level: number) => new CommandMachine([['level', String(level)]]);

/** Returns the reply's parts, separated by commas. Quotes enclose one argument. */
function ask(machine: CommandMachine, line: string): string {
  const words = [...line.matchAll(/"([^"]*)"|[^ ]+/g)].map(([word, quoted]) => quoted ?? word);
  return machine.run(...words).replace(/\r\n(\$\d+\r\n)?/g, ',');
}

const lua = (source: string) => `EVAL "${source}" 0`;
const again = "return cjson.encode(cjson.decode('[[],{}]'))";
/** A command with a part of its reply at level 6, and from level 7 on. */
const results = [
  ['DELEX set IFEQ x', 'WRONGTYPE', 'ERR Key should be of string type'],
  ['HEXPIRE h 9 NX GT FIELDS 1 a', 'Mandatory', 'Multiple condition flags'],
  ['HEXPIRE h 9 NX NX FIELDS 1 a', 'Mandatory', '-2'],
  ['HGETEX h SOON 1 FIELDS 1 a', 'Mandatory', 'unknown argument: SOON'],
  ['HSETEX h FIELDS 1 a b c', 'wrong number', 'unknown argument: c'],
  [lua("return redis.call('BITCOUNT', 'no', 'x', 'y') + 7e9"), '7000000000', 'not an integer'],
  [lua("return redis.call('BITPOS', 'no', 1, 'x')"), '-1', 'not an integer'],
  [lua("return redis.call('SORT', 'set', 'BY', 'no')"), 'c,a,b', 'a,b,c'],
  ['SORT set BY no', 'c,a,b', 'c,a,b'],
  [lua("return tostring(redis.acl_check_cmd('GET'))"), 'true', 'Wrong number of args'],
  [lua("return tostring(redis.acl_check_cmd('PUBLISH'))"), 'true', 'Wrong number of args'],
  [lua(`cjson.decode_array_with_array_mt(true) ${again}`), 'attempt to call', '[[],{}]'],
  [lua(again), '[{},{}]', '[{},{}]'],
  [lua('return cjson.encode(setmetatable({}, {__is_cjson_array = true}))'), '{}', '[]'],
] as const;

it.each([6, 7])('edge cases that Redis 8.8 changed, at level %i', (level) => {
  const machine = start(level);
  for (const line of ['SADD set c a b', 'SET k v PXAT 1', 'HSETEX h PXAT 1 FIELDS 1 a 1'])
    ask(machine, line);
  for (const [line, before, after] of results)
    expect(ask(machine, line), line).toContain(level < 7 ? before : after);
  const { expired, expiredMembers } = machine.machine.keyspace.stats;
  expect([expired, expiredMembers]).toEqual(level < 7 ? [0, 0] : [1, 1]);
});

it('a script that calls a search command at level 6 gets the error of that level', () => {
  expect(ask(start(6), lua("return redis.pcall('FT.INFO').err"))).toMatch(/not support search,$/);
});
