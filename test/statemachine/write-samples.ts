/**
 * Generates random calls of every write command. They use few keys, so that the commands affect
 * each other.
 */

import { latin1Bytes } from '../../src/statemachine/bytes/latin1.js';
import { sha1Hex } from '../../src/statemachine/bytes/sha1.js';
import { dumpString } from '../../src/statemachine/commands/strings/string-type.js';
import { encodeFieldset } from '../../src/statemachine/values/fieldset-format.js';
import { documentWrites } from './commands/json/json-samples.js';
import { dumpedValues } from './dumped-values.js';

/** Generates numbers from a seed. */
export class Draw {
  constructor(private state: number) {}

  below(bound: number): number {
    this.state = (Math.imul(this.state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * bound);
  }

  of<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  key(): string {
    return `k${this.below(60)}`;
  }

  /** Returns a key for counters only, so that they find numbers. */
  counter(): string {
    return `n${this.below(8)}`;
  }

  value(): string {
    return this.of(['x', 'v'.repeat(this.below(40)), 'w'.repeat(this.below(3000))]);
  }
}

type Sample = (draw: Draw, nowMs: number) => readonly string[];

const seconds = (draw: Draw) => String(1 + draw.below(20));
const millis = (draw: Draw) => String(1 + draw.below(5000));
const condition = (draw: Draw) => draw.of([[], ['NX'], ['XX'], ['GT'], ['LT']]);
const due = (draw: Draw, nowMs: number) => String(nowMs + draw.below(5000));

function setOptions(draw: Draw, nowMs: number): readonly string[] {
  const life = draw.of([
    [],
    ['KEEPTTL'],
    ['EX', seconds(draw)],
    ['PX', millis(draw)],
    ['PXAT', due(draw, nowMs)],
  ]);
  const conditions = [[], [], ['NX'], ['XX'], ['IFEQ', 'x'], ['IFNE', 'x']];
  return [...draw.of(conditions), ...draw.of([[], ['GET']]), ...life];
}

/** Keys for bits only, so that their values stay short. */
const bits = (draw: Draw) => `b${draw.below(6)}`;
const offset = (draw: Draw) => String(draw.below(500));
const database = (draw: Draw) => String(draw.below(4));

/** Keys for strings too, which then replace a hash. */
const hash = (draw: Draw) => draw.of([`h${draw.below(6)}`, `h${draw.below(6)}`, draw.key()]);
const field = (draw: Draw) => `f${draw.below(400)}`;
/** Enough pairs for trees of several levels, in some of the keys. */
const pairs = (draw: Draw) =>
  Array.from({ length: 1 + draw.below(draw.below(10) === 0 ? 300 : 3) }, () => [
    field(draw),
    draw.below(40) === 0 ? draw.value() : 'v'.repeat(draw.below(40)),
  ]).flat();

/** The arguments from FIELDS on. */
const fieldList = (draw: Draw) => {
  const names = Array.from({ length: 1 + draw.below(40) }, () => field(draw));
  return ['FIELDS', String(names.length), ...names];
};
const pairList = (draw: Draw) => {
  const words = pairs(draw);
  return ['FIELDS', String(words.length / 2), ...words];
};

const set = (draw: Draw) => draw.of([`s${draw.below(4)}`, `s${draw.below(4)}`, draw.key()]);
const member = (draw: Draw) => draw.of([String(draw.below(900)), `m${draw.below(300)}`]);
const members = (draw: Draw) =>
  Array.from({ length: 1 + draw.below(draw.below(10) === 0 ? 300 : 4) }, () => member(draw));

const memberList = (draw: Draw) => {
  const names = members(draw);
  return ['MEMBERS', String(names.length), ...names];
};

const list = (draw: Draw) => draw.of([`l${draw.below(4)}`, `l${draw.below(4)}`, draw.key()]);
const index = (draw: Draw) => String(draw.below(600) - 300);
/** Enough elements for trees of several levels, some of which have blocks of their own. */
const elements = (draw: Draw) =>
  Array.from({ length: 1 + draw.below(draw.below(8) === 0 ? 400 : 4) }, () =>
    draw.below(50) === 0 ? draw.value() : `e${draw.below(30)}`,
  );
const end = (draw: Draw) => draw.of(['LEFT', 'RIGHT']);
const amount = (draw: Draw) => [
  draw.of(['COUNT', 'EXACTLY']),
  draw.of(['1', '3', '200']),
  draw.of(['OBO', 'BULK']),
];
const stream = (draw: Draw) => `x${draw.below(2)}`;
/** A stream with the group `g`. */
const dumpedStream = dumpedValues.at(-1)!;
const entryIds = (draw: Draw) => [draw.of(['1-1', '5-0']), draw.of(['1-1', '5-0', '1-2'])];
const references = (draw: Draw) => draw.of([[], ['DELREF'], ['ACKED']]);

const filter = (draw: Draw) => draw.of([`bf${draw.below(3)}`, `bf${draw.below(3)}`, draw.key()]);

const sortOptions = (draw: Draw) =>
  draw.of([['ALPHA'], ['BY', 'n*', 'LIMIT', '3', '50'], ['BY', 'x', 'GET', '#', 'GET', 'h*->f1']]);

const sortedSet = (draw: Draw) => draw.of([`z${draw.below(4)}`, `z${draw.below(4)}`, draw.key()]);
const score = (draw: Draw) => draw.of([String(draw.below(200)), `${draw.below(50)}.7`, '-inf']);
/** Enough members for trees of several levels, in some of the keys. */
const scored = (draw: Draw) =>
  Array.from({ length: 1 + draw.below(draw.below(8) === 0 ? 300 : 4) }, () => [
    score(draw),
    draw.below(60) === 0 ? draw.value() : member(draw),
  ]).flat();
const merged = (draw: Draw) => ['2', sortedSet(draw), draw.of([set(draw), sortedSet(draw)])];
const coordinates = (draw: Draw) => [`${draw.below(360) - 180}.5`, `${draw.below(160) - 80}.1`];
const area = (draw: Draw) => [...coordinates(draw), String(draw.below(9000)), 'km'];

const sketch = (draw: Draw) => draw.of([`p${draw.below(3)}`, `p${draw.below(3)}`, draw.key()]);

function fields(draw: Draw): readonly string[] {
  const overflow = draw.of([[], ['OVERFLOW', 'SAT'], ['OVERFLOW', 'FAIL']]);
  const field = [draw.of(['u7', 'i13', 'i64']), offset(draw)];
  const change = [draw.of(['SET', 'INCRBY']), ...field, String(draw.below(90))];
  return draw.of([[...overflow, ...change, 'GET', 'u3', '0'], change]);
}

/** Returns the arguments of HIMPORT SET as they are logged. */
export function importedHash(draw: Draw): readonly string[] {
  const fieldset = encodeFieldset([latin1Bytes('name'), latin1Bytes(field(draw))])!;
  return [hash(draw), String.fromCharCode(...fieldset), draw.value(), 'v'];
}

/** Returns a valid payload, or an invalid one. */
function payload(draw: Draw): string {
  if (draw.below(4) === 0) return draw.of(dumpedValues);
  const dump = String.fromCharCode(...dumpString(latin1Bytes(draw.value())));
  return draw.below(10) === 0 ? dump.slice(1) : dump;
}

/** Scripts with what could differ between nodes: random numbers, time, order, floats, errors. */
const scripts: readonly string[] = [
  "return redis.call('SET', KEYS[1], ARGV[1])",
  "redis.call('SET', KEYS[1], math.random()) return redis.call('TIME')",
  "redis.call('SET', KEYS[1], tostring({}) .. tostring(redis.call)) error('in the middle')",
  "redis.call('SET', KEYS[1], math.sin(ARGV[2]) ^ 2.7 + math.exp(ARGV[2] / 9) .. '')",
  "redis.call('SET', KEYS[1], '', 'PX', 50) for i = 1, 20 do redis.call('APPEND', KEYS[1], i) end",
  [
    "local names, text = {}, ''",
    "for i = 1, 30 do names['k' .. math.random(100)] = i end",
    'for name, i in pairs(names) do text = text .. name .. i end',
    "redis.call('SET', KEYS[1], text)",
    "return redis.pcall('INCR', KEYS[1])",
  ].join('\n'),
];

/** Must be loaded before FCALL. */
export const sampleLibrary = [
  '#!lua name=samples',
  "redis.register_function('store', function(keys, given)",
  "  return redis.call('SET', keys[1], cjson.encode(given))",
  'end)',
].join('\n');

/** The arguments by name of the command. */
export const writeSamples: Readonly<Record<string, Sample>> = {
  set: (draw, nowMs) => [draw.key(), draw.value(), ...setOptions(draw, nowMs)],
  getset: (draw) => [draw.key(), draw.value()],
  setnx: (draw) => [draw.key(), draw.value()],
  setex: (draw) => [draw.key(), seconds(draw), draw.value()],
  psetex: (draw) => [draw.key(), millis(draw), draw.value()],
  mset: (draw) => [draw.key(), draw.value(), draw.key(), draw.value()],
  msetnx: (draw) => [draw.key(), draw.value(), draw.key(), draw.value()],
  append: (draw) => [draw.key(), draw.value()],
  setrange: (draw) => [draw.key(), String(draw.below(100)), draw.value()],
  getdel: (draw) => [draw.key()],
  getex: (draw) => [draw.key(), ...draw.of([[], ['PERSIST'], ['PX', millis(draw)]])],
  incr: (draw) => [draw.counter()],
  decr: (draw) => [draw.counter()],
  incrby: (draw) => [draw.counter(), String(draw.below(1000))],
  decrby: (draw) => [draw.counter(), String(draw.below(1000))],
  incrbyfloat: (draw) => [`f${draw.below(4)}`, `${draw.below(100)}.${draw.below(1000)}e-2`],
  del: (draw) => [draw.key(), draw.key()],
  unlink: (draw) => [draw.key()],
  rename: (draw) => [draw.key(), draw.key()],
  // Counters usually exist, and their new names seldom.
  renamenx: (draw) => [draw.counter(), `r${draw.below(200)}`],
  copy: (draw) => [draw.key(), draw.key(), ...draw.of([[], ['REPLACE'], ['DB', database(draw)]])],
  flushdb: (draw) => draw.of([[], ['ASYNC'], ['SYNC']]),
  flushall: (draw) => draw.of([[], ['ASYNC'], ['SYNC']]),
  expire: (draw) => [draw.key(), seconds(draw), ...condition(draw)],
  pexpire: (draw) => [draw.key(), millis(draw), ...condition(draw)],
  expireat: (draw, nowMs) => [draw.key(), String(Math.ceil(nowMs / 1000) + draw.below(20))],
  pexpireat: (draw, nowMs) => [draw.key(), due(draw, nowMs), ...condition(draw)],
  persist: (draw) => [draw.key()],
  setbit: (draw) => [bits(draw), offset(draw), draw.of(['0', '1'])],
  bitop: (draw) => [draw.of(['AND', 'OR', 'XOR']), bits(draw), bits(draw), draw.key()],
  bitfield: (draw) => [bits(draw), ...fields(draw)],
  delifeq: (draw) => [draw.key(), 'x'],
  delex: (draw) => [draw.key(), ...draw.of([[], ['IFEQ', 'x'], ['IFNE', 'x']])],
  hset: (draw) => [hash(draw), ...pairs(draw)],
  hmset: (draw) => [hash(draw), ...pairs(draw)],
  hsetnx: (draw) => [hash(draw), field(draw), draw.value()],
  hexpire: (draw) => [hash(draw), seconds(draw), ...condition(draw), ...fieldList(draw)],
  hpexpire: (draw) => [hash(draw), millis(draw), ...condition(draw), ...fieldList(draw)],
  hexpireat: (draw, nowMs) => [
    hash(draw),
    String(Math.floor(nowMs / 1000) + draw.below(10)),
    ...fieldList(draw),
  ],
  hpexpireat: (draw, nowMs) => [hash(draw), due(draw, nowMs), ...fieldList(draw)],
  hpersist: (draw) => [hash(draw), ...fieldList(draw)],
  hsetex: (draw, nowMs) => [
    hash(draw),
    ...draw.of([[], [], ['FNX'], ['FXX']]),
    ...draw.of([['KEEPTTL'], ['PX', millis(draw)], ['PXAT', due(draw, nowMs)]]),
    ...pairList(draw),
  ],
  hgetex: (draw) => [
    hash(draw),
    ...draw.of([['PERSIST'], ['PX', millis(draw)]]),
    ...fieldList(draw),
  ],
  hgetdel: (draw) => [hash(draw), ...fieldList(draw)],
  hdel: (draw) => [hash(draw), field(draw), field(draw)],
  hincrby: (draw) => [hash(draw), `n${draw.below(9)}`, String(draw.below(1000))],
  hincrbyfloat: (draw) => [hash(draw), `n${draw.below(9)}`, `${draw.below(100)}.5e-2`],
  sadd: (draw) => [set(draw), ...members(draw)],
  srem: (draw) => [set(draw), member(draw), member(draw)],
  smove: (draw) => [set(draw), set(draw), member(draw)],
  spop: (draw) => [set(draw), ...draw.of([[], ['3'], ['100']])],
  saddex: (draw, nowMs) => [
    set(draw),
    ...draw.of([[], [], ['MNX'], ['MXX']]),
    ...draw.of([[], ['KEEPTTL'], ['PX', millis(draw)], ['PXAT', due(draw, nowMs)]]),
    ...memberList(draw),
  ],
  sexpire: (draw) => [set(draw), seconds(draw), ...condition(draw), ...memberList(draw)],
  spexpire: (draw) => [set(draw), millis(draw), ...condition(draw), ...memberList(draw)],
  sexpireat: (draw, nowMs) => [
    set(draw),
    String(Math.floor(nowMs / 1000) + draw.below(10)),
    ...memberList(draw),
  ],
  spexpireat: (draw, nowMs) => [set(draw), due(draw, nowMs), ...memberList(draw)],
  spersist: (draw) => [set(draw), ...memberList(draw)],
  sinterstore: (draw) => [set(draw), set(draw), set(draw)],
  sunionstore: (draw) => [set(draw), set(draw), set(draw)],
  sdiffstore: (draw) => [set(draw), set(draw), set(draw)],
  lpush: (draw) => [list(draw), ...elements(draw)],
  rpush: (draw) => [list(draw), ...elements(draw)],
  lpushx: (draw) => [list(draw), ...elements(draw)],
  rpushx: (draw) => [list(draw), ...elements(draw)],
  lpop: (draw) => [list(draw), ...draw.of([[], ['3'], ['100']])],
  rpop: (draw) => [list(draw), ...draw.of([[], ['3'], ['100']])],
  lmpop: (draw) => ['2', list(draw), list(draw), end(draw), 'COUNT', '20'],
  lset: (draw) => [list(draw), draw.of(['0', '-1', index(draw)]), draw.value()],
  linsert: (draw) => [list(draw), 'BEFORE', `e${draw.below(30)}`, draw.value()],
  lrem: (draw) => [list(draw), draw.of(['0', '2', '-3']), `e${draw.below(30)}`],
  ltrim: (draw) => [list(draw), index(draw), '-2'],
  lmove: (draw) => [list(draw), list(draw), end(draw), end(draw)],
  lmovem: (draw) => [list(draw), list(draw), end(draw), end(draw), ...amount(draw)],
  blmovem: (draw) => [list(draw), list(draw), end(draw), end(draw), '0', ...amount(draw)],
  blpop: (draw) => [list(draw), list(draw), '0'],
  brpop: (draw) => [list(draw), '0.5'],
  blmpop: (draw) => ['0', '2', list(draw), list(draw), end(draw), 'COUNT', '20'],
  blmove: (draw) => [list(draw), list(draw), end(draw), end(draw), '0'],
  brpoplpush: (draw) => [list(draw), list(draw), '0'],
  rpoplpush: (draw) => [list(draw), list(draw)],
  sort: (draw) => [draw.of([list(draw), set(draw)]), ...sortOptions(draw), 'STORE', list(draw)],
  xadd: (draw) => [stream(draw), ...draw.of([[], ['MAXLEN', '~', '50']]), '*', ...pairs(draw)],
  xtrim: (draw) => [stream(draw), 'MAXLEN', draw.of(['=', '~']), '30', ...references(draw)],
  xdel: (draw) => [stream(draw), ...entryIds(draw)],
  xdelex: (draw) => [stream(draw), ...references(draw), 'IDS', '2', ...entryIds(draw)],
  xsetid: (draw, nowMs) => [stream(draw), String(nowMs + 1_000_000)],
  xreadgroup: (draw) => [
    'GROUP',
    'g',
    draw.of(['al', 'bo', 'new']),
    'COUNT',
    '5',
    ...draw.of([[], ['NOACK']]),
    'STREAMS',
    stream(draw),
    draw.of(['>', '>', '0']),
  ],
  xack: (draw) => [stream(draw), 'g', ...entryIds(draw)],
  xackdel: (draw) => [stream(draw), 'g', ...references(draw), 'IDS', '2', ...entryIds(draw)],
  xnack: (draw) => [stream(draw), 'g', draw.of(['FAIL', 'FATAL']), 'IDS', '2', ...entryIds(draw)],
  xcfgset: (draw) => [stream(draw), 'IDMP-MAXSIZE', String(1 + draw.below(3))],
  xidmprecord: (draw) => [stream(draw), 'p', member(draw), entryIds(draw)[0]!],
  xclaim: (draw) => [stream(draw), 'g', 'al', '0', ...entryIds(draw), ...draw.of([[], ['FORCE']])],
  xautoclaim: (draw) => [stream(draw), 'g', draw.of(['al', 'bo']), '100', '-', 'COUNT', '3'],
  zadd: (draw) => [sortedSet(draw), ...draw.of([[], [], ['GT'], ['NX']]), ...scored(draw)],
  zincrby: (draw) => [sortedSet(draw), score(draw), member(draw)],
  zrem: (draw) => [sortedSet(draw), member(draw), member(draw)],
  zremrangebyrank: (draw) => [sortedSet(draw), index(draw), index(draw)],
  zremrangebyscore: (draw) => [sortedSet(draw), score(draw), `(${score(draw)}`],
  zremrangebylex: (draw) => [sortedSet(draw), '[3', '(4'],
  zpopmin: (draw) => [sortedSet(draw), ...draw.of([[], ['3'], ['100']])],
  zpopmax: (draw) => [sortedSet(draw), ...draw.of([[], ['3'], ['100']])],
  bzpopmin: (draw) => [sortedSet(draw), sortedSet(draw), '0'],
  bzpopmax: (draw) => [sortedSet(draw), '0'],
  bzmpop: (draw) => ['0', '2', sortedSet(draw), sortedSet(draw), 'MAX', 'COUNT', '2'],
  zmove: (draw) => [
    sortedSet(draw),
    sortedSet(draw),
    ...draw.of([['MIN'], ['MAX', 'COUNT', '90'], ['BYSCORE', score(draw), score(draw)]]),
  ],
  bzmove: (draw) => [sortedSet(draw), sortedSet(draw), 'MIN', '0', 'COUNT', '20'],
  zmovemember: (draw) => {
    const names = members(draw);
    const keys = [sortedSet(draw), sortedSet(draw)];
    return [...keys, ...draw.of([[], ['NX'], ['XX']]), 'MEMBERS', String(names.length), ...names];
  },
  zmpop: (draw) => ['2', sortedSet(draw), sortedSet(draw), 'MIN', 'COUNT', '20'],
  zunionstore: (draw) => [sortedSet(draw), ...merged(draw), 'WEIGHTS', '0.3', '-2'],
  zinterstore: (draw) => [sortedSet(draw), ...merged(draw), 'AGGREGATE', 'MAX'],
  zdiffstore: (draw) => [sortedSet(draw), ...merged(draw)],
  zrangestore: (draw) => [sortedSet(draw), sortedSet(draw), index(draw), '-1', 'REV'],
  geoadd: (draw) => [
    sortedSet(draw),
    ...coordinates(draw),
    member(draw),
    ...coordinates(draw),
    member(draw),
  ],
  georadius: (draw) => [sortedSet(draw), ...area(draw), 'STOREDIST', sortedSet(draw)],
  georadiusbymember: (draw) => [
    sortedSet(draw),
    member(draw),
    String(draw.below(9000)),
    'km',
    'STORE',
    sortedSet(draw),
  ],
  geosearchstore: (draw) => [
    sortedSet(draw),
    sortedSet(draw),
    'FROMLONLAT',
    ...coordinates(draw),
    'BYBOX',
    '900',
    '3000',
    'km',
    'COUNT',
    '9',
    'STOREDIST',
  ],
  ...Object.fromEntries(
    Object.entries(documentWrites).map(([name, sample]): [string, Sample] => [
      name,
      (draw) => [draw.below(9) === 0 ? draw.key() : `j${draw.below(3)}`, ...sample(draw)],
    ]),
  ),
  'bf.reserve': (draw) => [filter(draw), `0.0${1 + draw.below(999)}`, String(1 + draw.below(900))],
  'bf.add': (draw) => [filter(draw), member(draw)],
  'bf.madd': (draw) => [filter(draw), ...members(draw)],
  'bf.insert': (draw) => [filter(draw), 'CAPACITY', '3', 'ITEMS', ...members(draw)],
  'bf.loadchunk': (draw) => [filter(draw), String(2 + draw.below(8)), draw.of(['\0', 'x'])],
  pfadd: (draw) => [sketch(draw), ...elements(draw)],
  pfmerge: (draw) => [sketch(draw), sketch(draw), sketch(draw)],
  pfdebug: (draw) => [draw.of(['GETREG', 'DECODE', 'ENCODING', 'TODENSE']), sketch(draw)],
  msetex: (draw) => ['2', draw.key(), draw.value(), draw.key(), 'x', 'PX', millis(draw)],
  increx: (draw) => [draw.counter(), ...draw.of([[], ['UBOUND', '5', 'SATURATE', 'EX', '9']])],
  restore: (draw) => [
    ...draw.of([
      [draw.key(), millis(draw), payload(draw)],
      [stream(draw), '0', dumpedStream],
    ]),
    'REPLACE',
  ],
  move: (draw) => [draw.key(), database(draw)],
  swapdb: (draw) => [database(draw), database(draw)],
  eval: (draw) => [draw.of(scripts), '1', draw.key(), draw.value(), String(draw.below(100))],
  evalsha: (draw) => [sha1Hex(draw.of(scripts)), '1', draw.key(), draw.value(), '3'],
  fcall: (draw) => ['store', '1', draw.key(), draw.value()],
};
