/** Scripts that reach one of their limits must leave nothing behind. */
import { afterEach, describe, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { encodeLevel, encodeSettings } from '../../../src/statemachine/entries/batch-format.js';
import { StateMachineRestorer } from '../../../src/statemachine/state-machine.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';
import { Draw, writeSamples } from '../write-samples.js';

const real = currentLimits();
afterEach(() => setLimits(real));

const notInScripts = new Set(['eval', 'evalsha', 'fcall', 'flushall', 'flushdb']);
const names = Object.keys(writeSamples).filter((name) => !notInScripts.has(name));

/** Commands for values with memory of their own. */
const long: readonly string[] = [
  "'SET', 'long' .. math.random(3), string.rep('x', 300000 + math.random(300000))",
  "'APPEND', 'long' .. math.random(3), string.rep('y', math.random(400000))",
  "'SETRANGE', 'long' .. math.random(3), math.random(300000), 'changed'",
  "'SETBIT', 'long' .. math.random(3), math.random(2400000), 1",
  "'RENAME', 'long' .. math.random(3), 'long' .. math.random(3)",
  "'COPY', 'long' .. math.random(3), 'long' .. math.random(3), 'REPLACE'",
  "'DEL', 'long' .. math.random(3)",
  "'HSET', 'h1', 'f' .. math.random(3), string.rep('z', 300000)",
  "'HDEL', 'h1', 'f' .. math.random(3)",
  "'SET', 'long' .. math.random(3), string.rep('m', 1048500 + math.random(80))",
];

function quoted(text: string): string {
  const escaped = (char: string) => `\\${String(char.charCodeAt(0)).padStart(3, '0')}`;
  return `'${text.replace(/[^\w .:-]/g, escaped)}'`;
}

function statement(draw: Draw, nowMs: number): string {
  const kind = draw.below(100);
  if (kind === 0) return `redis.pcall('${draw.of(['FLUSHALL', 'FLUSHDB'])}')`;
  if (kind < 6) return `redis.pcall(${draw.of(long)})`;
  if (kind < 9) return `redis.pcall('SELECT', ${draw.below(3)})`;
  if (kind < 14) return "for i = 1, 60 do redis.pcall('DEL', 'k' .. i) end";
  if (kind < 17) return `for i = 1, 400 do redis.pcall('SET', 'k' .. i, i, 'PX', 1000 + i) end`;
  const name = draw.of(names);
  const words = [name, ...writeSamples[name]!(draw, nowMs)];
  return `redis.pcall(${words.map(quoted).join()})`;
}

/** Returns a script that only writes, as the uses of keys before the first write would remain. */
function scriptOf(draw: Draw, nowMs: number): string {
  const count = 1 + draw.below(40);
  return Array.from({ length: count }, () => statement(draw, nowMs)).join('\n');
}

function restored(from: CommandMachine): CommandMachine {
  const restorer = new StateMachineRestorer();
  const view = from.machine.openSnapshot();
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    restorer.chunk(new Uint8Array(chunk));
  }
  view.close();
  return new CommandMachine([], restorer.finish());
}

function started(settings: readonly (readonly [string, string])[]): CommandMachine {
  const machine = new CommandMachine();
  machine.replay(encodeLevel(machine.nowMs, 1, newestLevel()));
  machine.replay(encodeSettings(machine.nowMs, 2, settings));
  return machine;
}

const none = { maxmemory: '0', maxkeys: '0', 'maxmemory-policy': 'allkeys-tlru' };

const change = "redis.call('SET', 'k', 'lost') redis.call('DEL', 'l')";
const endless = `${change} while true do redis.call('RPUSH', 'l', 1) end`;
const ended = /^-ERR the script takes too many steps; nothing was changed script: .*:1\.\r\n$/;

function withKeys(): CommandMachine {
  const machine = started(Object.entries(none));
  machine.run('SET', 'k', 'kept');
  machine.run('RPUSH', 'l', 'a', 'b');
  setLimits({ scriptCallStepsMax: 20_000 });
  return machine;
}

function valuesIn(machine: CommandMachine): string {
  return machine.run('GET', 'k') + machine.run('LLEN', 'l');
}

const kept = '$4\r\nkept\r\n:2\r\n';

describe('a script that is ended', () => {
  it('changes nothing, whichever limit it reaches', () => {
    const machine = withKeys();
    expect(machine.run('EVAL', endless, '0')).toMatch(ended);
    expect(machine.run('EVAL', `${change} while true do end`, '0')).toMatch(ended);
    setLimits({ scriptMadeBytesMax: 100_000 });
    const long = `${change} local s = 'x' while true do s = s .. s end`;
    expect(machine.run('EVAL', long, '0')).toMatch(/^-ERR not enough memory; nothing was changed /);
    setLimits({ scriptUndoBytesMax: 100 });
    expect(machine.run('EVAL', endless, '0')).toMatch(
      /^-ERR the script changes too much data; not/,
    );
    expect(valuesIn(machine)).toBe(kept);
  });

  it('changes nothing as a function or with TGCACHE ONCE, and its answer is repeated', () => {
    const machine = withKeys();
    const library = `#!lua name=lib\nredis.register_function('f', function() ${endless} end)`;
    machine.runSub('function|load', library);
    expect(machine.run('FCALL', 'f', '0')).toMatch(/nothing was changed/);
    const session = machine.openSession();
    const reply = machine.once(session, 1, 'EVAL', endless, '0');
    expect(reply).toMatch(ended);
    setLimits(real);
    expect(machine.once(session, 1, 'EVAL', endless, '0')).toBe(reply);
    expect(valuesIn(machine)).toBe(kept);
  });

  it('restores a long value whose buffer has the number of a shorter one before it', () => {
    const machine = withKeys();
    machine.run('SETRANGE', 'long', '300000', 'a');
    machine.run('EVAL', "redis.call('SETRANGE', 'long', 0, 'b')", '0');
    machine.run('DEL', 'long');
    machine.run('SETRANGE', 'long', '900000', 'kept');
    const twice = "for i = 1, 2 do redis.call('SETRANGE', 'long', 900000, 'lost') end";
    expect(machine.run('EVAL', `${twice} while true do end`, '0')).toMatch(ended);
    expect(machine.run('GETRANGE', 'long', '900000', '-1')).toBe('$4\r\nkept\r\n');
  });

  it('undoes the other commands of its transaction too', () => {
    const machine = withKeys();
    const builder = new TransactionBuilder();
    const commands = [
      ['RPUSH', 'l', 'c'],
      ['EVAL', endless, '0'],
      ['APPEND', 'k', '!'],
    ];
    for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
    expect(machine.exec(builder.build())).toMatch(/^-EXECABORT .* takes too many steps\r\n$/);
    expect(valuesIn(machine)).toBe(kept);
  });

  it('keeps its changes below level 5', { tags: 'release' }, () => {
    const machine = new CommandMachine([['level', '4']]);
    expect(machine.run('EVAL', endless, '0')).toMatch(/too many steps script:/);
    expect(machine.run('GET', 'k')).toBe('$4\r\nlost\r\n');
  });

  it('is none that scans many keys', { tags: 'release' }, () => {
    const machine = started(Object.entries(none));
    const fill = "for i = 1, 100000 do redis.call('SET', ARGV[1] .. i, '') end";
    for (const prefix of ['a', 'b', 'c'])
      expect(machine.run('EVAL', fill, '0', prefix)).toBe('$-1\r\n');
    const count = `local cursor, count = '0', 0 repeat local page = redis.call('SCAN', cursor)
      for _, key in ipairs(page[2]) do
        local name, number = key:match('^(%a)(%d+)$')
        if name ~= 'c' and tonumber(number) > 0 then count = count + 1 end
      end
      cursor = page[1] until cursor == '0' return count`;
    expect(machine.run('EVAL', count, '0')).toBe(':200000\r\n');
  });

  it.each(
    byTier({ quick: 1 }, [
      none,
      { ...none, maxmemory: '40000' },
      { ...none, maxkeys: '40', 'maxmemory-policy': 'volatile-tlru' },
      { ...none, maxkeys: '30', 'maxmemory-policy': 'tlru-due' },
      { ...none, maxmemory: '3000000', 'maxmemory-policy': 'noeviction' },
    ]),
  )('leaves each byte of the state as it was, with %o', (settings) => {
    const draw = new Draw(settings.maxkeys.length + settings.maxmemory.length);
    const machine = started(Object.entries(settings));
    // This one ends each script before its first command.
    const idle = started(Object.entries(settings));
    let copy = restored(machine);
    let endedCount = 0;
    for (let round = 0; round < byTier({ usual: 30, full: 3000 }); round++) {
      machine.nowMs += draw.below(300);
      // Long values are in pools for some rounds, and have buffers of their own for others.
      setLimits({ longValuesAloneBytes: round % 8 < 4 ? 0 : 2 ** 30 });
      const script = scriptOf(draw, machine.nowMs);
      const steps = 30 + draw.below(draw.of([200, 3000, 50_000]));
      const view = draw.below(4) === 0 ? machine.machine.openSnapshot() : null;
      const before = view === null ? null : machine.state();
      setLimits({ scriptCallStepsMax: steps });
      const reply = machine.run('EVAL', script, '0');
      const entry = machine.entries.at(-1)!;
      expect(copy.replay(entry)).toBe(reply);
      const isEnded = reply.includes('too many steps');
      if (isEnded) setLimits({ scriptCallStepsMax: 0 });
      idle.replay(entry);
      if (isEnded) {
        endedCount++;
        expect(reply).toContain('nothing was changed');
      }
      const state = machine.state();
      if (!state.equals(idle.state())) throw new Error(`round ${round}: ${reply}\n${script}`);
      expect(state.equals(copy.state()), `round ${round}, restored`).toBe(true);
      if (view !== null) {
        const chunks: Uint8Array[] = [];
        for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
          chunks.push(new Uint8Array(chunk));
        }
        view.close();
        expect(Buffer.concat(chunks).equals(before!), `round ${round}, snapshot`).toBe(true);
      }
      if (draw.below(10) === 0) copy = restored(copy);
    }
    expect(endedCount).toBeGreaterThan(10);
  });
});
