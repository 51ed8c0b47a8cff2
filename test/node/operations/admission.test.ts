import { beforeEach, describe, expect, it } from 'vitest';
import type { WriteGate } from '../../../src/group/hooks.js';
import { Admission } from '../../../src/node/operations/admission.js';
import type { Args } from '../../../src/resp/args.js';
import { ByteRange } from '../../../src/statemachine/bytes/byte-ranges.js';
import { TransactionBuilder } from '../../../src/statemachine/commands/transaction.js';
import { Keyspace } from '../../../src/statemachine/keyspace/keyspace.js';
import { execSpec } from '../../../src/statemachine/machine/logged-commands.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { argsOf, specOf } from '../../statemachine/words.js';

let keyspace: Keyspace;
let admission: Admission;
let hooks: { gates: WriteGate[] };

beforeEach(() => {
  keyspace = new Keyspace();
  hooks = { gates: [] };
  const machine = new StateMachine(keyspace);
  admission = new Admission({
    space: { write: () => null },
    state: { machine },
    hooks,
    level: { own: machine.level, writeRefusal: () => null },
  });
});

function exec(...commands: string[][]): Args {
  const transaction = new TransactionBuilder();
  for (const words of commands) transaction.queue(specOf(words[0]!), argsOf(...words));
  return transaction.build();
}

describe('a leader', () => {
  it('holds the writes that a gate holds, and all batches of followers meanwhile', () => {
    const write = (key: string) => admission.write(specOf('set'), argsOf('set', key, 'v'));
    expect([write('held'), admission.batch()]).toEqual([null, null]);
    hooks.gates.push({ holds: (_spec, args) => args.text(1) === 'held', mayHold: true });
    expect([write('held'), write('other')]).toEqual(['held-write', null]);
    expect(admission.batch()).toBe('held-write');
  });

  it('takes nothing that may grow while memory is full, nor a transaction with it', () => {
    keyspace.configure({ maxmemory: 1, maxkeys: 0, policy: 'noeviction' });
    const args = argsOf('set', 'k', 'v');
    keyspace.configure({ maxmemory: 0, maxkeys: 0, policy: 'noeviction' });
    expect(admission.write(execSpec, exec(['set', 'k', 'v']))).toBeNull();
    fill();
    keyspace.configure({ maxmemory: 1, maxkeys: 0, policy: 'noeviction' });
    expect(admission.write(specOf('set'), args)).toBe('out-of-memory');
    expect(admission.write(specOf('del'), argsOf('del', 'k'))).toBeNull();
    expect(admission.write(execSpec, exec(['get', 'k'], ['set', 'k', 'v']))).toBe('out-of-memory');
    expect(admission.write(execSpec, exec(['get', 'k'], ['del', 'k']))).toBeNull();
  });

  describe('takes no command that leaves behind what alone fills the memory', () => {
    const zeros = 'x'.repeat(800);

    beforeEach(() => {
      keyspace.configure({ maxmemory: 1000, maxkeys: 0, policy: 'allkeys-tlru' });
      const key = new ByteRange(Buffer.from('k'));
      keyspace.put(key, new ByteRange(Buffer.from(zeros)), 0);
      keyspace.put(key, new ByteRange(Buffer.from('other')), 0, 3);
    });

    it.each([
      [
        ['append', 'k', 'y'.repeat(143)],
        ['append', 'k', 'y'.repeat(144)],
      ],
      [
        ['setrange', 'n', '942', 'y'],
        ['setrange', 'n', '943', 'y'],
      ],
      [
        ['setrange', 'n', '5000', ''],
        ['setrange', 'n', '100000000', 'y'],
      ],
      [
        ['setbit', 'n', '7543', '1'],
        ['setbit', 'n', '7544', '1'],
      ],
      [
        ['bitfield', 'n', 'set', 'u8', '#942', '1'],
        ['bitfield', 'n', 'set', 'u8', '#943', '1'],
      ],
      [
        ['bitfield', 'n', 'get', 'u8', '#5000'],
        ['bitfield', 'k', 'incrby', 'u1', '7544', '1'],
      ],
      [
        ['bitop', 'not', 'n', 'k'],
        ['bitop', 'or', 'n'.repeat(150), 'k', 'other'],
      ],
      [
        ['restore', 'n', '0', lzfOf(943)],
        ['restore', 'n', '0', lzfOf(944)],
      ],
      [
        ['copy', 'k', 'n'],
        ['copy', 'k', 'n'.repeat(150)],
      ],
    ])('%j but not %j', (fits, tooLarge) => {
      expect(admission.write(specOf(fits[0]!), argsOf(...fits))).toBeNull();
      expect(admission.write(execSpec, exec(fits, fits))).toBeNull();
      expect(admission.write(specOf(tooLarge[0]!), argsOf(...tooLarge))).toBe('too-large');
      expect(admission.write(execSpec, exec(fits, tooLarge))).toBe('too-large');
    });

    it('and with what a key costs beside its bytes', () => {
      expect(admission.write(specOf('set'), argsOf('set', 'n', 'y'.repeat(900)))).toBeNull();
      const all = argsOf('set', 'n', 'y'.repeat(944));
      expect(admission.write(specOf('set'), all)).toBe('too-large');
    });

    it('by the database of the client', () => {
      const args = argsOf('append', 'k', 'y'.repeat(500));
      expect(admission.write(specOf('append'), args)).toBe('too-large');
      expect(admission.write(specOf('append'), args, 3)).toBeNull();
    });

    it('and leaves errors to the command', () => {
      const args = argsOf('setrange', 'k', '-1', 'y');
      expect(admission.write(specOf('setrange'), args)).toBeNull();
    });

    /** The start of a payload of Redis with this number of compressed bytes. */
    function lzfOf(length: number): string {
      const packed = 'p'.repeat(20);
      const head = [0, 0xc3, packed.length, 0x40 | (length >> 8), length & 0xff];
      return `${String.fromCharCode(...head)}${packed}${'c'.repeat(10)}`;
    }
  });

  function fill(): void {
    const key = Buffer.from('kv');
    keyspace.put(new ByteRange(key, 0, 1), new ByteRange(key, 1, 2), 0);
  }
});
