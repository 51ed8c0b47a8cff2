/** The limits of work and memory of one command, which every node counts alike. */
import { describe, expect, it, vi } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { MiB } from '../../../src/limits.js';
import { nullSink } from '../../../src/resp/reply-sink.js';
import { commandOfAll } from '../../../src/resp/words.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { encodeSettings } from '../../../src/statemachine/entries/batch-format.js';
import { allocations, keeping, prelude, times, visits } from '../../harness/costly/cases.js';
import { CommandMachine, restored } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';

const noMemory = /^-OOM the \w+ needs more memory than command-memory-limit allows/;
const noWork = /^-ERR the \w+ needs more work than command-work-limit allows/;

function limit(node: CommandMachine, steps: number, bytes: number): CommandMachine {
  const pairs = [
    ['command-work-limit', String(steps)],
    ['command-memory-limit', String(bytes)],
  ] as const;
  node.replay(encodeSettings(node.nowMs, 0, pairs));
  return node;
}

const empty = (level = 9) =>
  new CommandMachine([
    ['maxmemory-policy', 'allkeys-tlru'],
    ['level', String(level)],
  ]);

function filled(): CommandMachine {
  const node = empty();
  const numbers = times(3000, String);
  node.run('RPUSH', 'big:list', ...numbers);
  node.run('RPUSH', 'big:same', ...numbers.map(() => 'x'));
  node.run('SADD', 'big:set', ...numbers.map((at) => `m${at}`));
  node.run('SADD', 'big:wide', ...times(20, (at) => String(at).padEnd(3000, 'a')));
  node.run('ZADD', 'big:zset', ...numbers.flatMap((at) => [at, `m${at}`]));
  node.run('GEOADD', 'big:geo', ...numbers.flatMap((at) => ['0', `0.${at}`, at]));
  node.run('MSET', ...numbers.flatMap((at) => [`a-key-with-a-long-name:${at}`, at]));
  node.run('MSET', 'big:page', 'p'.repeat(15_000), 'big:text', 'abc'.repeat(300));
  node.run('SETRANGE', 'big:string', '500000', 'x');
  node.run('PFADD', 'big:hll', ...numbers);
  node.run('JSON.SET', 'big:json', '$', `[${numbers}]`);
  node.run('EVAL', "for i = 1, 9000 do redis.call('xadd', 'big:stream', i, 'a', 'b') end", '0');
  node.runSub('xgroup|create', 'big:stream', 'group', '0');
  node.run('XREADGROUP', 'GROUP', 'group', 'worker', 'STREAMS', 'big:stream', '>');
  return node;
}

const node = filled();
const afterWrite = (body: string, ...values: string[]) =>
  node.run('EVAL', `redis.call('set', 'written', 1) ${prelude}${body}`, '0', ...values);

describe('a script is ended and undone', () => {
  it.each([
    ...allocations.map((value) => keeping(value, 1500)),
    'local t = {1} for i = 1, 60 do t = {t, t} end return t',
    'local t = {} t.map = {t, t} return t',
    'local t = {} for i = 1, 100 do t[i] = s end return #cjson.encode(t)',
    "pcall(string.rep, 'x', 1e6)",
    "redis.pcall('sunion', 'big:wide', 'big:set', 'big:set')",
    "redis.call('get', 'big:string')",
  ])('at the limit of memory: %s', (body) => {
    limit(node, 0, 200_000);
    expect(afterWrite(body)).toMatch(noMemory);
    expect(node.run('EXISTS', 'written')).toBe(':0\r\n');
  });

  it.each(visits)('at the limit of work, in a loop around %s', (text) => {
    // That is several times what 20 commands count by themselves.
    limit(node, 30_000, 0);
    const loop = 'for i = 1, 20 do redis.pcall(unpack(ARGV)) end';
    expect(afterWrite(loop, ...text.split(' '))).toMatch(noWork);
    expect(node.run('EXISTS', 'written', 'out')).toBe(':0\r\n');
  });

  it.each(['a == b', 'a < b', 't[a]', 'tonumber(a)', 'next(t)', 'table.maxn(t)'])(
    'at the limit of work, in a loop around %s',
    (value) => {
      limit(node, 30_000, 0);
      const setUp =
        'local a, b, t = s:rep(9), s:rep(9), {} for i = 1, 9000 do t[i] = 1 t[i] = nil end';
      expect(afterWrite(`${setUp} for i = 1, 500 do local x = ${value} end`)).toMatch(noWork);
    },
  );
});

it('short strings and replies that a script does not keep count no memory', () => {
  const body = "for i = 1, 5000 do redis.call('get', 'big:text') local k = 'k' .. i end return 1";
  expect(limit(node, 0, 100_000).run('EVAL', body, '0')).toBe(':1\r\n');
});

it('a search that ends early counts only what it has visited', () => {
  const body = "for i = 1, 50 do redis.call('lpos', 'big:list', 3) end return 1";
  expect(limit(node, 20_000, 0).run('EVAL', body, '0')).toBe(':1\r\n');
});

describe('a command is refused and changes nothing', () => {
  const both = [
    'SORT big:list STORE out',
    'SORT big:wide ALPHA',
    'SUNION big:set big:wide big:set',
    'ZUNION 2 big:zset big:set',
    'ZUNIONSTORE out 2 big:zset big:set',
    'LCS big:text big:text',
    'BITOP OR out big:string big:string',
    'SRANDMEMBER big:wide -1000',
    'SPOP big:set 2000',
    'GEOSEARCHSTORE out big:geo FROMLONLAT 0 0 BYRADIUS 500 km',
  ];
  const check = (text: string, steps: number, bytes: number, error: RegExp) => {
    const { keyspace } = limit(node, steps, bytes).machine;
    const { usedBytes, changes } = keyspace;
    expect(node.run(...text.split(' '))).toMatch(error);
    expect([keyspace.usedBytes, keyspace.changes]).toEqual([usedBytes, changes]);
  };

  it.each([
    ...both,
    'KEYS *',
    'LPOS big:same x COUNT 0',
    'JSON.DEL big:json $[*]',
    'JSON.RESP big:json',
    `JSON.GET big:json INDENT ${'_'.repeat(100)}`,
  ])('at the limit of memory: %s', (text) => check(text, 0, 50_000, noMemory));

  it.each([...both, 'KEYS *a*b', 'SCAN 0 MATCH *b COUNT 9000', 'SSCAN big:wide 0 MATCH *aab'])(
    'at the limit of work: %s',
    (text) => check(text, 1000, 0, noWork),
  );

  it('if its result shows the work only while it is stored', () =>
    check('SUNIONSTORE out big:set big:set big:set', 30_000, 0, noWork));
});

describe('the commands of a transaction share the work', () => {
  const repeated = (words: string[], count: number) => {
    const transaction = new TransactionBuilder();
    for (let at = 0; at < count; at++) {
      transaction.queue(specOf(words[0]!), argsOf(...words));
      transaction.queue(specOf('incr'), argsOf('INCR', 'ran'));
    }
    return transaction.build();
  };

  it.each([
    [['EVAL', 'for i = 1, 5000 do end', '0']],
    [['EVAL', "while true do redis.call('ping') end", '0']],
    ...[
      'LREM big:list 1 missing',
      'SINTERCARD 2 big:set big:set',
      'JSON.GET big:json $..missing',
      'SSCAN big:wide 0 MATCH *aaaaaaab',
      'GEOSEARCHSTORE out big:geo FROMLONLAT 0 0 BYRADIUS 500 km ASC COUNT 1',
    ].map((text) => [text.split(' ')]),
  ])('and the rest does not run after many of %j', (words) => {
    limit(node, 50_000, 0).run('SET', 'ran', '0');
    const refused = node.exec(repeated(words, 200)).match(/^-ERR the transaction needs more/gm);
    const ran = Number(node.run('INCRBY', 'ran', '0').slice(1));
    expect(refused).toHaveLength(2 * (200 - ran) - 1);
    expect(node.exec(repeated(['GET', 'ran'], 200))).not.toContain('-ERR');
  });

  it('equally at the node that replies and at the others', { tags: 'release' }, () => {
    const replying = limit(filled(), 20_000, 0);
    const other = restored(replying);
    for (const text of [...visits, 'SUNION big:set big:wide', 'KEYS *a*a*b']) {
      replying.exec(repeated(text.split(' '), 12));
      const { machine } = other;
      machine.beginEntry(machine.appliedIndex + 1, replying.entries.at(-1)!);
      machine.applyNext(nullSink);
      machine.endEntry();
      expect(other.run('GET', 'ran'), text).toBe(replying.run('GET', 'ran'));
    }
  });
});

it('the replies of a transaction share the memory', () => {
  const words = ['EVAL', "return ('x'):rep(20000)", '0'];
  const transaction = new TransactionBuilder();
  for (let at = 0; at < 3; at++) transaction.queue(specOf('eval'), argsOf(...words));
  const replies = limit(node, 0, 120_000).exec(transaction.build());
  expect(replies.match(/^(\$20000|-OOM)/gm)).toEqual(['$20000', '$20000', '-OOM']);
  expect(node.run(...words)).toMatch(/^\$20000/);
});

describe('the node can collect garbage while one reply grows', () => {
  const reads = [
    ['HMGET', 'hash', ...times(2000, () => 'page')],
    ['HGETEX', 'hash', 'FIELDS', '2000', ...times(2000, () => 'page')],
  ];

  it.each(reads.flatMap((words) => ['alone', 'in a transaction'].map((how) => ({ words, how }))))(
    'to $words.0 $how',
    ({ words, how }) => {
      const own = limit(empty(newestLevel()), 0, 16 * MiB);
      own.run('HSET', 'hash', 'page', 'p'.repeat(15_000));
      const transaction = new TransactionBuilder();
      transaction.queue(specOf(words[0]!), argsOf(...words));
      const onGarbage = vi.fn();
      own.machine.keyspace.budget.onGarbage = onGarbage;
      if (how === 'alone') own.run(...words);
      else own.exec(transaction.build());
      expect(onGarbage.mock.calls.length).toBeGreaterThan(3);
    },
  );
});

it.each([
  ['a local read', /^\*2\r\n-NOSCRIPT/],
  ['the log', /^\*2\r\n\$20000/],
])('a logged EVALSHA_RO has one result on all nodes, after EVAL_RO in %s', (where, expected) => {
  const source = "return ('x'):rep(20000)";
  const sha = empty().runSub('script|load', source).split('\r\n')[1]!;
  const together = (...commands: string[][]) => {
    const transaction = new TransactionBuilder();
    for (const words of commands) transaction.queue(specOf(words[0]!), argsOf(...words));
    return transaction.build();
  };
  const warm = limit(empty(), 0, 100_000);
  if (where === 'the log') warm.exec(together(['EVAL_RO', source, '0'], ['SET', 'a', '1']));
  else warm.machine.scripts.load(argsOf(source), 0, 'local');
  const cold = restored(warm);
  const write = "local s = ('x'):rep(70000) return redis.call('set', 'k', math.random(1e9))";
  const replies = warm.exec(together(['EVALSHA_RO', sha, '0'], ['EVAL', write, '0']));
  cold.replay(warm.entries.at(-1)!);
  expect(cold.run('GET', 'k')).toBe(warm.run('GET', 'k'));
  expect(replies).toMatch(expected);
});

it('what is counted never changes within a level, and is the same after a restart', () => {
  const body = `${prelude}for i = 1, 3 do local t = {${allocations}} end`;
  const counted = (at: CommandMachine) => {
    const { budget } = limit(at, 1e9, 1e9).machine.keyspace;
    const { endScript } = budget;
    const found: string[] = [];
    budget.endScript = (luaSteps) => {
      found.push(`${1e9 - budget.stepsLeft}/${1e9 - budget.bytesLeft}`);
      endScript.call(budget, luaSteps);
    };
    at.run('EVAL', body, '0');
    for (const text of visits) at.run('EVAL', 'redis.call(unpack(ARGV))', '0', ...text.split(' '));
    return found.join('\n');
  };
  const first = filled();
  const second = restored(first);
  // The number of entries is the seed of the next one.
  second.entries.push(...first.entries);
  const again = counted(second);
  expect(counted(first)).toBe(again);
  expect(again).toMatchInlineSnapshot(`
    "16656/778879
    3900/628
    3900/781
    3900/483
    42959/771
    13721/633
    13721/483
    15001/636
    13721/634
    116466/782
    40006/777
    8278/332
    15869/338
    15869/481
    43345/629
    31275/336
    4150/632
    102620/630
    4744/485
    17130/484
    150244/1666
    162281/1377
    4764/1223
    720264/779
    3311/490
    20009/780
    7532/486"
  `);
});

it('a stored library is loaded again under a lower limit, and then fails alike everywhere', () => {
  const warm = empty();
  const source =
    "#!lua name=l\nlocal t = {} for i = 1, 999 do t[i] = {} end redis.register_function('f', " +
    'function() return #t end)';
  warm.runSub('function|load', source);
  for (const each of [limit(warm, 0, 100_000), restored(warm)]) {
    expect(each.run('FCALL', 'f', '0')).toMatch(noMemory);
    expect(each.runSub('function|load', 'REPLACE', source)).toContain('command-memory-limit');
    expect(limit(each, 0, 0).run('FCALL', 'f', '0')).toBe(':999\r\n');
  }
});

it('a source that is too large is refused, also where it is compiled already', () => {
  const source = `return #{${'1,'.repeat(500)}}`;
  expect(limit(node, 0, 0).run('EVAL', source, '0')).toBe(':500\r\n');
  expect(limit(node, 0, 100_000).run('EVAL', source, '0')).toMatch(noMemory);
});

it('stored scripts and libraries stay within what a snapshot can encode', () => {
  const small = limit(empty(), 0, 50_000);
  const replies = times(30, (at) => {
    small.run('EVAL', `return ${at}`, '0');
    return small.runSub(
      'function|load',
      `#!lua name=l${at}\nredis.register_function('f${at}', function() end)`,
    );
  });
  expect(small.machine.scripts.store.count).toBe(24);
  expect(replies.findIndex((reply) => noMemory.test(reply))).toBe(20);
});

it('below level 9 the settings limit nothing', () => {
  expect(limit(empty(8), 1, 1).run('EVAL', keeping("redis.call('ping')", 9), '0')).toBe(':9\r\n');
});

it('very many keys, operations or scripts do not overflow the stack', { tags: 'release' }, () => {
  const old = empty(8);
  expect(old.runArgs(specOf('sinter').opcode, commandOfAll(times(200_000, String)))).toBe('*0\r\n');
  const fields = commandOfAll(`BITFIELD k${' SET u8 0 1'.repeat(200_000)}`.split(' '));
  expect(old.runArgs(specOf('bitfield').opcode, fields)).toMatch(/^\*200000/);
  for (const name of times(200_000, String)) old.machine.scripts.store.add(name, name, Infinity);
  expect(restored(old).machine.scripts.store.count).toBe(200_000);
});
