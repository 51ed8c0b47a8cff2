/** HyperLogLogs that clients have damaged. The differential test compares all others with Redis. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';

const settings = [['level', String(newestLevel())]] as const;
const charsOf = (length: number, below: (most: number) => number) =>
  Array.from({ length }, () => String.fromCharCode(below(256))).join('');

it('any string after a valid header gets a reply', () => {
  const below = random(11);
  const machine = new CommandMachine(settings);
  const replies = new Set<string>();
  for (let round = 0; round < byTier({ quick: 300, usual: 3000 }); round++) {
    const isDense = below(20) === 0;
    const registers = charsOf(isDense ? 12_288 : below(30), below);
    const zeros = !isDense && below(2) === 0 ? '\x7f\xf0' : '';
    machine.run(
      'SET',
      'p',
      `HYLL${isDense ? '\0' : '\x01'}${'\0'.repeat(10)}\x80${zeros}${registers}`,
    );
    for (const words of [
      ['PFCOUNT', 'p'],
      ['PFADD', 'p', `a${round}`, `b${round}`],
      ['PFMERGE', 'q', 'p'],
      ['PFMERGE', 'p', 'q'],
    ]) {
      const reply = machine.run(...words);
      expect(reply).toMatch(/^(:\d+|\+OK|-INVALIDOBJ Corrupted HLL object detected)\r\n$/);
      replies.add(reply[0]!);
    }
  }
  expect([...replies].sort()).toEqual(['+', '-', ':']);
});

it('an element is counted once, up to an error of some percent', () => {
  const machine = new CommandMachine(settings);
  for (let from = 0; from < 20_000; from += 1000) {
    const elements = Array.from({ length: 1000 }, (_, at) => `element:${from + at}`);
    machine.run('PFADD', 'p', ...elements);
    expect(machine.run('PFADD', 'p', ...elements)).toBe(':0\r\n');
    const count = Number(machine.run('PFCOUNT', 'p').slice(1));
    expect(Math.abs(count / (from + 1000) - 1)).toBeLessThan(0.05);
  }
});

it('PFDEBUG shows how a value is stored, and can make it dense', () => {
  const machine = new CommandMachine(settings);
  machine.run('PFADD', 'p', 'a', 'b', 'c');
  const count = machine.run('PFCOUNT', 'p');
  expect(machine.run('PFDEBUG', 'ENCODING', 'p')).toBe('+sparse\r\n');
  expect(machine.run('PFDEBUG', 'DECODE', 'p')).toMatch(/^\$\d+\r\n([zZ]:\d+|v:\d+,\d+)( |\r\n)/);
  expect(machine.run('PFDEBUG', 'TODENSE', 'p')).toBe(':1\r\n');
  expect(machine.run('PFDEBUG', 'TODENSE', 'p')).toBe(':0\r\n');
  expect(machine.run('PFDEBUG', 'DECODE', 'p')).toBe('-ERR HLL encoding is not sparse\r\n');
  expect(machine.run('PFCOUNT', 'p')).toBe(count);
  expect(machine.run('PFDEBUG', 'ENCODING', 'none')).toBe(
    '-ERR The specified key does not exist\r\n',
  );
});
