/** The limits of V8 differ between nodes, so a script must reach one of ours first. */
import { expect, it } from 'vitest';
import { limitedMachine } from '../scripts/limited-machine.js';

const node = limitedMachine(0);
const evaluate = (source: string, at = node) => at.run('EVAL', source, '0');
const overflow = /^-ERR .*stack overflow/;
const many = (step: number) =>
  `local function many(n) if n > 0 then return ${'1,'.repeat(step)} many(n - ${step}) end end `;

it.each(['function() end', 'next', 'setmetatable({}, {__call = function() end})'])(
  'too many arguments for %s are an error of Lua',
  (callee) => {
    const call = (count: number) =>
      evaluate(`${many(5000)}local f = ${callee} f({}, nil, many(${count}))`);
    expect(call(15_000)).toBe('$-1\r\n');
    expect(call(25_000)).toMatch(overflow);
    expect(call(150_000)).toMatch(overflow);
  },
);

it('a list has at most a million values', { tags: 'release' }, () => {
  expect(evaluate(`${many(50_000)}return #{many(1e6)}`)).toBe(':1000000\r\n');
  expect(evaluate(`${many(50_000)}return #{1, many(1e6)}`)).toMatch(overflow);
});

it.each([
  'f(...)',
  'local a, b = 1, ...',
  'local t = {...}',
  'local t = {[1] = 1, ...}',
  'many(1)',
])('each value of a list is work: %s', (body) => {
  const at = limitedMachine(0, 100_000);
  const loop = (turns: number) =>
    `${many(1000)}local function f() end ` +
    `local function loop(...) for i = 1, ${turns} do ${body} end end loop(many(1))`;
  expect(evaluate(loop(100), at)).toBe('$-1\r\n');
  expect(evaluate(loop(300), at)).toMatch(/^-ERR .* more work/);
});

it.each([
  ['assignments', `while true do ${'do a, b = b, a end '.repeat(100)} end`],
  ['a condition', `while type(${'a + b,'.repeat(30)}${'a + '.repeat(99)}b) do end`],
])('long code with %s is work', (_, loop) => {
  expect(evaluate(`local a, b = 1, 2 ${loop}`, limitedMachine(0, 10_000))).toMatch(/more work/);
});

it.each([
  ['many blocks', 'do local a = n n = a end '.repeat(500)],
  ['many assignments', 'n, n = n, n '.repeat(500)],
  ['many loops', 'for i = 1, 0 do end '.repeat(200)],
  ['a wide call', `if n then type(${'1,'.repeat(2000)}1) end`],
  ['nested wide calls', `if n then ${`type(${'1,'.repeat(30)}`.repeat(40)}1${')'.repeat(40)} end`],
])('recursion of a function with %s ends with an error of Lua', (_, body) => {
  expect(evaluate(`local function f(n) ${body} f() end f()`)).toMatch(overflow);
});

it('coroutines that resume each other count their arguments', () => {
  const source =
    `${many(5000)}local t = {} for i = 1, 99 do t[i] = coroutine.wrap(function() ` +
    'coroutine.yield() t[i + 1](many(1)) end) t[i]() end t[1]()';
  expect(evaluate(source)).toMatch(overflow);
});

it('long sources need no stack', { tags: 'release' }, () => {
  const ones = '1,'.repeat(200_000);
  expect(evaluate(`return #{${ones}}`)).toBe(':200000\r\n');
  expect(evaluate(`return type(${ones}1)`)).toMatch(overflow);
  expect(evaluate(`return #(${"''..".repeat(200_000)}'')`)).toBe(':0\r\n');
  const branches = 'elseif x then return 0 '.repeat(20_000);
  expect(evaluate(`local x if x then ${branches} else return 1 end`)).toBe(':1\r\n');
});

it.each([
  ['f(', ')', 150],
  ['o:m(', ', 1)', 150],
  ['', ':m(o)', 150],
  ['f{', '}', 75],
  [`f(${'1,'.repeat(33)}`, ')', 150],
])('%so%s can be nested as deeply as at level 9', (before, after, depthMax) => {
  for (const at of [node, limitedMachine(0, 0, 9)]) {
    for (const library of ['string', 'coroutine']) {
      const nest = (depth: number) =>
        `local o = {${library}, 7} local function f() return o end o.m = f ` +
        `local x = ${before.repeat(depth)}o${after.repeat(depth)} return x[2]`;
      expect(evaluate(nest(depthMax), at)).toBe(':7\r\n');
      expect(evaluate(nest(depthMax + 1), at)).toMatch(/too many syntax levels/);
    }
  }
});

it('loadstring accepts less nesting when the script has used much of the stack', () => {
  const source =
    `local text = "return ('')${':lower()'.repeat(150)}" ` +
    'local function f(n) local ok, why = loadstring(text) if not ok then return {n, why} end ' +
    'local function down(k) return (k > 0 and down(k - 1) or f(n + 1)) end return down(50) end ' +
    'return f(0)';
  expect(evaluate(source)).toMatch(/^\*2\r\n:[1-9].*too many syntax levels/s);
});

it('the deepest source that is accepted can be called at the end of the stack', {
  tags: 'release',
}, () => {
  const nestings = [
    (depth: number) => `${'type('.repeat(depth)}1${')'.repeat(depth)}`,
    (depth: number) => `${'{1,type('.repeat(depth)}1${')}'.repeat(depth)}`,
    (depth: number) => `${'not ('.repeat(depth)}x${`${' or x'.repeat(20)})`.repeat(depth)}`,
    (depth: number) => `${'not ('.repeat(depth)}x${`${' == x'.repeat(20)})`.repeat(depth)}`,
  ];
  for (const nested of nestings) {
    for (const blocks of [0, 130]) {
      const source = (depth: number) =>
        `${many(100)}local c = coroutine local function deep(x) ` +
        `${'for i = 1, 1 do '.repeat(blocks)}x = ${nested(depth)} ${'end '.repeat(blocks)}end ` +
        'local f f = setmetatable({}, {__call = function(_, n, ...) ' +
        'if n > 0 then f(n - 1, ...) else deep() end end}) ' +
        'for n = 20, 1, -1 do if pcall(function() f(n, many(1000)) end) then return 1 end end ' +
        'for n = 100, 0, -1 do if pcall(f, n) then return 1 end end';
      let depth = 0;
      for (let more = 128; more >= 1; more /= 2) {
        if (!/syntax levels/.test(evaluate(source(depth + more)))) depth += more;
      }
      expect(depth).toBeGreaterThan(5);
      expect(evaluate(`${source(depth)} `)).toBe(':1\r\n');
    }
  }
});

it('a string beyond the longest one is an error of Lua', () => {
  const source = "local t, s = {}, ('x'):rep(1e6) for i = 1, 600 do t[i] = s end cmsgpack.pack(t)";
  expect(evaluate(source)).toMatch(/^-ERR not enough memory/);
});

it('no error shows compiled code, whose positions depend on earlier scripts', () => {
  expect(evaluate('return _G[function() return 1 + 1 end]')).toContain("variable 'function' ");
  expect(evaluate('error(function() return 1 + 1 end)')).toMatch(/^-ERR function script/);
});

it('the iterator of ipairs checks its arguments', () => {
  expect(evaluate('return ipairs({})(1, 1)')).toMatch(/bad argument #1 .*table expected/);
  expect(evaluate('return ipairs({})({}, next)')).toMatch(/bad argument #2 .*number expected/);
  expect(evaluate("return {ipairs({})({7, 8}, '1')}")).toBe('*2\r\n:2\r\n:8\r\n');
});

it('a call before a named field gives one value, from level 10 on', () => {
  const source = 'return #{unpack({1, 2, 3}), name = 1}';
  expect(evaluate(source)).toBe(':1\r\n');
  expect(evaluate(source, limitedMachine(0, 0, 9))).toBe(':3\r\n');
});
