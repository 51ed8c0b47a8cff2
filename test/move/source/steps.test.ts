/** Commands that only replicas accept become commands that clients may send. */
import { expect, it } from 'vitest';
import { commandsFor } from '../../../src/move/source/steps.js';
import { argsOf } from '../../statemachine/words.js';

it.each([
  ['xadd k MAXLEN = 5 LIMIT 9 1-0 LIMIT v', ['xadd k MAXLEN = 5 1-0 LIMIT v']],
  ['xadd k IDMP 7 LIMIT MINID 1 2-0 f v', ['xadd k MINID 1 2-0 f v', 'xidmprecord k 7 LIMIT 2-0']],
  ['xadd k IDMP p m * f v', []],
  [
    'xadd k IDMPAUTO p 2-0 f v',
    ['xadd k 2-0 f v', "xidmprecord k p n\x95r\x9e\xe7'\xf0\x81J\xed\xff\xbaUs\0y 2-0"],
  ],
])('%s', (line, expected) => {
  const commands = commandsFor('xadd', argsOf(...line.split(' ')), 'k');
  const textOf = (word: string | Uint8Array) => Buffer.from(word).toString('latin1');
  expect(commands.map((words) => words!.map(textOf).join(' '))).toEqual(expected);
});

it.each([
  ['lmovem k to RIGHT LEFT EXACTLY 3 OBO', 'rpop,k,3'],
  ['lmovem k to LEFT LEFT', 'lpop,k,1'],
  ['zmove k to MAX COUNT 2', 'zpopmax,k,2'],
  ['zmove k to MIN', 'zpopmin,k,1'],
  ['zmove k to BYSCORE 1 2 COUNT 1', 'null'],
  ['lmovem k k LEFT RIGHT', 'null'],
  ['lmovem from k LEFT RIGHT', 'null'],
])('%s is replayed on k as %s', (line, expected) => {
  const words = line.split(' ');
  expect(commandsFor(words[0]!, argsOf(...words), 'k').map(String)).toEqual([expected]);
});

it.each([
  [true, 'json.set k $.a["b-c"][3].d 1 NX'],
  [true, 'json.arrpop k a.b 0'],
  [true, 'json.del k'],
  [false, 'json.del k $.a[-9]'],
  [false, 'json.del k $.a[?(@>1)]'],
  [false, 'json.set k $..a 1'],
  [false, 'json.arrpop k FORMAT STRINGS $..a'],
  [true, 'json.numincrby k $.a[0].b 0.1'],
  [false, 'json.numincrby k $.a[0] 0.1'],
  [false, 'json.set k $.a [0.1] FPHA FP16'],
])('a change of a document is repeated only if all servers do the same: %s, %s', (is, line) => {
  const words = line.split(' ');
  expect(commandsFor(words[0]!, argsOf(...words), 'k')[0] !== null).toBe(is);
});
