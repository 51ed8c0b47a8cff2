/** Rare inputs that get Redis 8.8's reply from level 14, and must keep their old one below it. */
import { describe, expect, it } from 'vitest';
import { DumpWriter, dumpedLength } from '../../../src/statemachine/payloads/dump-format.js';
import { CommandMachine, restored } from '../command-machine.js';

/** Returns the results at level 13 and at level 14. */
const atBothLevels = <Result>(run: (machine: CommandMachine) => Result) =>
  ['13', '14'].map((level) => run(new CommandMachine([['level', level]])));
const containing = (...texts: string[]) => texts.map((text) => expect.stringContaining(text));

/** Takes a library's name and its function's, as in `a.f`. The function returns the former. */
function sourceOf(names: string): string {
  const [library, name] = names.split('.');
  const callback = `function() return '${library}' end`;
  return `#!lua name=${library}\nredis.register_function('${name}', ${callback})`;
}

function dumpOf(libraries: readonly string[]): string {
  const libraryKind = Uint8Array.of(245);
  const [head, ...parts] = libraries
    .map((names) => Buffer.from(sourceOf(names)))
    .flatMap((source) => [libraryKind, dumpedLength(source.length), source]);
  const body = Buffer.concat(parts);
  const writer = new DumpWriter(head!, body.length);
  return Buffer.concat([writer.head, writer.add(body), writer.finish()]).toString('latin1');
}

describe('FUNCTION RESTORE', () => {
  function restore(machine: CommandMachine, policy: string, libraries: readonly string[]): string {
    for (const names of ['a.f', 'b.g']) machine.runSub('function|load', sourceOf(names));
    return machine.runSub('function|restore', dumpOf(libraries), policy);
  }

  it.each([
    ['REPLACE', ['a.h', 'b.f'], 'Function f already exists', '+OK'],
    ['REPLACE', ['b.f', 'a.g'], 'Function f already exists', '+OK'],
    ['REPLACE', ['b.F'], 'Function F already exists', 'Function F already exists'],
    ['APPEND', ['c.f'], 'Function f already exists', 'Function f already exists'],
    ['APPEND', ['c.h', 'c.i'], '+OK', "Library 'c' already exists"],
    ['FLUSH', ['c.h', 'd.H'], '+OK', 'Function H already exists'],
    ['FLUSH', ['c.f'], '+OK', '+OK'],
  ])('%s of %j over a.f and b.g', (policy, libraries, before, after) => {
    const replies = atBothLevels((machine) => restore(machine, policy, libraries));
    expect(replies).toEqual(containing(before, after));
  });

  it('lets two libraries swap their functions', () => {
    const machine = new CommandMachine([['level', '14']]);
    restore(machine, 'REPLACE', ['b.f', 'a.g']);
    for (const each of [machine, restored(machine)]) {
      const owners = ['f', 'g'].map((name) => each.run('FCALL', name, '0'));
      expect(owners).toEqual(['$1\r\nb\r\n', '$1\r\na\r\n']);
    }
  });
});

it('FUNCTION LOAD accepts REPLACE twice', () => {
  const replies = atBothLevels((machine) => {
    machine.runSub('function|load', sourceOf('a.f'));
    return machine.runSub('function|load', 'REPLACE', 'REPLACE', sourceOf('a.f'));
  });
  expect(replies).toEqual(containing('already exists', '$1\r\na\r\n'));
});

const failsTwice = "function(e) if #e < 3 then error(e .. '!', 0) end return e end";
const withLength = (length: string) => `struct.unpack('dc0', struct.pack('d', ${length}) .. 'abc')`;

it.each([
  ["struct.unpack('bc0', '\\255abc')", '*2\r\n$0\r\n', 'data string too short'],
  [withLength('0 / 0'), '*2\r\n$0\r\n', 'data string too short'],
  [`tostring(select(2, ${withLength('1.5')}))`, '\n10.5\r', '\n10\r'],
  ["xpcall(error, function() error('b') end)", '-ERR', '$-1\r\n$23\r\nerror in error handling'],
  [`xpcall(function() error('a', 0) end, ${failsTwice})`, '-ERR a!', '*2\r\n$-1\r\n$3\r\na!!'],
  ['xpcall(error, function() while true do end end)', 'too many steps', 'too many steps'],
])('a script that calls %s', (call, before, after) => {
  const replies = atBothLevels((machine) => machine.run('EVAL', `return {${call}}`, '0'));
  expect(replies).toEqual(containing(before, after));
});

it.each([
  ['0.1e-999', true, false],
  ['0x0.ep-2000', true, false],
  ['1e-999', false, false],
  ['1e-310', false, true],
  ['0x1p-1074', false, true],
  ['0.0e-999', true, true],
  ['0x0p-5', true, true],
  ['-0.0', true, true],
])('SORT accepts the weight %s below level 14: %s, and from then on: %s', (weight, ...expected) => {
  const areAccepted = atBothLevels((machine) => {
    machine.run('RPUSH', 'list', weight);
    return machine.run('SORT', 'list', 'STORE', 'sorted') === ':1\r\n';
  });
  expect(areAccepted).toEqual(expected);
});
