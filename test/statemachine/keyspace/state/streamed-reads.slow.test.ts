import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../src/statemachine/bytes/prng.js';
import type {
  HeldValue,
  KeyWalk,
} from '../../../../src/statemachine/keyspace/state/streamed-reads.js';
import { hasStreamedReads } from '../../../harness/streamed-reads.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');

/** Returns the keys in the reply of KEYS, without their lengths. */
function keysOf(machine: CommandMachine, database: number): string[] {
  const lines = machine.runIn(database, 'KEYS', '*').split('\r\n');
  return lines.filter((line) => line.startsWith('k')).sort();
}

/** Random changes that modify, move or remove keys, some with limits that cause evictions. */
class Changes {
  private readonly prng = new Prng();

  constructor(
    readonly machine: CommandMachine,
    seed: number,
  ) {
    this.prng.seed(seed);
  }

  below(bound: number): number {
    return this.prng.next() % bound;
  }

  change(): void {
    const { machine } = this;
    machine.nowMs += this.below(40);
    const key = `k${this.below(60)}`;
    const other = `k${this.below(60)}`;
    const value = 'v'.repeat(this.below(200) * (this.below(10) === 0 ? 500 : 1));
    const soon = String(machine.nowMs + this.below(400));
    const changes: string[][] = [
      ['SET', key, value],
      ['SET', key, value, 'PXAT', soon],
      ['SET', key, value, 'PXAT', '1'],
      ['APPEND', key, 'tail'],
      ['SETRANGE', key, '3', 'middle'],
      ['GETDEL', key],
      ['DEL', key, other],
      ['PEXPIREAT', key, soon],
      ['PEXPIREAT', key, '1'],
      ['PERSIST', key],
      ['RENAME', key, other],
      ['COPY', key, other, 'REPLACE'],
      ['MOVE', key, '1'],
      ['MOVE', key, '0'],
      ['SETBIT', key, '9', '1'],
    ];
    const seldom = [['SWAPDB', '0', '1'], ['FLUSHDB'], ['FLUSHALL']];
    const chosen = this.below(150) === 0 ? seldom : changes;
    machine.runIn(this.below(2), ...chosen[this.below(chosen.length)]!);
  }
}

interface Open<T> {
  readonly read: T;
  readonly expected: string;
  readonly seen: string[];
}

describe.each([
  ['without limits', []],
  [
    'while keys are evicted',
    [
      ['maxmemory-policy', 'allkeys-tlru'],
      ['maxkeys', '40'],
    ],
  ],
] as const)('what is read later, %s', (_, settings) => {
  const seeds = Array.from({ length: byTier({ usual: 2, full: 20 }) }, (_, at) => at + 1);
  it.each(byTier({ quick: 1 }, seeds))(
    'seed %i: contains the state at the position of the command',
    (seed) => {
      const machine = new CommandMachine(settings);
      const changes = new Changes(machine, seed);
      const { keyspace } = machine.machine;
      const walks: Open<KeyWalk>[] = [];
      const values: Open<HeldValue>[] = [];
      let compared = 0;
      const endWalk = ({ read, expected, seen }: Open<KeyWalk>) => {
        while (!read.step(7));
        read.close();
        expect(seen.sort().join()).toBe(expected);
        compared++;
      };
      const endValue = ({ read, expected }: Open<HeldValue>) => {
        expect(text(read.view(0, read.length)) === expected).toBe(true);
        read.release();
        compared++;
      };
      for (let round = 0; round < 3000; round++) {
        changes.change();
        if (changes.below(10) === 0) {
          const database = changes.below(2);
          const expected = keysOf(machine, database).join();
          const seen: string[] = [];
          const read = keyspace.walkKeys(database, (bytes, start, end) => {
            seen.push(text(bytes.subarray(start, end)));
          });
          walks.push({ read, seen, expected });
        }
        const key = Buffer.from(`k${changes.below(60)}`);
        const slot = keyspace.find(key, 0, key.length);
        if (slot >= 0 && changes.below(3) === 0) {
          const read = keyspace.streamedReads.holdValue(slot);
          values.push({ read, seen: [], expected: text(read.view(0, read.length)) });
        }
        for (const { read } of walks) if (changes.below(2) === 0) read.step(changes.below(5));
        if (walks.length > 8) endWalk(walks.splice(changes.below(8), 1)[0]!);
        if (values.length > 30) endValue(values.splice(changes.below(30), 1)[0]!);
      }
      for (const each of walks) endWalk(each);
      for (const each of values) endValue(each);
      expect(compared).toBeGreaterThan(400);
      expect(hasStreamedReads(keyspace)).toBe(false);
    },
  );
});

it('a value that is being read keeps no other memory of a flushed keyspace', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const machine = new CommandMachine();
  const { keyspace } = machine.machine;
  for (const key of ['long', 'short', 'other']) {
    machine.run('SET', key, key.repeat(key === 'short' ? 10 : 100_000));
  }
  const slotOf = (key: string) => keyspace.find(Buffer.from(key), 0, key.length);
  const held = ['long', 'short'].map((key) => keyspace.streamedReads.holdValue(slotOf(key)));
  const other = new WeakRef(keyspace.valueBuffer(slotOf('other')));
  machine.run('FLUSHALL');
  await new Promise((resolve) => setImmediate(resolve));
  collect();
  expect(other.deref() === undefined).toBe(true);
  const values = held.map((each) => text(each.view(0, each.length)));
  expect(values).toEqual(['long'.repeat(100_000), 'short'.repeat(10)]);
  for (const each of held) each.release();
  expect(hasStreamedReads(keyspace)).toBe(false);
});
