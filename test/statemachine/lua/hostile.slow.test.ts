/**
 * Hostile scripts must end at the same position on every node, and must not access anything else.
 */
import { describe, expect, it } from 'vitest';
import { CommandMachine } from '../command-machine.js';

function evaluate(script: string): string {
  return new CommandMachine([['level', '3']]).run('EVAL', script, '0');
}

describe('a script ends by itself', () => {
  it.each([
    ['a loop', 'while true do end', /too many steps/],
    ['a loop that catches errors', 'while true do pcall(error) end', /too many steps/],
    ['a loop in pcall', 'return pcall(function() while true do end end)', /too many steps/],
    ['recursion', 'local function f() return 1 + f() end return f()', /stack overflow/],
    ['recursion without end', 'local function f() return f() end return f()', /stack overflow/],
    ['recursion through pcall', 'local function f() return pcall(f) end f() return 1', /^:1/],
    ['recursion through sort', 'local function f() table.sort({2,1}, f) end f()', /stack overflow/],
    ['recursion through gsub', "local function f() ('a'):gsub('a', f) end f()", /stack overflow/],
    [
      'recursion through metatables',
      'local t = {} setmetatable(t, {__index = function(t, k) return t[k] end}) return t.x',
      /stack overflow/,
    ],
    ['recursion with more values each time', `local function f(...) f(1, ...) end f()`, /overflow/],
    [
      'recursion with many values',
      'local t = {} for i = 1, 7000 do t[i] = i end local function f() f(unpack(t)) end f()',
      /stack overflow/,
    ],
    [
      'recursion through a long sort',
      'local t = {} for i = 1, 4000 do t[i] = i end local function f() table.sort(t, f) end f()',
      /stack overflow/,
    ],
    ['many results', "return (('x'):rep(1e6):byte(1, -1))", /stack overflow/],
    [
      'JSON in JSON',
      "cjson.decode_max_depth(1e6) return cjson.decode(('['):rep(50000))",
      /stack overflow/,
    ],
    [
      'a string that doubles',
      "local s = 'x' while true do s = s .. s end",
      /(too many steps|not enough memory)/,
    ],
    ['a long string', "return #('x'):rep(1e10)", /(too many steps|not enough memory)/],
    ['a pattern that tries all', "return ('a'):rep(30000):find('.-.-.-.-b')", /too many steps/],
    ['a list without end', 'local t = {} while true do t[#t + 1] = 1 end', /too many steps/],
    ['an iteration without an end', 'local t = {1} for k in pairs(t) do t[k + 1] = 1 end', /steps/],
    [
      'recursion where functions can pause',
      'local c = coroutine local function f(...) return 1 + f(...) end return f(1, 2, 3)',
      /stack overflow/,
    ],
    ['coroutines in each other', 'local function f() coroutine.wrap(f)() end f()', /overflow/],
    [
      'coroutines as iterators',
      'local function f() for _ in coroutine.wrap(f) do end end f()',
      /ov/,
    ],
    [
      'a coroutine that grows while it is paused',
      'local function f() coroutine.yield() f() return 1 end local co = coroutine.wrap(f) ' +
        'while true do co() end',
      /stack overflow/,
    ],
    [
      'many deep coroutines',
      'local function f(n) if n == 0 then coroutine.yield() else f(n - 1) return 1 end end ' +
        'local t = {} while true do t[#t + 1] = coroutine.wrap(f) t[#t](300) end',
      /too many steps/,
    ],
    [
      'a coroutine that is resumed without end',
      'local co = coroutine.wrap(function() while true do coroutine.yield() end end) ' +
        'while true do co() end',
      /too many steps/,
    ],
    [
      'a loop in a coroutine',
      'return coroutine.resume(coroutine.create(function() while true do end end))',
      /too many steps/,
    ],
    ['a source without end', "return load(function() return ' ' end)", /too many steps/],
  ])('%s', (_, script, expected) => expect(evaluate(script)).toMatch(expected));

  it('and its coroutines take no memory from the next script', () => {
    const machine = new CommandMachine([['level', '3']]);
    const within = 'coroutine.wrap(function() while true do end end)()';
    expect(machine.run('EVAL', within, '0')).toMatch(/too many steps/);
    const next = 'return tostring(coroutine.running())';
    expect(machine.run('EVAL', next, '0')).toBe('$3\r\nnil\r\n');
  });
});

describe('a chunk that is nested too deeply is refused', () => {
  const deep = (open: string, close: string, inner = '1') =>
    `return ${open.repeat(5000)}${inner}${close.repeat(5000)}`;
  it.each([
    ['brackets', deep('(', ')')],
    ['tables', deep('{', '}')],
    ['signs', deep('- ', '')],
    ['functions', deep('(function() return ', ' end)()')],
    ['a chain of sums', `return ${'1 + '.repeat(5000)}1`],
    ['a chain of powers', `return ${'1 ^ '.repeat(5000)}1`],
    ['a chain of fields', `local t = {} return t${'.x'.repeat(5000)}`],
    ['blocks', `${'do '.repeat(5000)}${'end '.repeat(5000)}`],
  ])('%s', (_, script) => expect(evaluate(script)).toMatch(/^-ERR .*(levels|user_script)/));

  it('a long chunk is accepted', () => {
    const script = `local s = '' ${"s = s .. 'x' ".repeat(5000)} return #s`;
    expect(evaluate(script)).toBe(':5000\r\n');
    expect(evaluate(`return #(${"'x' .. ".repeat(150)}'x')`)).toBe(':151\r\n');
  });
});

describe('a script has no access to the objects of Node.js', () => {
  const names = ['constructor', '__proto__', 'prototype', 'toString', 'hasOwnProperty', 'call'];

  it.each(names)('a field called %s is a field', (name) => {
    expect(evaluate(`local t = {} return tostring(t['${name}'])`)).toBe('$3\r\nnil\r\n');
    expect(evaluate(`local t = {} t.${name} = 1 return t.${name}`)).toBe(':1\r\n');
    const ofFunction = `return tostring((function() end).${name})`;
    expect(evaluate(ofFunction)).toMatch(/attempt to index a function value/);
    expect(evaluate(`return tostring((''):${name}())`)).toMatch(/attempt to call method/);
  });

  it.each(['process', 'require', 'globalThis', 'V', 'E', 'O', 'Function', 'eval', 'this'])(
    'a global called %s is none',
    (name) => expect(evaluate(`return ${name}`)).toMatch(/nonexistent global variable/),
  );

  it('strings stay strings', () => {
    const script = `return '\`\${process.exit()}\`' .. "\\"+process.exit()+\\"" .. '\\u2603'`;
    expect(evaluate(script)).toMatch(/^\$/);
    expect(evaluate("local a = '\\0\\255\\n\\r\\226\\128\\168' return #a")).toBe(':7\r\n');
  });

  it.each([
    'redis = 1',
    'redis.call = 1',
    'string.len = 1',
    'rawset(_G, "x", 1)',
    'rawset(string, "x", 1)',
    'setmetatable(_G, {})',
    'getmetatable("").__index = 1',
    'getmetatable(_G).__index = 1',
    'table.insert(math, 1)',
    'KEYS = {}',
  ])('no script changes what the next one finds: %s', (script) =>
    expect(evaluate(script)).toMatch(/Attempt to modify a readonly table/),
  );
});
