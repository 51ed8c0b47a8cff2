/**
 * A client may replace or delete large values as fast as it can, and memory does not grow.
 * ../cluster/deleted-memory.slow.test.ts does the same with real nodes.
 */
import { describe, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../../statemachine/command-machine.js';
import { largeChanges, smallChanges } from '../../statemachine/large-changes.js';
import { allocatedBytes } from '../../statemachine/used-blocks.js';
import { argsOf, specOf } from '../../statemachine/words.js';
import { writeSamples } from '../../statemachine/write-samples.js';

const KiB = 1024;
const roundsInAll = 10;
const level = ['level', String(newestLevel())] as const;

describe('deleted values are freed at least as fast as others are created', () => {
  const { sources, rounds } = largeChanges(3000);
  const machine = new CommandMachine([level]);
  const { keyspace } = machine.machine;
  const writer = new BatchWriter();
  for (const command of sources) machine.run(...command);

  it('the list has every write', () => {
    const listed = [...Object.keys(rounds), ...smallChanges];
    expect(listed.sort()).toEqual(Object.keys(writeSamples).sort());
  });

  it.each(Object.entries(rounds))('%s', (_, commands) => {
    machine.run('DEL', 'x', 'y');
    const after = Array.from({ length: roundsInAll }, (_, round) => {
      // One entry has all commands of a round, as when a client sends them together.
      machine.nowMs += 5;
      writer.begin();
      for (const command of commands) {
        writer.append(specOf(command[0]!).opcode, argsOf(...command), 0);
      }
      expect(machine.replay(writer.finish(machine.nowMs, round))).not.toMatch(/^-/m);
      return allocatedBytes(keyspace);
    });
    const most = Math.max(...after.slice(0, 2));
    expect(Math.max(...after)).toBeLessThan(most + 400 * KiB);
  });
});

it('expired fields are removed at least as fast as others are created', () => {
  const machine = new CommandMachine([level]);
  const fields = Array.from({ length: 3000 }, (_, at) => [`field:${at}`, 'value']).flat();
  for (let round = 0; round < 10; round++) {
    machine.nowMs += 5;
    machine.run('HSETEX', `hash:${round}`, 'PX', '1', 'FIELDS', '3000', ...fields);
  }
  machine.nowMs += 5;
  machine.run('SET', 'key', 'value');
  expect(machine.machine.keyspace.size).toBeLessThan(4);
});

it('large values do not exceed maxmemory, however many small keys they replace', () => {
  const settings = { maxmemory: '3000000', 'maxmemory-policy': 'tlru-due' };
  const machine = new CommandMachine([level, ...Object.entries(settings)]);
  const { keyspace } = machine.machine;
  for (let at = 0; at < 40_000; at += 500) {
    const keys = Array.from({ length: 500 }, (_, more) => [`small:${at + more}`, '']).flat();
    machine.run('MSETEX', '500', ...keys, 'EX', '100');
  }
  expect(keyspace.usedBytes).toBeGreaterThan(2_500_000);
  for (let at = 0; at < 6; at++) {
    machine.run('SETEX', `large:${at}`, '1000', 'x'.repeat(600_000));
    expect(keyspace.usedBytes).toBeLessThanOrEqual(keyspace.maxmemory);
  }
});

it('deleted values count as used until they are freed, and evict no other key', () => {
  const { sources } = largeChanges(3000);
  const machine = new CommandMachine([level]);
  const { keyspace } = machine.machine;
  for (const command of sources) machine.run(...command);
  const before = keyspace.usedBytes;
  machine.run('DEL', 'list', 'set', 'others', 'sorted', 'places');
  const deleted = before - keyspace.usedBytes;
  expect(Math.abs(keyspace.stats.unfreedBytes - deleted)).toBeLessThan(6 * KiB);
  machine.run('SET', 'key', 'value');
  expect(keyspace.stats.unfreedBytes).toBeLessThan(deleted);
  expect(keyspace.stats.unfreedBytes).toBeGreaterThan(0);
  while (keyspace.workOwed) machine.run('DBSIZE');
  expect(keyspace.stats.unfreedBytes).toBe(0);
});
