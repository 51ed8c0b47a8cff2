/** Scripts as part of the state: their environment, their effects, and what a snapshot contains. */
import { describe, expect, it } from 'vitest';
import { encodeLevel } from '../../../src/statemachine/entries/batch-format.js';
import { CommandMachine, restored } from '../command-machine.js';

const level = [['level', '3']] as const;
const library =
  "#!lua name=lib\nredis.register_function('twice', function(k, a) return a[1] * 2 end)";

describe('scripts in the state', () => {
  it('are found by their SHA-1, also after a snapshot', () => {
    const machine = new CommandMachine(level);
    const source = "return 'a\\nb=\\\\n' ..\n ARGV[1]";
    const sha = machine.runSub('script|load', source).split('\r\n')[1]!;
    expect(machine.run('EVALSHA', sha, '0', 'x')).toBe('$7\r\na\nb=\\nx\r\n');
    machine.runSub('function|load', library);
    const copy = restored(machine);
    expect(copy.state()).toEqual(machine.state());
    expect(copy.run('EVALSHA', sha.toUpperCase(), '0', 'x')).toContain('a\nb=\\nx');
    expect(copy.run('FCALL', 'twice', '0', '21')).toBe(':42\r\n');
    machine.runSub('script|flush');
    expect(machine.run('EVALSHA', sha, '0')).toMatch(/^-NOSCRIPT /);
  });

  it('share one limit, and the oldest ones are removed first', { tags: 'release' }, () => {
    const machine = new CommandMachine(level);
    const load = (name: string) =>
      machine.runSub('script|load', `return 1 -- ${name.repeat(6_000_000)}`).split('\r\n')[1]!;
    const shas = ['a', 'b', 'c'].map(load);
    const found = shas.map((sha) => machine.run('EVALSHA', sha, '0'));
    expect(found.map((reply) => reply.slice(0, 9))).toEqual(['-NOSCRIPT', ':1\r\n', ':1\r\n']);
  });

  it('keep the changes that they made before an error', () => {
    const machine = new CommandMachine(level);
    expect(machine.run('EVAL', "redis.call('SET', 'k', 1) error('x')", '0')).toMatch(/^-ERR /);
    expect(machine.run('GET', 'k')).toBe('$1\r\n1\r\n');
  });

  it('are stopped at the same step on all nodes if they take too long', { tags: 'release' }, () => {
    const machine = new CommandMachine(level);
    const script = "while true do redis.call('INCR', KEYS[1]) end";
    expect(machine.run('EVAL', script, '1', 'n')).toMatch(/too many steps/);
    const other = new CommandMachine(level);
    for (const entry of machine.entries) other.replay(entry);
    expect(other.run('GET', 'n')).toBe(machine.run('GET', 'n'));
    expect(machine.run('GET', 'n')).toMatch(/^\$\d\r\n\d{5}/);
  });

  it('are stopped early if they pass long values to commands', { tags: 'release' }, () => {
    const machine = new CommandMachine([['level', '4']]);
    const script = `local value = string.rep('x', 1000000)
      while true do redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], value) end`;
    expect(machine.run('EVAL', script, '2', 'n', 'k')).toMatch(/too many steps/);
    expect(machine.run('GET', 'n')).toMatch(/^\$3\r\n\d{3}\r\n/);
  });

  it('leave no variables for the next script', () => {
    const machine = new CommandMachine(level);
    machine.run('EVAL', 'cjson.encode_max_depth(1) redis.setresp(3) math.randomseed(7)', '0');
    expect(machine.run('EVAL', 'return cjson.encode({{1}})', '0')).toBe('$5\r\n[[1]]\r\n');
    const counting = [
      '#!lua name=counter',
      'local count = 0',
      "redis.register_function('count', function() count = count + 1 return count end)",
    ].join('\n');
    machine.runSub('function|load', counting);
    const replies = [1, 2].map(() => machine.run('FCALL', 'count', '0'));
    expect(replies).toEqual([':1\r\n', ':1\r\n']);
  });

  it('see the same os.clock() on all nodes, which advances while they run, from level 5 on', () => {
    const machine = new CommandMachine([['level', '4']]);
    const script =
      'local began = os.clock() local rounds = 0 ' +
      'while os.clock() - began < 0.001 do rounds = rounds + 1 end ' +
      "redis.call('SET', 'times', began .. ' ' .. rounds) local names = {} " +
      'for name in pairs(os) do names[#names + 1] = name end return names';
    expect(machine.run('EVAL', script, '0')).toContain("nonexistent global variable 'os'");
    machine.replay(encodeLevel(machine.nowMs, 1, 5));
    expect(machine.run('EVAL', script, '0')).toBe('*1\r\n$5\r\nclock\r\n');
    const [, began, rounds] = /([\d.]+) (\d+)/.exec(machine.run('GET', 'times'))!;
    expect(Number(began)).toBeCloseTo(machine.nowMs / 1000, 1);
    expect(Number(rounds)).toBeGreaterThan(10);
    const other = new CommandMachine([['level', '4']]);
    for (const entry of machine.entries) other.replay(entry);
    expect(other.state()).toEqual(machine.state());
    expect(machine.run('EVAL', 'os.clock = nil', '0')).toContain('readonly table');
  });

  it('may say `server` for `redis`, as in Valkey, from level 6 on', () => {
    const machine = new CommandMachine([['level', '5']]);
    const script = "return server.call('INCR', 'n')";
    const valkey = `#!lua name=v\nserver.register_function('up', function() ${script} end)`;
    const unknown = "nonexistent global variable 'server'";
    expect(machine.run('EVAL', script, '0')).toContain(unknown);
    expect(machine.runSub('function|load', valkey)).toContain(unknown);
    machine.replay(encodeLevel(machine.nowMs, 1, 6));
    expect(machine.run('EVAL', script, '0')).toBe(':1\r\n');
    machine.runSub('function|load', valkey);
    expect(restored(machine).run('FCALL', 'up', '0')).toBe(':2\r\n');
  });

  it('behave as in later versions of Redis from level 4 on, and as before below it', () => {
    const machine = new CommandMachine(level);
    const rest = 'local function rest(...) return {arg.n, arg[2]} end return rest(1, 2)';
    const library = [
      '#!lua name=lib',
      'local arg',
      'local function rest(...) return arg end',
      "redis.register_function(rest() and 'new' or 'old', function() return 1 end)",
    ].join('\n');
    machine.runSub('function|load', library);
    const replies = (of: CommandMachine) => [
      of.run('EVAL', rest, '0'),
      of.run('EVAL', "return redis.call('ECHO', 0.005)", '0'),
      of.run('EVAL', "return redis.call('DEBUG', 'PROTOCOL', 'string')", '0'),
      of.run('EVAL', 'return redis.REDIS_VERSION_NUM .. redis.REDIS_VERSION', '0'),
      of.run('FCALL', 'old', '0'),
      of.run('FCALL', 'new', '0'),
    ];
    expect(replies(machine)).toEqual([
      expect.stringMatching(/nonexistent global variable 'arg'/),
      '$21\r\n0.0050000000000000001\r\n',
      expect.stringMatching(/not allowed from script/),
      `$11\r\n${0x70204}7.2.4\r\n`,
      ':1\r\n',
      '-ERR Function not found\r\n',
    ]);
    machine.replay(encodeLevel(machine.nowMs, 1, 4));
    const copy = restored(machine);
    const since = ['*2\r\n:2\r\n:2\r\n', '$5\r\n0.005\r\n', '$11\r\nHello World\r\n'];
    const version = `$11\r\n${0x70400}7.4.0\r\n`;
    for (const each of [machine, copy]) {
      expect(replies(each)).toEqual([...since, version, '-ERR Function not found\r\n', ':1\r\n']);
    }
    expect(copy.state()).toEqual(machine.state());
  });

  it('receive long replies completely', () => {
    const machine = new CommandMachine(level);
    const words = Array.from({ length: 3000 }, (_, at) => [`key:${at}`, 'v']).flat();
    machine.run('MSET', ...words);
    machine.run('SET', 'long', 'x'.repeat(3_000_000));
    const script =
      "return {#redis.call('KEYS', '*'), #redis.call('GET', 'long'), #redis.call('DUMP', 'long')}";
    expect(machine.run('EVAL', script, '0')).toBe('*3\r\n:3001\r\n:3000000\r\n:3000016\r\n');
  });

  it('stay in the database of their caller', () => {
    const machine = new CommandMachine(level);
    machine.run('EVAL', "redis.call('SELECT', 2) redis.call('SET', 'k', 'two')", '0');
    expect(machine.run('GET', 'k')).toBe('$-1\r\n');
    expect(machine.runIn(2, 'GET', 'k')).toContain('two');
  });

  it('cannot send commands that older members do not support', () => {
    const older = new CommandMachine([['level', '1']]);
    const reply = older.run('EVAL', "return redis.call('EVAL_RO', 'return 1', 0)", '0');
    expect(reply).toMatch(/^-ERR (Unknown|This) Redis command/);
  });
});
