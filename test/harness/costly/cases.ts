/** Draws commands, scripts and transactions that take far more than their arguments show. */
import type { Word } from '../../../src/resp/words.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { dumpedLength, dumpOf } from '../../../src/statemachine/payloads/dump-format.js';

export type Command = readonly Word[];

export interface Case {
  readonly title: string;
  readonly commands: readonly Command[];
  /** True if only a limit of work ends it. */
  readonly isEndless?: true;
}

export const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

function* filled(head: string, count: number, member: (at: number) => string) {
  for (let from = 0; from < count; from += 500) {
    yield [head, ...times(500, (at) => member(from + at))].join(' ').split(' ');
  }
}

/** The large values. Their prefix `big:` protects them from eviction. */
export function* largeValues(): Generator<Command> {
  yield* filled('RPUSH big:list', 1_000_000, (at) => String((at * 7919) % 1_000_003));
  yield* filled('SADD big:set', 400_000, (at) => `member:${at}`);
  yield* filled('ZADD big:zset', 200_000, (at) => `${at % 977} other:${at}`);
  yield* filled('SADD big:wide', 1000, (at) => String(at).padEnd(12_000, 'a'));
  yield* filled('HSET big:hash', 50_000, (at) => `field:${at} ${'v'.repeat(60)}`);
  yield* filled('GEOADD big:geo', 50_000, (at) => `${(at % 250) / 250} ${at / 50_000} p${at}`);
  yield ['SADD', 'big:small', ...times(100, String)];
  yield ['SETRANGE', 'big:string', '12000000', 'x'];
  yield ['SET', 'big:text', 'abcab'.repeat(2200)];
  yield ['SET', 'big:short', 'abcab'];
  yield ['SET', 'big:page', 'p'.repeat(15_000)];
  yield ['SET', `big:${'a'.repeat(200_000)}`, 'a long name'];
  yield ['PFADD', 'big:hll', ...times(20_000, String)];
  const rows = times(100_000, (id) => ({ id, tags: ['a', [id]] }));
  yield ['JSON.SET', 'big:json', '$', JSON.stringify(rows)];
  for (let id = 1; id <= 20_000; id++) yield ['XADD', 'big:stream', `${id}-1`, 'field', 'value'];
  yield ['XGROUP', 'CREATE', 'big:stream', 'group', '0'];
  yield ['XREADGROUP', 'GROUP', 'group', 'worker', 'STREAMS', 'big:stream', '>'];
}

class Draw {
  private readonly prng = new Prng();

  constructor(seed: number) {
    this.prng.seed(seed);
  }

  of<T>(choices: readonly T[]): T {
    return choices[this.prng.next() % choices.length]!;
  }

  /** Returns a number from a thousandth of `most` up to it. Large ones are more likely. */
  upTo(most: number): number {
    return Math.ceil(most / 1000 ** ((this.prng.next() / 2 ** 32) ** 2));
  }
}

/** Expressions of Lua that allocate. `i` is a number, and `s` a string of 3 KB. */
export const allocations = [
  '{}',
  '{i}',
  '{id = i, n = i + 0.5}',
  '{[i + 0.5] = i, i, [-i] = i}',
  '{{}, {{}}}',
  '{s:byte(1, 2000)}',
  'function() return i end',
  'coroutine.create(function() return i end)',
  '(s .. i):upper()',
  's:reverse()',
  "s:gsub('^.', i)",
  "s:gmatch('.')",
  "('%q'):format(s)",
  'cjson.decode(\'[[1],{"a":[]},[[2]]]\')',
  'cjson.encode({s, i})',
  'cjson.new()',
  "cmsgpack.unpack('\\147\\145\\1\\144\\128')",
  "struct.pack(('x'):rep(500))",
  "redis.call('get', 'big:page')",
  "redis.call('lrange', 'big:list', 0, 500)",
  "redis.call('xrange', 'big:stream', '-', '+', 'count', 100)",
  "redis.call('ping')",
  "redis.call('publish', 'channel', s .. i)",
  'redis.error_reply(s .. i)',
];

/** Defines `big()`, which returns a new string of this length each time. */
export const withBig = (length: number) =>
  `local n, pad = 0, ('-'):rep(${length}) ` +
  'local function big() n = n + 1 return table.concat({n, pad}) end ';

const inList = (value: string) => `local t = {} for i = 1, N do t[i] = ${value} end DONE`;
const inRecursion = (body: string) =>
  `local depth = 0 local function f(...) depth = depth + 1 if depth > N then DONE return '' end ` +
  `${body} end f()`;
const paused = (body: string, given = '') =>
  `local t = {} for i = 1, N do t[i] = coroutine.wrap(function(...) ${body} end) ` +
  `t[i](${given}) end DONE`;

/** Programs that can reach N results of `big()` when they come to DONE. */
export const holders = [
  inList('big()'),
  inList('{[big()] = true}'),
  inList('(function(x) return function() return x end end)(big())'),
  inList('(function(x) x = big() return function() return x end end)()'),
  inList('setmetatable({}, {__index = {big()}})'),
  inList("big():gmatch('.')"),
  inList('select(2, pcall(error, big()))'),
  'for i = 1, N do ARGV[i] = big() end DONE',
  paused('local x = big() coroutine.yield()'),
  paused('coroutine.yield()', 'big()'),
  paused('return big(), coroutine.yield()'),
  inRecursion('local x = big() f()'),
  inRecursion('f(big())'),
  inRecursion('return big() == f()'),
  inRecursion('return #{big(), [1] = f(), 2}'),
  inRecursion('local x = big() return x == (function() x = nil return f() end)()'),
  inRecursion('for _ in pairs({1, big()}) do f() break end'),
  inRecursion('for _ in ipairs({1, big()}) do f() break end'),
  inRecursion('local x = big() coroutine.wrap(f)()'),
  inRecursion('xpcall(function() error({big()}) end, function(x) x = nil f() end)'),
  inRecursion("string.gsub('ab', '.', function(c) if c == 'a' then return big() end f() end)"),
  inRecursion('local x load(function() if x then f() else x = 1 return big() end end)'),
  inRecursion(
    'local t = {big(), 1, 2} table.sort(t, function() if t[1] then t[1] = nil f() end end)',
  ),
];

/** Programs that have made as many, but can no longer reach them. */
export const droppers = [
  inList('#big()'),
  inList('big():sub(1, 20)'),
  inList('table.concat({1e12 + i, pad}):sub(1, 13)'),
  inList("big():match('^....................')"),
  inList('cjson.decode(\'["a string that stays","\' .. big() .. \'"]\')[1]'),
  inList("table.concat({'equal', pad})"),
  inList("('a'):gmatch('.', big())"),
  inList(
    '(function(x, y) local f = function() return x end return function() return y end end)(big())',
  ),
  inList('pcall(function() local x = big() error() end)'),
  paused('', 'big()'),
  paused('do local x = big() end coroutine.yield()'),
  paused('coroutine.yield() coroutine.yield()').replace('t[i]()', 't[i]() t[i](big())'),
  inRecursion('local x = big() x = nil f()'),
  inRecursion('while true do local a, b, c, x = 1, 2, 3, big() break end f()'),
  inRecursion('type(1, 2, 3, 4, 5, 6, 7, 8, big()) f()'),
  inRecursion('if type(1, 2, 3, 4, 5, {{big()}}) then f() end'),
  inRecursion('local c = coroutine type(1, 2, 3, type(4, 5, big() or 1)) f()'),
  inRecursion('f((function() return big():sub(1, 20) end)())'),
];

export const programOf = (shape: string, count: number, length: number, done = '') =>
  withBig(length) + shape.replace(/\bN\b/, String(count)).replace('DONE', done);

const programs: readonly ((draw: Draw) => string)[] = [
  (d) => `local t = {} for i = 1, 2e6 do t[i % ${d.upTo(3e5)} + 1] = ${d.of(allocations)} end`,
  (d) =>
    `local t for i = 1, ${d.upTo(2e6)} do local u = t t = ` +
    `${d.of(['function() return u end', 'function() u = i end', 'setmetatable({}, u)'])} end`,
  (d) =>
    `local t = {} for i = 1, ${d.upTo(2000)} do t[i] = {s:byte(1, -1)} end ` +
    `for _, u in ipairs(t) do for i = 1, #u do u[i] = ${d.of(['i / 7', 's:sub(i)'])} end end`,
  (d) => `local t = {1} for i = 1, ${d.upTo(60)} do t = {t, t} end return t`,
  (d) =>
    `local t = {} for i = 1, ${d.upTo(1e6)} do t[i] = s end return ` +
    `${d.of(['t', '#cjson.encode(t)', '#cmsgpack.pack(t)', '#table.concat(t)'])}`,
  (d) =>
    `return #('aB"'):rep(${d.upTo(9e7)}):` +
    `${d.of(['upper()', 'reverse()', 'byte(1, -1)', "gsub('a', 'b')", 'format()'])}`,
  (d) => `return #cjson.encode(('\\1'):rep(${d.upTo(1e8)}))`,
  (d) => `return #s:gsub('.+', ('%0'):rep(${d.upTo(2e5)}))`,
  (d) => `return #cjson.decode('"' .. ('\\\\n'):rep(${d.upTo(4e7)}) .. '"')`,
  (d) => `return #{cmsgpack.unpack(('\\144'):rep(${d.upTo(5e6)}))}`,
  (d) => `return ('x'):rep(${d.upTo(3e8)})`,
  (d) => `return redis.call('set', 'out', ('x'):rep(${d.upTo(2e8)}))`,
  (d) => `local t = {} for i = 1, ${d.upTo(2e6)} do t[-i] = i end`,
  (d) => `for i = 1, ${d.upTo(3e5)} do redis.call('set', 'k' .. i, ${d.of(['i', 's'])}) end`,
  (d) => `for i = 1, ${d.upTo(1000)} do redis.call('setrange', 'r' .. i, 3e6, 'x') end`,
  (d) =>
    `redis.call('flushall') for i = 1, ${d.upTo(200)} do redis.call('setrange', i, 1e6, 'x') ` +
    `end while true do end`,
  (d) => `return #loadstring('return {' .. ('{x=1},'):rep(${d.upTo(80_000)}) .. '}')()`,
  (d) => `local x = 0 ${'x = x + #s '.repeat(d.upTo(1e6))}`,
  (d) =>
    `local c, f = coroutine, function() end ` +
    d.of(['f(f()) ', 'f = function() end ']).repeat(d.upTo(20_000)),
  (d) => `return #'${'text'.repeat(d.upTo(5e6))}'`,
];

/** Commands with a short reply, whose work grows with the data. */
export const visits = [
  'LREM big:list 1 missing',
  'LINSERT big:list BEFORE missing x',
  'LPOS big:list missing',
  'SORT big:list LIMIT 0 1',
  'SINTERCARD 2 big:set big:set',
  'SDIFF big:set big:set',
  'SUNIONSTORE out big:set big:set',
  'ZINTERCARD 2 big:zset big:set',
  'ZUNIONSTORE out 2 big:zset big:set',
  'ZRANGESTORE out big:zset 1 -1',
  'KEYS nothing*',
  'BITCOUNT big:string',
  'BITPOS big:string 1',
  'BITOP NOT out big:string',
  'DIGEST big:string',
  'COPY big:string out REPLACE',
  'LCS big:text big:text LEN',
  'PFCOUNT big:hll big:hll',
  'PFMERGE merged big:hll',
  'GEOSEARCH big:geo FROMLONLAT 0 0 BYRADIUS 500 km ASC COUNT 1',
  'GEOSEARCHSTORE out big:geo FROMLONLAT 0 0 BYRADIUS 500 km',
  'XPENDING big:stream group IDLE 999999999 - + 1',
  'XTRIM big:stream MAXLEN 1 ACKED',
  'JSON.GET big:json $..missing',
  'SSCAN big:wide 0 MATCH *aaaaaaab',
  'SRANDMEMBER big:set 1001',
];

const texts: readonly ((draw: Draw) => string)[] = [
  (d) => d.of(visits),
  (d) =>
    `SORT ${d.of(['big:list', 'big:set', 'big:wide'])} ALPHA` +
    `${d.of(['', ' BY nosort', ' BY big:*'])}${' GET #'.repeat(d.upTo(8) - 1)}` +
    `${d.of(['', ' STORE out'])}`,
  (d) =>
    `SORT big:small BY nosort${' GET fill:*'.repeat(d.upTo(20_000))}${d.of(['', ' STORE out'])}`,
  (d) =>
    `${d.of(['SUNION', 'SINTER', 'SDIFF', 'SUNIONSTORE out'])} big:set big:wide` +
    `${' big:small'.repeat(d.of([0, 10, 200_000]))}`,
  (d) => `${d.of(['ZUNION', 'ZUNIONSTORE out', 'ZDIFF'])} 4 big:set big:zset big:wide big:geo`,
  (d) => {
    const count = d.upTo(200_000);
    return (
      `${d.of(['ZUNION', 'ZINTERSTORE out', 'SINTERCARD'])} ${count}` +
      `${' big:small'.repeat(count)}`
    );
  },
  (d) => `${d.of(['SUNIONCARD', 'SDIFFCARD'])} 2 big:set big:wide`,
  (d) => `LMOVEM big:list big:list LEFT RIGHT COUNT ${1 + d.upTo(100_000_000)} BULK`,
  (d) => `ZMOVE big:zset out MAX COUNT ${1 + d.upTo(100_000_000)}`,
  (d) => `SRANDMEMBER ${d.of(['big:wide', 'big:set'])} -${d.upTo(100_000)}`,
  (d) => `HRANDFIELD big:hash -${d.upTo(100_000)} WITHVALUES`,
  (d) =>
    `LCS ${d.of(['big:text big:text', 'big:short big:string', 'big:string big:short'])}` +
    `${d.of(['', ' IDX'])}`,
  (d) => `BITOP ${d.of(['OR', 'ONE'])} out${' big:string'.repeat(d.of([2, 20, 2000]))}`,
  (d) => `BITFIELD bits${' SET u8 0 1'.repeat(d.upTo(400_000))}`,
  (d) => `MGET${' big:page'.repeat(d.upTo(40_000))}`,
  (d) => `HMGET big:hash${' field:1'.repeat(d.upTo(1e6))}`,
  (d) => `KEYS *${'a'.repeat(d.upTo(1000))}b`,
  (d) =>
    `JSON.${d.of(['GET', 'RESP', 'TYPE', 'OBJKEYS'])} big:json ` +
    `${d.of(['$', '$..*', '$..*..*', '$[*]', `$[${'0,'.repeat(d.upTo(100_000))}0]`])}`,
  (d) => `JSON.GET big:json INDENT ${'_'.repeat(d.upTo(1000))}`,
  (d) => `JSON.MGET${' big:json'.repeat(d.upTo(12))} $`,
  (d) => `JSON.SET document $ [${`${d.of(['0', '[]', '{"a":1}'])},`.repeat(d.upTo(4e6))}0]`,
  (d) =>
    d.of([
      'LRANGE big:list 0 -1',
      'HGETALL big:hash',
      'DUMP big:set',
      'GET big:string',
      'KEYS *',
      'XINFO STREAM big:stream FULL COUNT 0',
    ]),
];

/** Returns the payload of a list whose elements are 88 times as long when they are unpacked. */
function packedList(count: number, runs: number): Uint8Array {
  const packed = Buffer.concat([Buffer.of(0, 97), Buffer.alloc(3 * runs, Buffer.of(0xe0, 255, 0))]);
  const element = [
    Buffer.of(0xc3),
    dumpedLength(packed.length),
    dumpedLength(1 + 264 * runs),
    packed,
  ];
  return dumpOf(1, [dumpedLength(count), ...times(count, () => element).flat()]);
}

export const prelude = "local s = ('some text '):rep(300) ";
export const keeping = (value: string, count: number) =>
  `local t = {} for i = 1, ${count} do t[i] = ${value} end return #t`;
export const repeating = (text: string): string[] => [
  'EVAL',
  'while true do redis.call(unpack(ARGV)) end',
  '0',
  ...text.split(' '),
];

function script(draw: Draw, body: string): Case {
  const library =
    `#!lua name=costly\nredis.register_function('run', function(_, ARGV) ${prelude}` +
    `${body} end)`;
  const commands = draw.of([
    [['EVAL', prelude + body, '0']],
    [['EVAL', prelude + body, '0']],
    [
      ['FUNCTION', 'LOAD', 'REPLACE', library],
      ['FCALL', 'run', '0'],
    ],
  ]);
  return { title: `${commands[0]![0]} ${body}`, commands };
}

function transaction(count: number, make: (at: number) => string): Case {
  const queued = times(count, (at) => make(at).split(' '));
  return { title: `MULTI ${count} x ${make(0)}`, commands: [['MULTI'], ...queued, ['EXEC']] };
}

function command(draw: Draw): Case {
  const text = draw.of(texts)(draw);
  return { title: text, commands: [text.split(' ')] };
}

const rareKinds: readonly ((draw: Draw) => Case)[] = [
  (d) => transaction(d.upTo(500_000), (at) => `SET key:${at} value`),
  (d) => transaction(d.upTo(500), (at) => `SETRANGE range:${at} 3000000 x`),
  (d) => {
    const text = d.of([
      'SRANDMEMBER big:wide -300',
      "EVAL return('x'):rep(4e6) 0",
      'GET big:page',
      'LRANGE big:list 0 9000',
    ]);
    return transaction(d.upTo(300), () => text);
  },
  (d) => {
    const count = d.of([1, 1000]);
    const runs = d.upTo(1_900_000 / count);
    const commands = [['RESTORE', 'out', '0', packedList(count, runs), 'REPLACE']];
    return { title: `RESTORE of ${count} x ${runs} runs`, commands };
  },
  (d) => {
    const [length, first] = [d.of([10, 4000, 100_000]), d.upTo(1e9)];
    const source = (at: number) => `return #'${String(first + at).padEnd(length)}'`;
    const commands = times(d.upTo(2e7 / (length + 1000)), (at) => ['EVAL', source(at), '0']);
    return { title: `${commands.length} scripts of ${length} bytes`, commands };
  },
  (d) => {
    const length = d.of([20, 4000]);
    const values = times(d.upTo(2e7 / length), () => 'a'.repeat(length));
    return {
      title: `${values.length} arguments of ${length} bytes`,
      commands: [['EVAL', 'return #ARGV', '0', ...values]],
    };
  },
];

const kinds: readonly ((draw: Draw) => Case)[] = [
  command,
  command,
  (d) => script(d, keeping(d.of(allocations), d.upTo(2e6))),
  (d) => script(d, d.of(programs)(d)),
  (d) => {
    const [shape, count] = [d.of([...holders, ...droppers]), d.of([10, 40, 400])];
    const length = d.upTo(3e8 / count);
    return {
      ...script(d, programOf(shape, count, length)),
      title: `${count} x ${length}: ${shape}`,
    };
  },
  (d) => d.of(rareKinds)(d),
  (d) => {
    const { title, commands } = command(d);
    const wrapped = d.of([
      [['EVAL', 'return redis.call(unpack(ARGV))', '0', ...commands[0]!]],
      [['MULTI'], ['INCR', 'counter'], ...commands, ...commands, ['EXEC']],
    ]);
    return { title: `${wrapped[0]![0]} around ${title}`, commands: wrapped };
  },
  (d) => {
    const text = d.of(visits);
    return { title: `a loop around ${text}`, commands: [repeating(text)], isEndless: true };
  },
];

export function caseOf(seed: number): Case {
  const draw = new Draw(seed);
  const drawn = draw.of(kinds)(draw);
  return { ...drawn, title: drawn.title.slice(0, 120) };
}
