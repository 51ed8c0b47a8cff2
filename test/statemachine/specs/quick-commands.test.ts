/** Which writes may take long, so that a leader notifies the others before it applies them. */
import { describe, expect, it } from 'vitest';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { execSpec } from '../../../src/statemachine/machine/logged-commands.js';
import { mayTakeLong } from '../../../src/statemachine/specs/command-spec.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';

const machine = new CommandMachine([['level', '3']]);
const isLong = (...words: string[]) =>
  mayTakeLong(specOf(words[0]!), argsOf(...words), machine.machine.scripts);

/** Once it has run here. */
function isLongScript(source: string): boolean {
  machine.run('EVAL', source, '1', 'k', '1', '1000');
  return isLong('eval', source, '1', 'other', '2', '3000');
}

describe('commands that may take long', () => {
  it.each([
    [false, ['set', 'k', 'v']],
    [false, ['del', 'a', 'b']],
    [false, ['spop', 's']],
    [false, ['spop', 's', '10']],
    [true, ['spop', 's', '1000000']],
    [true, ['flushdb']],
    [false, ['bf.madd', 'f', 'a', 'b']],
    [false, ['xreadgroup', 'group', 'g', 'c', 'count', '10', 'streams', 's', '>']],
    [true, ['xreadgroup', 'group', 'g', 'c', 'streams', 's', '>']],
    [false, ['xtrim', 's', 'maxlen', '~', '10']],
    [true, ['xtrim', 's', 'maxlen', '10']],
    [true, ['eval', 'return 1 -- it has never run', '0']],
    [true, ['evalsha', '0'.repeat(40), '0']],
  ])('%s: %s', (expected, words) => {
    expect(isLong(...words)).toBe(expected);
  });

  it.each([
    `local uses = redis.call('INCRBY', KEYS[1], ARGV[1])
     if uses == tonumber(ARGV[1]) then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
     return {uses, redis.call('PTTL', KEYS[1])}`,
    'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end return 0',
    "return redis.pcall('SET', KEYS[1], 'for all') -- while it lasts",
  ])('not a script that does little: %s', (source) => {
    expect(isLongScript(source)).toBe(false);
    const sha = machine.runSub('script|load', source).split('\r\n')[1]!;
    machine.run('EVALSHA', sha, '1', 'k', '1', '1000');
    expect(isLong('evalsha', sha.toUpperCase(), '1', 'k', '1', '1000')).toBe(false);
  });

  it.each([
    "for at = 1, 10 do redis.call('DEL', at) end",
    "return redis.call('DEL', unpack(redis.call('KEYS', '*')))",
    'return redis.call(ARGV[3] or "PING")',
    "local run = redis.call return run('KEYS', '*')",
    "return redis['call']('KEYS', '*')",
    "return redis.call('SPOP', KEYS[1], ARGV[2])",
    "return (string.gsub('abc', '.', redis.pcall))",
  ])('a script of which that is not certain: %s', (source) => {
    expect(isLongScript(source)).toBe(true);
  });

  it('a command with very many keys', () => {
    expect(isLong('del', ...Array.from({ length: 2000 }, String))).toBe(true);
    expect(isLong('bf.madd', ...Array.from({ length: 200 }, String))).toBe(true);
  });

  it('a transaction with such a command, or with very many', () => {
    const transaction = (...commands: string[][]) => {
      const builder = new TransactionBuilder();
      for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
      return mayTakeLong(execSpec, builder.build(), machine.machine.scripts);
    };
    const set = ['set', 'k', 'v'];
    expect(transaction(set, ['get', 'k'], ['expire', 'k', '9'])).toBe(false);
    expect(transaction(set, ['flushdb'])).toBe(true);
    expect(transaction(...Array.from({ length: 2000 }, () => set))).toBe(true);
  });
});
