/** Rule 7: the evictions that a write causes never take its own keys. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { TransactionBuilder } from '../../../../src/statemachine/commands/transaction.js';
import { encodePulse, encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { handOutSpec } from '../../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import { currentLimits, setLimits } from '../../../harness/set-limits.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf, specOf } from '../../words.js';
import { random } from '../keyspace-helpers.js';

const maxmemory = 100_000;
const share = (percent: number) => 'x'.repeat((maxmemory * percent) / 100);
const names = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at);
const members = names('m'.repeat(100), 150);
const pairs = (keys: string[], value: string) => keys.flatMap((key) => [key, value]);
const count = (machine: CommandMachine, ...keys: string[]) =>
  Number(machine.run('exists', ...keys).slice(1));

/** Returns a full cache whose keys are used, and expire after all that the tests write. */
function full(policy: string, level = '7'): CommandMachine {
  const settings = { level, maxmemory: String(maxmemory), 'default-ttl': '100' };
  const machine = new CommandMachine([...Object.entries(settings), ['maxmemory-policy', policy]]);
  const used = names('used', 340);
  for (const key of [...used, ...used, ...used, ...names('once', 80), ...used]) {
    machine.run('set', key, share(0.2), 'ex', '9999');
  }
  return machine;
}

/** Lets a write evict only a few keys, unless it allocates at least `pacedBytesMin`. */
function slowly(pacedBytesMin = 1e9): void {
  const real = currentLimits();
  setLimits({ evictPerWriteMax: 4, pacedBytesMin });
  onTestFinished(() => setLimits(real));
}

/** Logs a pulse every millisecond while work is owed, as a leader does. */
function settle(machine: CommandMachine): void {
  const { keyspace } = machine.machine;
  for (let entries = 0; keyspace.workOwed && entries < 2000; entries++) {
    machine.replay(encodePulse(++machine.nowMs, 1));
  }
  expect(keyspace.workOwed).toBe(false);
  expect(keyspace.usedBytes).toBeLessThanOrEqual(keyspace.maxmemory);
}

function transaction(machine: CommandMachine, ...commands: string[][]): string {
  const builder = new TransactionBuilder();
  for (const words of commands) builder.queue(specOf(words[0]!), argsOf(...words));
  return machine.exec(builder.build());
}

const script = (keys: number) => `for i = 0, ${keys - 1} do redis.call('set', 'k'..i, ARGV[1]) end`;
/** The number of keys, from k0 on, and the command that writes them. */
const writes: readonly (readonly [number, ...string[]])[] = [
  [1, 'set', 'k0', share(30)],
  [1, 'set', 'k0', share(99)],
  [1, 'setrange', 'k0', '30000', 'x'],
  [1, 'hset', 'k0', ...pairs(members, 'v')],
  [1, 'sadd', 'k0', ...members],
  [1, 'zadd', 'k0', ...pairs(members, '1').reverse()],
  [1, 'rpush', 'k0', ...members],
  [1, 'xadd', 'k0', '*', 'field', share(30)],
  [1, 'json.set', 'k0', '$', JSON.stringify(members)],
  [1, 'bf.reserve', 'k0', '0.001', '15000'],
  [3, 'mset', ...pairs(names('k', 3), share(20))],
  [1500, 'mset', ...pairs(names('k', 1500), 'value')],
  [200, 'eval', script(200), '0', share(0.3)],
];

describe.each([
  ['allkeys-tlru', '7'],
  ['volatile-tlru', '7'],
  ['tlru-due', '7'],
  ['allkeys-tlru', '11'],
  ['volatile-lru', '11'],
  ['volatile-ttl', '12'],
])('under %s at level %s', (policy, level) => {
  it.each(
    byTier({ quick: 1 }, [
      ['in the same entry', 1000],
      ['in later entries', 1e9],
    ]),
  )('a write keeps its keys if it evicts %s', (_, pacedBytesMin) => {
    const cache = full(policy, level);
    slowly(pacedBytesMin);
    for (const [keys, ...words] of writes) {
      const machine = restored(cache);
      expect(machine.run(...words)).not.toMatch(/^-/);
      settle(machine);
      expect(count(machine, ...names('k', keys)), words[0]).toBe(keys);
    }
  });

  it('a transaction and a script keep the keys that they change later', () => {
    const body = "redis.call('set', 'large', ARGV[1]) return redis.call('incr', KEYS[1])";
    for (const isScript of [false, true]) {
      const machine = full(policy, level);
      machine.run('set', 'counter', '41');
      const reply = isScript
        ? machine.run('eval', body, '1', 'counter', share(99.8))
        : transaction(machine, ['set', 'large', share(99.8)], ['incr', 'counter']);
      settle(machine);
      expect([reply.slice(-5), count(machine, 'large', 'counter')]).toEqual([':42\r\n', 2]);
    }
  });

  it('the move of an element keeps its source, also for a client that waits', () => {
    const move = ['blmove', 'from', 'to', 'LEFT', 'LEFT', '0'];
    const handOut = argsOf('hand-out', 'n1/a', '1', '1', '', '0', ...move);
    for (const waits of [false, true]) {
      const machine = full(policy, level);
      machine.run('rpush', 'from', share(30), 'rest');
      if (waits) machine.runArgs(handOutSpec.opcode, handOut);
      else machine.run(...move);
      expect(count(machine, 'from', 'to')).toBe(2);
    }
  });

  it('other writes and snapshots may come while evictions are owed', () => {
    const machine = full(policy, level);
    // The versions of keys wrap at 2^32, and are negative as words.
    for (let skip = 0; skip < 3; skip++) machine.machine.keyspace.versions.skip();
    slowly();
    machine.run('set', 'large', share(50));
    const machines = [machine];
    for (const key of names('other', 6)) {
      expect(machine.machine.keyspace.usedBytes).toBeGreaterThan(maxmemory);
      machines.push(restored(machine));
      for (const each of machines) each.run('set', key, 'value');
      for (const each of machines) each.run('append', 'large', 'more');
    }
    for (const each of machines) settle(each);
    for (const each of machines) expect(each.state().equals(machine.state())).toBe(true);
    expect(count(machine, ...names('other', 6))).toBe(6);
    expect(machine.run('strlen', 'large')).toBe(':50024\r\n');
  });

  it('of two values that do not fit together, the older one is evicted', () => {
    const machine = full(policy, level);
    slowly();
    for (const key of ['older', 'newer']) machine.run('set', key, share(55));
    for (const key of names('small', 5)) machine.run('set', key, 'value');
    settle(machine);
    expect([count(machine, 'older'), count(machine, 'newer')]).toEqual([0, 1]);
  });

  it('the limit holds for a write whose keys alone exceed it', () => {
    const machine = full(policy, level);
    expect(machine.run('eval', script(3000), '0', share(0.3))).toBe('$-1\r\n');
    expect(machine.machine.keyspace.usedBytes).toBeLessThanOrEqual(maxmemory);
    expect(machine.machine.keyspace.usedBytes).toBeGreaterThan(0.99 * maxmemory);
  });

  it('memory stays near the limit if writes follow one that has changed all keys', () => {
    const settings = { level, 'default-ttl': '100', 'maxmemory-policy': policy };
    const machine = new CommandMachine(Object.entries(settings));
    const { keyspace } = machine.machine;
    machine.run('eval', script(5000), '0', 'value');
    machine.replay(encodeSettings(machine.nowMs, 1, [['maxmemory', String(keyspace.usedBytes)]]));
    machine.run('eval', script(5001), '0', 'other');
    for (const key of names('later', 50)) {
      machine.run('set', key, share(10));
      expect(keyspace.usedBytes).toBeLessThan(1.2 * keyspace.maxmemory);
      expect(count(machine, key)).toBe(1);
    }
  });

  it('maxkeys evicts only other keys', () => {
    const machine = full(policy, level);
    machine.replay(encodeSettings(machine.nowMs, 1, [['maxkeys', '100']]));
    machine.run('mset', ...pairs(names('k', 100), 'value'));
    settle(machine);
    expect([count(machine, ...names('k', 100)), machine.machine.keyspace.size]).toEqual([100, 100]);
  });

  it('random writes keep their keys, and memory stays bounded', () => {
    const next = random(7);
    const machine = full(policy, level);
    slowly(1000);
    for (let round = 0; round < byTier({ quick: 100, usual: 300, full: 10_000 }); round++) {
      const keys = names(`${next(20)}:`, 1 + next(next(4) === 0 ? 200 : 3));
      machine.run('mset', ...pairs(keys, share(next(next(3) === 0 ? 80 : 5) / keys.length)));
      expect(machine.machine.keyspace.usedBytes).toBeLessThan(2 * maxmemory);
      if (next(3) === 0) settle(machine);
      expect(count(machine, ...keys)).toBe(keys.length);
    }
  });
});

it('tlru-due returns to its strict order when the evictions are done', () => {
  const machine = full('tlru-due');
  transaction(machine, ...names('k', 3).map((key, at) => ['set', key, share(10), 'ex', `1${at}`]));
  machine.run('set', 'next', share(5), 'ex', '9999');
  expect(names('k', 3).map((key) => count(machine, key))).toEqual([0, 1, 1]);
});

it.each(['allkeys-tlru', 'volatile-tlru', 'tlru-due'])(
  'at level 6, %s evicts the value, as release 0.5.0 does',
  (policy) => {
    const machine = full(policy, '6');
    slowly();
    machine.run('set', 'large', share(30));
    settle(machine);
    expect(count(machine, 'large')).toBe(0);
  },
);
