import { describe, expect, it } from 'vitest';
import { firstLevel, Level, newestLevel } from '../../src/levels.js';
import { TransactionBuilder } from '../../src/statemachine/commands/transaction.js';
import { encodeLevel } from '../../src/statemachine/entries/batch-format.js';
import { largerThanMemory } from '../../src/statemachine/specs/apply-write.js';
import { StateMachineRestorer } from '../../src/statemachine/state-machine.js';
import { CommandMachine } from './command-machine.js';
import { argsOf, specOf } from './words.js';

const newest = newestLevel();

function restored(state: Uint8Array[]) {
  const restorer = new StateMachineRestorer();
  for (const chunk of state) restorer.chunk(chunk);
  return restorer.finish();
}

function chunksOf({ machine }: CommandMachine): Uint8Array[] {
  const view = machine.openSnapshot();
  const chunks: Uint8Array[] = [];
  for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
    chunks.push(new Uint8Array(chunk));
  }
  view.close();
  return chunks;
}

describe('the level of the cluster', () => {
  it('has a number without gaps from the first level on', () => {
    const levels = [firstLevel, ...new Set(Object.values(Level))];
    expect(levels).toEqual(Array.from({ length: newestLevel() }, (_, at) => at + 1));
  });

  it('is the first one until an entry raises it, and never decreases', () => {
    const machine = new CommandMachine();
    expect(machine.machine.level).toBe(1);
    machine.replay(encodeLevel(machine.nowMs, 1, newest));
    expect(machine.machine.level).toBe(newest);
    machine.replay(encodeLevel(machine.nowMs, 1, 1));
    expect(machine.machine.level).toBe(newest);
  });

  it('is kept by FLUSHALL, a change of policy and a snapshot', () => {
    const machine = new CommandMachine([['maxmemory-policy', 'noeviction']]);
    machine.replay(encodeLevel(machine.nowMs, 1, newest));
    machine.run('set', 'k', 'v');
    machine.run('flushall');
    expect(machine.machine.keyspace.level).toBe(newest);
    expect(restored(chunksOf(machine)).level).toBe(newest);
  });

  it('stops a node that does not support it, in the log and in a snapshot', () => {
    const text = `the cluster works at level ${newest + 1}, and this version knows ${newest}`;
    const machine = new CommandMachine();
    expect(() => machine.replay(encodeLevel(machine.nowMs, 1, newest + 1))).toThrow(text);
    const later = new CommandMachine([['level', String(newest)]]);
    const [header] = chunksOf(later);
    const changed = Buffer.from(header!)
      .toString('latin1')
      .replace(/\d+\n$/, `${newest + 1}\n`);
    expect(() => new StateMachineRestorer().chunk(Buffer.from(changed, 'latin1'))).toThrow(text);
  });

  it('decides whether a result above maxmemory is refused when it is applied', () => {
    const limits = [
      ['maxmemory', '1000'],
      ['maxmemory-policy', 'allkeys-tlru'],
    ] as const;
    const machine = new CommandMachine(limits);
    const piece = 'x'.repeat(600);
    machine.run('set', 'other', 'v');
    machine.run('append', 'k', piece);
    expect(machine.run('append', 'k', piece)).toBe(':1200\r\n');
    expect(machine.run('exists', 'other')).toBe(':0\r\n');

    const later = new CommandMachine([...limits, ['level', '2']]);
    later.run('set', 'other', 'v');
    later.run('append', 'k', piece);
    expect(later.run('append', 'k', piece)).toBe(`-${largerThanMemory}\r\n`);
    const transaction = new TransactionBuilder();
    transaction.queue(specOf('append'), argsOf('append', 'k', piece));
    expect(later.exec(transaction.build())).toBe(`*1\r\n-${largerThanMemory}\r\n`);
    expect(later.run('rename', 'k', 'n'.repeat(400))).toBe(`-${largerThanMemory}\r\n`);
    expect([later.run('strlen', 'k'), later.run('get', 'other')]).toEqual([
      ':600\r\n',
      '$1\r\nv\r\n',
    ]);
  });

  it('marks snapshots, so that a build without levels refuses them', () => {
    const machine = new CommandMachine();
    expect(chunksOf(machine)[0]![0]).toBe(1);
    machine.replay(encodeLevel(machine.nowMs, 1, 2));
    expect(chunksOf(machine)[0]![0]).toBe(2);
  });
});
