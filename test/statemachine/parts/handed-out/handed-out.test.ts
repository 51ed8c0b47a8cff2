/** Commands for clients that wait for elements, and the table of elements that were handed out. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nullSink } from '../../../../src/resp/reply-sink.js';
import type { HandOutListener } from '../../../../src/statemachine/api/waiting.js';
import {
  handOutSpec,
  settleSpec,
} from '../../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import { currentLimits, setLimits } from '../../../harness/set-limits.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf } from '../../words.js';

const owner = 'n1/a';
let machine: CommandMachine;
/** The stored replies by the number of the wait. */
let answers: Map<number, string | null>;

beforeEach(() => {
  machine = new CommandMachine([['level', '5']]);
  answers = new Map();
  const listener: HandOutListener = {
    handedOut: (_process, wait, answer) => void answers.set(wait, answer),
    settled: () => {},
  };
  machine.machine.keyspace.listen(listener);
});

function handOut(wait: number, hasWaited: boolean, ...command: string[]): string | null {
  const args = argsOf('hand-out', owner, String(wait), hasWaited ? '1' : '0', '', '0', ...command);
  machine.applyTo(nullSink, handOutSpec.opcode, args);
  return answers.get(wait)!;
}

function settle(how: string, ...words: string[]): void {
  machine.applyTo(nullSink, settleSpec.opcode, argsOf('settle', how, ...words));
}

const elements = (key = 'k') =>
  machine.run('lrange', key, '0', '-1').match(/(?<=\r\n)\w+(?=\r\n)/g);

describe('an element for a waiting client', () => {
  it.each([
    ['blpop', ['k', '0'], ['a', 'b', 'c', 'd']],
    ['brpop', ['k', '0'], ['a', 'b', 'c', 'd']],
    ['blmpop', ['0', '1', 'k', 'LEFT', 'COUNT', '3'], ['a', 'b', 'c', 'd']],
    ['blmpop', ['0', '1', 'k', 'RIGHT', 'COUNT', '3'], ['a', 'b', 'c', 'd']],
  ])('returns to the end from which %s %j removed it', (name, words, all) => {
    machine.run('rpush', 'k', ...all);
    handOut(1, true, name, ...words);
    handOut(2, true, name, ...words);
    expect(machine.machine.handedOut.count).toBe(2);
    expect(elements()).not.toEqual(all);
    settle('return', owner, '1', '2');
    expect(elements()).toEqual(all);
    expect(machine.machine.handedOut).toMatchObject({ count: 0, bytes: 0 });
  });

  it('returns to another key if its own has another type, or is written elsewhere', () => {
    machine.run('rpush', 'k', 'a', 'b');
    for (const wait of [1, 2]) handOut(wait, true, 'blpop', 'k', '0');
    machine.run('set', 'k', 'text');
    machine.run('set', 'returned:k', 'text');
    settle('return', owner, '2');
    expect(elements('returned:returned:k')).toEqual(['b']);
    machine.run('del', 'returned:k');
    machine.machine.links.set('link-name', 'us');
    machine.machine.links.set('link-home:k', '{"home":"eu","epoch":1,"via":[]}');
    settle('return', owner, '1');
    expect(elements('returned:k')).toEqual(['a']);
    expect(machine.run('get', 'k')).toContain('text');
  });

  it('returns to a sorted set with its score', () => {
    machine.run('zadd', 'z', '1.5', 'a', '-inf', 'b', '3', 'c');
    const all = machine.run('zrange', 'z', '0', '-1', 'withscores');
    expect(handOut(1, true, 'bzpopmin', 'z', '0')).toContain('\r\nb\r\n');
    handOut(2, true, 'bzmpop', '0', '1', 'z', 'MAX', 'COUNT', '2');
    expect(machine.run('exists', 'z')).toBe(':0\r\n');
    settle('return', owner);
    expect(machine.run('zrange', 'z', '0', '-1', 'withscores')).toBe(all);
  });

  it('returns with the deadline of its key, if that was removed meanwhile', () => {
    machine.run('rpush', 'k', 'a');
    machine.run('rpush', 'l', 'a', 'b');
    for (const key of ['k', 'l']) machine.run('expire', key, '100');
    handOut(1, false, 'blpop', 'none', 'k', '0');
    handOut(2, true, 'blpop', 'l', '0');
    machine.run('expire', 'l', '200');
    machine = restored(machine);
    machine.nowMs += 30_000 + 1_700_000_000_000 - machine.nowMs;
    settle('return', owner);
    expect([machine.run('ttl', 'k'), machine.run('ttl', 'l')]).toEqual([':70\r\n', ':170\r\n']);
    machine.run('lpop', 'k');
    expect(machine.run('rpush', 'k', 'a')).toBe(':1\r\n');
    expect(machine.run('ttl', 'k')).toBe(':-1\r\n');
  });

  it('keeps the score with which it was added again meanwhile', () => {
    machine.run('zadd', 'z', '1', 'a', '2', 'b');
    handOut(1, true, 'bzmpop', '0', '1', 'z', 'MIN', 'COUNT', '2');
    machine.run('zadd', 'z', '5', 'a');
    settle('return', owner);
    expect(machine.run('zmscore', 'z', 'a', 'b')).toBe('*2\r\n$1\r\n5\r\n$1\r\n2\r\n');
  });

  it('does not return when its client was answered, or its database flushed', () => {
    machine.run('rpush', 'k', 'a', 'b');
    handOut(1, true, 'blpop', 'k', '0');
    settle('done', owner, '1');
    settle('return', owner, '1');
    expect(elements()).toEqual(['b']);
    handOut(2, true, 'blpop', 'k', '0');
    machine.run('flushall');
    settle('return', owner);
    expect(machine.run('exists', 'k')).toBe(':0\r\n');
  });

  it('returns to the database that has its key after SWAPDB', () => {
    machine.run('rpush', 'k', 'a', 'b');
    handOut(1, true, 'blpop', 'k', '0');
    machine.run('swapdb', '0', '3');
    settle('return', owner);
    expect(machine.run('exists', 'k')).toBe(':0\r\n');
    expect(machine.runIn(3, 'llen', 'k')).toBe(':2\r\n');
  });

  it.each(["'swapdb', 0, 3", "'flushall'", "'flushdb'"])(
    'returns to its key although a script that was undone had called %s',
    (command) => {
      machine.run('rpush', 'k', 'a', 'b');
      handOut(1, true, 'blpop', 'k', '0');
      const before = machine.machine.handedOut.all;
      const script = `redis.call(${command}) while true do end`;
      expect(machine.run('eval', script, '0')).toContain('nothing was changed');
      expect(machine.machine.handedOut.all).toEqual(before);
      settle('return', owner);
      expect(elements()).toEqual(['a', 'b']);
    },
  );

  it('returns also when the list needs all of the memory', () => {
    const full = new CommandMachine([
      ['level', '5'],
      ['maxmemory', '100000'],
      ['maxmemory-policy', 'noeviction'],
    ]);
    const push = () => full.run('rpush', 'k', 'x'.repeat(1000));
    while (push().startsWith(':')) {}
    const length = full.run('llen', 'k');
    const args = argsOf('hand-out', owner, '1', '1', '', '0', 'blpop', 'k', '0');
    full.applyTo(nullSink, handOutSpec.opcode, args);
    expect(push()).toBe(length);
    full.applyTo(nullSink, settleSpec.opcode, argsOf('settle', 'return', owner));
    expect(full.run('llen', 'k')).toBe(`:${Number(length.slice(1)) + 1}\r\n`);
  });

  it('is part of snapshots, whatever its bytes are', () => {
    const large = 'x\n1 - 0 $3\r\n\0\xff'.repeat(200_000);
    machine.runIn(3, 'rpush', 'k', large, 'b');
    machine.run('rpush', 'k', 'c');
    const args = argsOf('hand-out', owner, '1', '1', '', '0', 'blpop', 'k', '0');
    machine.applyTo(nullSink, handOutSpec.opcode, args);
    const before = machine.state();
    const copy = restored(machine);
    expect(copy.state().equals(before)).toBe(true);
    copy.applyTo(nullSink, settleSpec.opcode, argsOf('settle', 'return', owner));
    expect(copy.run('llen', 'k')).toBe(':1\r\n');
  });

  it('is the only one for its client, even if two leaders serve that client', () => {
    machine.run('rpush', 'k', 'a', 'b');
    const first = handOut(1, true, 'blpop', 'k', '0');
    expect(handOut(1, true, 'blpop', 'k', '0')).toBe(first);
    expect(elements()).toEqual(['b']);
  });

  it('that was moved to another list stays there', () => {
    machine.run('rpush', 'k', 'a');
    expect(handOut(1, true, 'blmove', 'k', 'to', 'LEFT', 'LEFT', '0')).toBe('$1\r\na\r\n');
    settle('return', owner);
    expect(elements('to')).toEqual(['a']);
  });
});

describe('a client that has waited gets only some elements at once, if all are too long', () => {
  const real = currentLimits();
  afterEach(() => setLimits(real));
  const texts = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(40));

  beforeEach(() => {
    setLimits({ handedAnswerBytes: 100 });
    for (const [at, text] of texts.entries()) {
      machine.run('rpush', 'l', text);
      machine.run('zadd', 'z', String(at), text);
      machine.run('xadd', 's', `${at + 1}-0`, 'f', text);
    }
    machine.runSub('xgroup|create', 's', 'g', '0');
  });

  it.each([
    [['blmpop', '0', '1', 'l', 'LEFT', 'COUNT', '9'], 'ab'],
    [['blmpop', '0', '1', 'l', 'RIGHT', 'COUNT', '9'], 'dc'],
    [['bzmpop', '0', '1', 'z', 'MIN', 'COUNT', '9'], 'ab'],
    [['bzmpop', '0', '1', 'z', 'MAX', 'COUNT', '9'], 'dc'],
    [['xreadgroup', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>'], 'ab'],
  ])('%j', (words, found) => {
    const lettersIn = (answer: string | null) => answer?.match(/(\w)\1{39}/g)?.map(([one]) => one);
    expect(lettersIn(handOut(1, false, ...words))?.join('')).toBe(found);
    setLimits({ handedAnswerBytes: 1 });
    expect(lettersIn(handOut(2, false, ...words))).toHaveLength(1);
    expect(lettersIn(handOut(3, false, ...words))).toHaveLength(1);
    expect(handOut(4, false, ...words)).toBe(null);
  });

  it('and its own pending entries in parts', () => {
    const read = ['xreadgroup', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's'];
    machine.run(...read, '>');
    expect(handOut(1, false, ...read, '1')).toMatch(/2-0.*3-0/s);
    expect(handOut(2, false, ...read, '1')).not.toContain('4-0');
  });

  it('and an error for what is longer than any text', () => {
    setLimits({ handedAnswerBytesMax: 50 });
    const read = ['xreadgroup', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>'];
    expect(handOut(1, false, ...read)).toMatch(/^-DONE /);
    expect(machine.run('xpending', 's', 'g')).toMatch(/^\*4\r\n:2\r\n/);
  });
});

describe('a value of another type', () => {
  it('is an error for a new command, and does not end a wait', () => {
    machine.run('set', 'k', 'text');
    expect(handOut(1, false, 'blpop', 'k', '0')).toMatch(/^-WRONGTYPE /);
    expect(handOut(2, true, 'blpop', 'k', '0')).toBe(null);
    machine.run('rpush', 'l', 'a');
    expect(handOut(3, true, 'brpoplpush', 'l', 'k', '0')).toMatch(/^-WRONGTYPE /);
    expect(elements('l')).toEqual(['a']);
    expect(machine.machine.handedOut.count).toBe(0);
  });
});

describe('in transactions and scripts', () => {
  it.each([
    [['blpop', 'k', '0'], '*-1\r\n', '*2\r\n$1\r\nk\r\n$1\r\na\r\n'],
    [['brpoplpush', 'k', 'to', '0'], '$-1\r\n', '$1\r\nc\r\n'],
    [['blmpop', '0', '2', 'no', 'k', 'RIGHT'], '*-1\r\n', '*2\r\n$1\r\nk\r\n*1\r\n$1\r\nc\r\n'],
  ])('%j replies at once', (words, nothing, found) => {
    expect(machine.run(...words)).toBe(nothing);
    machine.run('rpush', 'k', 'a', 'b', 'c');
    expect(machine.run(...words)).toBe(found);
    const call = `return redis.call(${words.map((word) => `'${word}'`).join()})`;
    machine.run('del', 'k');
    expect(machine.run('eval', call, '0')).toBe('$-1\r\n');
  });

  it.each([
    ['x', 'ERR timeout is not a float or out of range'],
    ['-0.1', 'ERR timeout is negative'],
    ['1e300', 'ERR timeout is out of range'],
  ])('refuses the time-out %s', (timeout, error) => {
    expect(machine.run('blpop', 'k', timeout)).toBe(`-${error}\r\n`);
    expect(machine.run('blmpop', timeout, '1', 'k', 'LEFT')).toBe(`-${error}\r\n`);
    expect(machine.run('blmove', 'k', 'to', 'LEFT', 'LEFT', timeout)).toBe(`-${error}\r\n`);
  });

  it('scripts may not send them while there may be nodes that do not know them', () => {
    const old = new CommandMachine([['level', '4']]);
    expect(old.run('eval', "return redis.call('blpop', 'k', 0)", '0')).toContain('not allowed');
  });
});
