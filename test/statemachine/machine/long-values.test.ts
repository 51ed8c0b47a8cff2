/** The memory for long values is prepared before they are written, and readers keep their value. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { BatchWriter } from '../../../src/statemachine/entries/batch-format.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { CommandMachine } from '../command-machine.js';
import { argsOf, specOf } from '../words.js';

const MiB = 1024 * 1024;

/**
 * Prepares and applies an entry of another machine. Returns the number of steps of the preparation.
 */
function prepared(machine: CommandMachine, payload: Uint8Array): number {
  let turns = 1;
  while (!machine.machine.prepare(payload)) turns++;
  machine.replay(payload);
  return turns;
}

/** Makes each step of the preparation cover 1 MiB, until the test ends. */
function prefaultByMiB(): void {
  const real = currentLimits();
  onTestFinished(() => setLimits(real));
  setLimits({ readyPieceBytes: MiB });
}

/** Writes up to 3 MiB to a few keys with all kinds of commands. */
function change(machine: CommandMachine, random: (bound: number) => number): void {
  const key = `k${random(3)}`;
  const value = String.fromCharCode(97 + random(26)).repeat(random(3 * MiB));
  const writes: string[][] = [
    ['SET', key, value],
    ['SET', key, 'x'.repeat(2 * MiB)],
    ['SET', key, 'x'.repeat(2 * MiB)],
    ['MSET', 'k1', value, 'k2', 'short'],
    ['MSET', ...Array.from({ length: 30 }, (_, at) => [`m${at}`, value.slice(0, 100_000)]).flat()],
    ['APPEND', key, value.slice(0, 1000)],
    ['APPEND', key, value],
    ['SETRANGE', key, String(random(3 * MiB)), 'middle'],
    ['SETBIT', key, String(random(20 * MiB)), '1'],
    ['COPY', key, 'k0', 'REPLACE'],
    ['RENAME', key, 'k1'],
    ['DEL', key],
  ];
  machine.run(...writes[random(writes.length)]!);
}

describe('long values', { tags: 'release' }, () => {
  it('are the same with and without preparation, also in views and streamed replies', {
    tags: 'release',
  }, () => {
    const prng = new Prng();
    prng.seed(4);
    const random = (bound: number) => prng.next() % bound;
    const plain = new CommandMachine();
    const other = new CommandMachine();
    const { keyspace } = other.machine;
    for (let round = 0; round < 12; round++) {
      const before = other.state();
      const view = other.machine.openSnapshot();
      const slot = keyspace.find(Buffer.from('k1'), 0, 2);
      const held = slot < 0 ? null : keyspace.streamedReads.holdValue(slot);
      const expected =
        held === null ? '' : Buffer.from(held.view(0, held.length)).toString('latin1');
      for (let at = 0; at < 5; at++) {
        change(plain, random);
        prepared(other, plain.entries.at(-1)!);
      }
      const seen: Uint8Array[] = [];
      for (let chunk = view.next(); chunk !== null; chunk = view.next()) {
        seen.push(new Uint8Array(chunk));
      }
      view.close();
      expect(Buffer.compare(Buffer.concat(seen), before)).toBe(0);
      if (held !== null) {
        expect(Buffer.from(held.view(0, held.length)).toString('latin1') === expected).toBe(true);
        held.release();
      }
      expect(Buffer.compare(other.state(), plain.state())).toBe(0);
    }
  });

  it('are prefaulted in as many iterations as they need, short ones in none', {
    tags: 'release',
  }, () => {
    prefaultByMiB();
    const plain = new CommandMachine();
    const other = new CommandMachine();
    const turnsOf = (...words: string[]) => {
      plain.run(...words);
      return prepared(other, plain.entries.at(-1)!);
    };
    expect(turnsOf('SET', 'short', 'value')).toBe(1);
    expect(turnsOf('SET', 'a', 'x'.repeat(8 * MiB))).toBe(9);
    // The value is overwritten in place.
    expect(turnsOf('SET', 'a', 'y'.repeat(8 * MiB))).toBe(1);
    expect(turnsOf('SET', 'short', 'value')).toBe(1);
    // The command is short, but the whole value moves.
    expect(turnsOf('APPEND', 'a', 'a longer tail')).toBeGreaterThan(8);
    expect(turnsOf('BITOP', 'NOT', 'b', 'a')).toBeGreaterThan(8);
    expect(turnsOf('RENAME', 'b', 'e')).toBeGreaterThan(8);
    expect(turnsOf('COPY', 'e', 'f')).toBeGreaterThan(8);
    const many = Array.from({ length: 60 }, (_, at) => [`m${at}`, 'x'.repeat(100_000)]).flat();
    expect(turnsOf('MSET', ...many)).toBe(6);
    expect(turnsOf('MSET', 'c', 'x'.repeat(2 * MiB), 'd', 'x'.repeat(2 * MiB))).toBe(6);
  });
});

describe('prefaulted memory', () => {
  /** Applies the commands as one entry. Returns how much memory was prepared before, in MiB. */
  function readyFor(machine: CommandMachine, commands: readonly (readonly string[])[]): number {
    const writer = new BatchWriter();
    writer.begin();
    for (const [name, ...words] of commands) {
      writer.append(specOf(name!).opcode, argsOf(name!, ...words));
    }
    const payload = writer.finish(machine.nowMs, 1);
    let turns = 0;
    while (!machine.machine.prepare(payload)) turns++;
    machine.replay(payload);
    return turns;
  }

  it.each([
    ['a value that grows', ['APPEND', 'a', 'x'.repeat(100)]],
    ['a new one', ['SETBIT', 'b', String(8 * 8 * MiB), '1']],
  ])('is not more for many changes of %s than for one', (_, command) => {
    prefaultByMiB();
    const machine = new CommandMachine();
    machine.run('SET', 'a', 'x'.repeat(8 * MiB));
    const turns = readyFor(
      machine,
      Array.from({ length: 100 }, () => command),
    );
    expect(turns).toBeGreaterThan(7);
    expect(turns).toBeLessThan(15);
  });

  it('does not grow with many changes of a value that is being read', () => {
    const machine = new CommandMachine();
    machine.run('SET', 'a', 'x'.repeat(8 * MiB));
    const view = machine.machine.openSnapshot();
    const commands = Array.from({ length: 100 }, (__, at) => ['SETBIT', 'a', String(at), '1']);
    expect(readyFor(machine, commands)).toBeLessThan(10);
    view.close();
  });

  it('is never more than the keyspace may contain', () => {
    const machine = new CommandMachine([
      ['maxmemory', String(20 * MiB)],
      ['maxmemory-policy', 'allkeys-tlru'],
    ]);
    machine.run('SET', 'a', 'x'.repeat(8 * MiB));
    const offset = String(8 * 8 * MiB);
    const commands = Array.from({ length: 50 }, (__, at) => ['SETBIT', `new:${at}`, offset, '1']);
    expect(readyFor(machine, commands)).toBeLessThan(22);
  });
});
