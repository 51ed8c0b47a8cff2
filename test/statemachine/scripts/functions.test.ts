/**
 * What scripts and functions leave in the memory of a node must not matter: a node that starts from
 * a snapshot has not run them, and compiles them in another order.
 */

import { afterEach, describe, expect, it, vi } from 'vitest';
import { Machine } from '../../../src/statemachine/lua/machine.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../command-machine.js';

const real = currentLimits();
afterEach(() => {
  vi.restoreAllMocks();
  setLimits(real);
});

const newMachine = () => new CommandMachine([['level', '5']]);

function load(machine: CommandMachine, name: string, source: string): void {
  expect(machine.runSub('function|load', `#!lua name=${name}\n${source}`)).toContain(name);
}

describe('compiled scripts and functions', () => {
  const count = 20;
  /** Uses scripts and functions in turn, and returns how often one was compiled. */
  function useInTurn(): number {
    const compile = vi.spyOn(Machine.prototype, 'compile');
    const machine = newMachine();
    const shas: string[] = [];
    for (let at = 0; at < count; at++) {
      const body = `return ${at} + ARGV[1]`;
      shas.push(machine.runSub('script|load', body).split('\r\n')[1]!);
      const callback = `function(keys, args) return ${at} + args[1] end`;
      load(machine, `lib${at}`, `redis.register_function('f${at}', ${callback})`);
    }
    for (let at = 0; at < 3 * count; at++) {
      const sum = `:${(at % count) + 5}\r\n`;
      expect(machine.run('EVALSHA', shas[at % count]!, '0', '5')).toBe(sum);
      expect(machine.run('FCALL', `F${at % count}`, '0', '5')).toBe(sum);
    }
    return compile.mock.calls.length;
  }

  it('are used again, however many others there are', () => {
    expect(useInTurn()).toBe(2 * count);
  });

  it('are released above a limit, and compiled again when they are needed', () => {
    setLimits({ compiledBytesMax: 12_000 });
    expect(useInTurn()).toBeGreaterThan(4 * count);
  });

  it('are forgotten after SCRIPT FLUSH, also if only this node knew them', () => {
    const machine = newMachine();
    machine.run('EVAL_RO', 'return 1', '0');
    const sha = 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db';
    expect(machine.run('EVALSHA_RO', sha, '0')).toBe(':1\r\n');
    machine.runSub('script|flush');
    expect(machine.run('EVALSHA_RO', sha, '0')).toMatch(/^-NOSCRIPT/);
  });
});

describe('a library', () => {
  it('runs once for many calls', () => {
    const machine = newMachine();
    const functions = Array.from(
      { length: 50 },
      (_, at) => `redis.register_function('f${at}', function() return ${at} end)`,
    );
    load(machine, 'large', functions.join('\n'));
    const run = vi.spyOn(Machine.prototype, 'begin');
    for (let at = 0; at < 50; at++) expect(machine.run('FCALL', `f${at}`, '0')).toBe(`:${at}\r\n`);
    expect(run).toHaveBeenCalledTimes(50);
  });

  /** Libraries with a function `f` that changes what they created when they were loaded. */
  it.each([
    ['a variable', 'local n = 0 local function f() n = n + 1 return n end'],
    [
      'a variable of a function that has ended',
      `local function counter() local n = 0 return function() n = n + 1 return n end end
      local f = counter()`,
    ],
    [
      'a variable in a loop',
      'local n = 0 local function f() for i = 1, 3000 do n = n + i end return n end',
    ],
    [
      'several variables at once',
      "local a, b = 1, 'x' local function f() a, b = b, a .. 'y' return {a, b} end",
    ],
    ['the function itself', 'local f f = function() local old = f f = nil return old and 1 end'],
    [
      'a list',
      'local t = {1, 2, 3} local function f() t[#t + 1] = #t table.remove(t, 1) return t end',
    ],
    [
      'the order of names',
      `local t = {a = 1, b = 2, c = 3}
      local function f() t.a = nil t.d = 4 t.a = 5 local s = ''
        for k, v in pairs(t) do s = s .. k .. v end return s end`,
    ],
    [
      'a table in a table, also through its metatable',
      `local t = {of = {n = 1}}
      local function f() setmetatable(t, {__index = t.of}) t.of.n = t.of.n + 1
        rawset(t.of, t, t.n) return {t.n, t.of[t], getmetatable(t) == nil} end`,
    ],
    [
      'a sorted list',
      'local t = {3, 1, 2, ...} local function f() table.sort(t) t[1] = 9 return t end',
    ],
    [
      'an iterator',
      "local next = ('a b c'):gmatch('%w') local function f() return {next(), next()} end",
    ],
    [
      'a table that the last call has added',
      'local t = {} local function f() t.n = t.n or {0} t.n[1] = t.n[1] + 1 return t.n end',
    ],
    [
      'a variable before an error',
      "local n = 0 local function f() n = n + 1 error('no ' .. n) end",
    ],
  ])('does not remember %s', (_, source) => {
    const machine = newMachine();
    load(machine, 'lib', `${source}\nredis.register_function('f', function() return f() end)`);
    const first = machine.run('FCALL', 'f', '0');
    expect(first).not.toMatch(/nonexistent|readonly/);
    expect([1, 2].map(() => machine.run('FCALL', 'f', '0'))).toEqual([first, first]);
    expect(restored(machine).run('FCALL', 'f', '0')).toBe(first);
  });

  it('is loaded again for each call if it takes much memory', () => {
    const machine = newMachine();
    setLimits({ loadedLibraryBytesMax: 10_000 });
    const callback = 'function() t[1] = t[1] + 1 return t[1] end';
    const source = `local t = {0, ('x'):rep(20000)} redis.register_function('f', ${callback})`;
    load(machine, 'lib', source);
    const run = vi.spyOn(Machine.prototype, 'begin');
    for (let at = 0; at < 3; at++) expect(machine.run('FCALL', 'f', '0')).toBe(':1\r\n');
    expect(run).toHaveBeenCalledTimes(6);
  });

  it('is still protected from changes where scripts are', () => {
    const machine = newMachine();
    const change = 'function(k) string.x = 1 end';
    load(machine, 'lib', `redis.register_function('f', ${change})`);
    expect(machine.run('FCALL', 'f', '0')).toMatch(/readonly table/);
  });
});

describe('a limit is reached at the same step', () => {
  const deep =
    'local n = 0 local function deep() n = n + 1 return 1 + deep() end pcall(deep) return n';
  const counting = "for i = 1, 1e9 do redis.call('INCR', 'turns') end";
  const library = `local names = {} for i = 1, 20000 do names[i] = ('x'):rep(i % 9) end
    redis.register_function('deep', function() ${deep} end)
    redis.register_function('count', function() ${counting} end)`;
  const commands = [
    ['EVAL', "return #KEYS .. coroutine.wrap(function() return 'x' end)()", '1', 'k'],
    ['EVAL', deep, '0'],
    ['FCALL', 'deep', '0'],
    ['EVAL', counting, '0'],
    ['FCALL', 'count', '0'],
  ];

  it.each(
    byTier(
      { quick: 1 },
      commands.map((words, at) => [words.slice(0, 2).join(' ').slice(0, 30), at] as const),
    ),
  )('whatever ran before %s', (_, at) => {
    setLimits({ scriptCallStepsMax: byTier({ usual: 1_000_000, full: real.scriptCallStepsMax }) });
    const machine = newMachine();
    load(machine, 'lib', library);
    const other = restored(machine);
    for (const words of [...commands, ...commands]) machine.run(...words);
    const turns = (of: CommandMachine) => {
      of.run('DEL', 'turns');
      return [of.run(...commands[at]!), of.run('GET', 'turns')];
    };
    expect(turns(machine)).toEqual(turns(other));
  });

  it('and functions do not see the arguments of scripts', () => {
    const machine = newMachine();
    load(machine, 'lib', "redis.register_function('f', function() return KEYS[1] end)");
    const other = restored(machine);
    machine.run('EVAL', 'return 1', '1', 'k');
    expect(machine.run('FCALL', 'f', '0')).toMatch(/nonexistent global variable 'KEYS'/);
    expect(other.run('FCALL', 'f', '0')).toBe(machine.run('FCALL', 'f', '0'));
  });
});

it('FUNCTION LIST finds libraries whatever the case of their letters, as in Redis', () => {
  const machine = newMachine();
  load(machine, 'MyLib', "redis.register_function('f', function() return 1 end)");
  for (const pattern of ['mylib', 'MYL*', 'myl[h-j]b']) {
    expect(machine.runSub('function|list', 'LIBRARYNAME', pattern)).toContain('MyLib');
  }
  expect(machine.runSub('function|list', 'LIBRARYNAME', 'my')).toBe('*0\r\n');
});
