/** Scripts and moves work in a full cache, within one allowance that freed space pays back. */
import { expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { Level, newestLevel } from '../../../../src/levels.js';
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';

const MiB = 2 ** 20;
const { overshootBytesMin } = agreedLimits;
const usedUp = /^-(EXECABORT .*)?OOM .* have used up their allowance/;
const reserve = "local job = redis.call('LPOP', 'jobs') return redis.call('ZADD', 'held', 1, job)";
/** Their first write needs no memory, so a full cache admits them. */
const onlyGrow = "redis.call('DEL', 'none') return redis.call('SETRANGE', ARGV[1], ARGV[2], 'x')";
const grow = `redis.call('RPOPLPUSH', 'jobs', 'jobs') ${onlyGrow}`;

function configure(machine: CommandMachine, name: string, value: number): void {
  machine.replay(encodeSettings(machine.nowMs, 1, [[name, String(value)]]));
}

/** Returns a machine whose 100 jobs and other keys take just over `maxmemory`. */
function full(maxmemory = MiB, level = newestLevel()): CommandMachine {
  const machine = new CommandMachine([
    ['level', String(level)],
    ['maxmemory-policy', 'reloadable-tlru'],
  ]);
  machine.run('RPUSH', 'jobs', ...Array.from({ length: 100 }, (_, at) => `job ${at}`));
  machine.run('SETRANGE', 'other', String(maxmemory), 'x');
  configure(machine, 'maxmemory', maxmemory);
  return machine;
}

function useUp(machine: CommandMachine, script = grow): void {
  let nth = 0;
  for (let bytes = MiB / 2; bytes >= 1; bytes /= 2) {
    while (machine.run('EVAL', script, '0', `grown:${nth++}`, String(bytes)).startsWith(':'));
  }
}

function exec(machine: CommandMachine, ...commands: string[][]): string {
  const builder = new TransactionBuilder();
  for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
  return machine.exec(builder.build());
}

it.each([
  [MiB, overshootBytesMin],
  [32 * MiB, 8 * MiB],
])('scripts can exceed a maxmemory of %i by %i bytes, and no more', (maxmemory, allowance) => {
  const machine = full(maxmemory);
  const before = machine.machine.keyspace.usedBytes;
  useUp(machine);
  const growth = machine.machine.keyspace.usedBytes - before;
  expect(growth).toBeLessThanOrEqual(allowance);
  expect(growth).toBeGreaterThan(allowance - 100);
});

it('scripts can only add a bounded number of keys beyond maxkeys', () => {
  const machine = full();
  configure(machine, 'maxmemory', 0);
  configure(machine, 'maxkeys', 2);
  const add = "redis.call('DEL', 'none') for i = 1, ARGV[1] do redis.call('SET', i, '') end";
  expect(machine.run('EVAL', add, '0', '2049')).toMatch(usedUp);
  expect(machine.run('EVAL', add, '0', '2048')).toBe('$-1\r\n');
});

it('scripts and moves share the allowance, also after a restart, until space is freed', () => {
  const first = full();
  useUp(first);
  const machine = restored(first);
  const move = ['LMOVE', 'jobs', 'active', 'LEFT', 'RIGHT'];
  expect(machine.run('EVAL', reserve, '0')).toMatch(usedUp);
  expect(machine.run(...move)).toMatch(usedUp);
  expect(exec(machine, ['LPOP', 'jobs'], move)).toMatch(usedUp);
  expect(machine.run('LLEN', 'jobs')).toBe(':100\r\n');
  expect(machine.run('EVAL', "return redis.call('LPOP', 'jobs')", '0')).toContain('job ');

  machine.run('DEL', 'grown:0');
  expect(machine.run('EVAL', reserve, '0')).toBe(':1\r\n');
  expect(machine.run(...move)).toContain('job ');
});

it('scripts that remove nothing, such as rate limiters, leave enough for the workers', () => {
  const machine = full();
  useUp(machine, onlyGrow);
  expect(machine.run('EVAL', onlyGrow, '0', 'more', '1')).toMatch(usedUp);
  for (let nth = 0; nth < 100; nth++) expect(machine.run('EVAL', reserve, '0')).toBe(':1\r\n');
});

function fullOfProtectedJobs(): CommandMachine {
  const machine = new CommandMachine([
    ['level', String(newestLevel())],
    ['maxmemory-policy', 'allkeys-lru'],
    ['keep-prefixes', 'jobs'],
  ]);
  machine.run('RPUSH', 'jobs', 'first', 'second');
  machine.run('SETRANGE', 'jobs:other', String(MiB), 'x');
  configure(machine, 'maxmemory', MiB);
  return machine;
}

it('a move is refused if its destination would be evicted immediately', () => {
  const machine = fullOfProtectedJobs();
  expect(machine.run('RPOPLPUSH', 'jobs', 'active')).toMatch(/^-OOM /);
  expect(machine.run('RPOPLPUSH', 'jobs', 'jobs:active')).toContain('second');
});

it('a script keeps its own keys until it ends, even if no others can be evicted', () => {
  const machine = fullOfProtectedJobs();
  const script = `redis.call('RPUSH', 'scratch', redis.call('LPOP', 'jobs'))
    for i = 1, 100 do redis.call('HSET', 'jobs:counts', i, 1) end
    redis.call('SET', 'left', 'over')
    return redis.call('RPOPLPUSH', 'scratch', 'jobs:active')`;
  expect(machine.run('EVAL', script, '0')).toContain('first');
  expect(machine.run('EXISTS', 'jobs:active', 'left')).toBe(':1\r\n');
});

it.each(['alone', 'in a transaction'])('moves to ever new keys are bounded %s', (how) => {
  const machine = full();
  const replies = Array.from({ length: 100 }, (_, nth) => {
    const move = ['RPOPLPUSH', 'jobs', `${nth}`.padEnd(100_000)];
    return how === 'alone' ? machine.run(...move) : exec(machine, move);
  });
  expect(replies.filter((reply) => reply.includes('job ')).length).toBe(41);
  expect(replies.at(-1)).toMatch(usedUp);
});

it('workers drain a queue although maxmemory was lowered far below the data', () => {
  const machine = full(16 * MiB);
  configure(machine, 'maxmemory', 1000);
  for (let nth = 0; nth < 50; nth++) {
    expect(machine.run('EVAL', reserve, '0')).toBe(':1\r\n');
    expect(machine.run('RPOPLPUSH', 'jobs', 'active')).toContain('job ');
  }
});

it('a script can write far more than maxmemory to keys that can be evicted', () => {
  const machine = new CommandMachine([
    ['level', String(newestLevel())],
    ['maxmemory-policy', 'allkeys-lru'],
    ['maxmemory', String(MiB)],
  ]);
  const script = "for i = 1, 100 do redis.call('SETRANGE', i, 100000, 'x') end return 1";
  expect(machine.run('EVAL', script, '0')).toBe(':1\r\n');
});

it('a script can catch an OOM before its first write, but that does not admit its next one', () => {
  const machine = full(10 * MiB);
  configure(machine, 'maxmemory', 11 * MiB);
  const script = `
    local large = redis.pcall('SETRANGE', 'large', 20 * 2 ^ 20, 'x')
    return {large.err, redis.call('LPOP', 'jobs')}`;
  expect(machine.run('EVAL', script, '0')).toMatch(/larger by itself.*job 0/s);
  configure(machine, 'maxmemory', MiB);
  const twice = "redis.pcall('SET', 'a', 1) return redis.call('SET', 'b', 1)";
  expect(machine.run('EVAL', twice, '0')).toMatch(/^-OOM /);
});

it('a full cache only admits a move with TGCACHE ONCE from its level on', () => {
  const moveAt = (level: number) => {
    const machine = full(MiB, level);
    return machine.once(machine.openSession(), 1, 'RPOPLPUSH', 'jobs', 'active');
  };
  expect(moveAt(Level.movesWhenFull - 1)).toMatch(/^-OOM /);
  expect(moveAt(Level.movesWhenFull)).toContain('job 99');
});
