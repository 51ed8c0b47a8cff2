/**
 * Names and patterns that are the same word as an option. Below level 6 they have the effects that
 * they have in release 0.4.0, so that its logs and its nodes reach the same state.
 */
import { afterEach, expect, it } from 'vitest';
import { handOutSpec } from '../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf } from '../words.js';

const real = currentLimits();
afterEach(() => setLimits(real));

const machineAt = (level: number) => new CommandMachine([['level', String(level)]]);

it.each([
  [5, ['STREAMS']],
  [6, ['jobs']],
])('at level %i a consumer called streams protects %j from eviction', (level, kept) => {
  const machine = machineAt(level);
  machine.runSub('xgroup|create', 'jobs', 'g', '0', 'MKSTREAM');
  const read = 'xreadgroup GROUP g streams STREAMS jobs >'.split(' ');
  machine.runArgs(handOutSpec.opcode, argsOf('hand-out', 'n1/a', '1', '0', '', '0', ...read));
  const { names } = machine.machine.keyspace;
  const isWaitedFor = (word: string) => names.isWaitedFor(Buffer.from(word), 0, word.length);
  expect(read.filter(isWaitedFor)).toEqual(kept);
});

it.each([
  'SCAN 0 MATCH count COUNT 5000',
  'SCAN 0 COUNT 1 COUNT 5000',
  'HSCAN count 0 NOVALUES MATCH count COUNT 5000',
  'SSCAN k 0 MATCH count COUNT 5000',
])('%s in a script counts as 5000 steps from level 6 on', (line) => {
  setLimits({ scriptCallStepsMax: 4000 });
  const run = (level: number, words: string) =>
    machineAt(level).run('EVAL', 'return redis.call(unpack(ARGV))', '0', ...words.split(' '));
  expect(run(5, line)).toMatch(/^\*2/);
  expect(run(6, line)).toContain('too many steps');
  expect(run(6, line.replace('5000', '3000'))).toMatch(/^\*2/);
});

it.each([
  [5, /^\*1/],
  [6, /^-NOTHOME .* 'eu'/],
])('at level %i XREADGROUP of a stream with another home replies %s', (level, reply) => {
  for (const consumer of ['w', 'streams']) {
    const machine = machineAt(level);
    for (const key of ['jobs', 'own']) {
      machine.run('XADD', key, '1-1', 'f', 'v');
      machine.runSub('xgroup|create', key, 'g', '0');
    }
    const { links } = machine.machine;
    links.set('link-name', 'us');
    links.set('link-home:jobs', JSON.stringify({ home: 'eu', epoch: 1, via: [] }));
    const read = (key: string) =>
      machine.run('XREADGROUP', 'GROUP', 'g', consumer, 'STREAMS', key, '>');
    expect(read('jobs')).toMatch(reply);
    expect(read('own')).toMatch(/^\*1/);
    expect(machine.run('XREAD', 'STREAMS', 'jobs', '0')).toMatch(/^\*1/);
  }
});
