/**
 * Tests deadlines more than 35,000 years away, which the timing wheel cannot hold. Some clients use
 * them to say "never".
 */
import { describe, expect, it } from 'vitest';
import { encodePulse } from '../../../src/statemachine/entries/batch-format.js';
import { CommandMachine } from '../command-machine.js';
import { random } from './keyspace-helpers.js';

const wheelEndMs = 2 ** 50 - 1;

function machineAt(level: number, ...settings: (readonly [string, string])[]): CommandMachine {
  return new CommandMachine([['level', String(level)], ...settings]);
}

function numberOf(machine: CommandMachine, ...words: string[]): number {
  return Number(machine.run(...words).slice(1));
}

describe('a far deadline', () => {
  it.each([wheelEndMs, wheelEndMs + 1, 2 ** 51 + 1, Number.MAX_SAFE_INTEGER])(
    'is returned as it was set: %i',
    (ms) => {
      const machine = machineAt(2);
      machine.run('SET', 'k', 'v', 'PXAT', String(ms));
      expect(numberOf(machine, 'PEXPIRETIME', 'k')).toBe(ms);
      expect(numberOf(machine, 'PTTL', 'k')).toBe(ms - machine.nowMs);
      machine.run('COPY', 'k', 'other');
      machine.run('RENAME', 'other', 'third');
      expect(numberOf(machine, 'PEXPIRETIME', 'third')).toBe(ms);
    },
  );

  it('is exact to a second up to the maximum that Redis accepts', () => {
    const machine = machineAt(2);
    machine.run('SET', 'k', 'v');
    expect(machine.run('PEXPIREAT', 'k', '9223372036854775807')).toBe(':1\r\n');
    const endMs = BigInt(machine.run('PEXPIRETIME', 'k').slice(1));
    expect(2n ** 63n - endMs).toBeGreaterThan(0n);
    expect(2n ** 63n - endMs).toBeLessThan(1024n);
    expect(machine.run('PEXPIREAT', 'k', '9100000000000000000', 'LT')).toBe(':1\r\n');
    expect(machine.run('PEXPIREAT', 'k', '9000000000000000000', 'GT')).toBe(':0\r\n');
  });

  it('is limited to the range of the wheel for members of the first level', () => {
    const machine = machineAt(1);
    machine.run('SET', 'k', 'v', 'PXAT', String(Number.MAX_SAFE_INTEGER));
    expect(numberOf(machine, 'PEXPIRETIME', 'k')).toBe(wheelEndMs);
  });
});

it.each(['allkeys-tlru', 'tlru-due'])(
  'keys with far and near deadlines expire in the right order with %s',
  (policy) => {
    const machine = machineAt(2, ['maxmemory-policy', policy], ['maxkeys', '60']);
    const next = random(7);
    const ends = new Map<string, number>();
    for (let step = 0; step < 3000; step++) {
      const key = `k${next(50)}`;
      const near = 1 + next(5000);
      const kind = next(5);
      machine.nowMs += next(20);
      if (kind === 0) machine.run('DEL', key);
      else if (kind === 1) machine.run('SET', key, 'v');
      else machine.run('SET', key, 'v', 'PX', String(kind < 4 ? near : 2 ** 50 + near));
      ends.set(
        key,
        [0, Number.POSITIVE_INFINITY][kind] ?? machine.nowMs + (kind < 4 ? near : 2 ** 50),
      );
    }
    machine.nowMs += 6000;
    while (machine.machine.keyspace.workOwed || machine.machine.keyspace.expiry.isOwed) {
      machine.replay(encodePulse(machine.nowMs, 1));
    }
    const left = [...ends.values()].filter((end) => end > machine.nowMs);
    expect(left.length).toBeGreaterThan(10);
    expect(machine.run('DBSIZE')).toBe(`:${left.length}\r\n`);
    const far = left.filter(Number.isFinite).length;
    expect(machine.machine.keyspace.stats.keysWithTtl).toBe(far);
    machine.run('FLUSHALL');
    expect(machine.machine.keyspace.stats.keysWithTtl).toBe(0);
  },
);
