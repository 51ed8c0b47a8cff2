/** Keys that are never evicted: queues, streams with groups, and those under `keep-prefixes`. */
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { nullSink } from '../../../../src/resp/reply-sink.js';
import { encodeLevel, encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { ABSENT } from '../../../../src/statemachine/keyspace/keyspace-view.js';
import type { PolicyName } from '../../../../src/statemachine/keyspace/state/policy-numbers.js';
import { handOutSpec } from '../../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import { keepSpec } from '../../../../src/statemachine/parts/waited-names/waited-names-part.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf } from '../../words.js';
import { random } from '../keyspace-helpers.js';

const policies: readonly PolicyName[] = ['allkeys-tlru', 'volatile-tlru', 'tlru-due'];
const oom = /^-OOM command not allowed when used memory > 'maxmemory': .* are never evicted\.\r\n$/;

function machineWith(settings: Record<string, string>): CommandMachine {
  return new CommandMachine(
    Object.entries({ level: '5', 'maxmemory-policy': 'allkeys-tlru', ...settings }),
  );
}

function set(machine: CommandMachine, name: string, value: string): void {
  machine.replay(encodeSettings(machine.nowMs, 1, [[name, value]]));
}

function waitFor(machine: CommandMachine, ...keys: string[]): void {
  machine.applyTo(nullSink, keepSpec.opcode, argsOf('keep', ...keys));
}

const has = (machine: CommandMachine, key: string) => machine.run('exists', key) === ':1\r\n';

/** Writes keys that may be evicted until others had to leave. */
function fill(machine: CommandMachine, prefix = 'cache:'): void {
  const { keyspace } = machine.machine;
  const evicted = keyspace.stats.evicted + 50;
  for (let at = 0; keyspace.stats.evicted < evicted; at++)
    machine.run('set', prefix + at, 'x', 'ex', '9999');
}

/** Evicts everything that may be evicted. */
function squeeze(machine: CommandMachine): void {
  set(machine, 'maxkeys', '1');
  machine.run('set', 'last', 'x', 'ex', '9999');
}

describe.each(policies)('%s never evicts', (policy) => {
  const settings = { maxkeys: '100', 'maxmemory-policy': policy };

  it('keys that clients have waited for, also if they are created later, in any database', () => {
    const machine = machineWith(settings);
    machine.run('rpush', 'jobs', 'a');
    machine.run('expire', 'jobs', '10');
    waitFor(machine, 'jobs', 'later');
    machine.runIn(3, 'rpush', 'later', 'a');
    machine.runIn(3, 'expire', 'later', '10');
    fill(machine);
    expect(has(machine, 'jobs')).toBe(true);
    expect(machine.runIn(3, 'exists', 'later')).toBe(':1\r\n');
    machine.nowMs += 11_000;
    expect(has(machine, 'jobs')).toBe(false);
    expect(machine.machine.keyspace.protectedKeys).toBe(0);
  });

  it('a queue that gets another name', () => {
    const machine = machineWith(settings);
    machine.run('rpush', 'jobs', 'a');
    machine.run('expire', 'jobs', '5000');
    waitFor(machine, 'jobs');
    machine.run('rename', 'jobs', 'taken');
    machine.run('copy', 'taken', 'copy');
    squeeze(machine);
    expect(['taken', 'copy'].map((key) => has(machine, key))).toEqual([true, false]);
    machine.run('renamenx', 'taken', 'jobs');
    expect([machine.machine.keyspace.protectedKeys, has(machine, 'jobs')]).toEqual([1, true]);
  });

  it('anything for a value that fits beside nothing but the kept keys', () => {
    const machine = machineWith({ ...settings, maxkeys: '0', maxmemory: '100000' });
    set(machine, 'keep-prefixes', 'bull:');
    machine.run('set', 'bull:1', 'x'.repeat(60_000), 'ex', '5000');
    for (let at = 0; at < 50; at++) machine.run('set', `cache:${at}`, 'x', 'ex', '9999');
    const { keyspace } = machine.machine;
    const large = 'x'.repeat(50_000);
    const { size } = keyspace;
    expect(machine.run('set', 'large', large, 'ex', '5000')).toMatch(oom);
    const script = "return redis.call('set', 'large', ARGV[1], 'ex', '5000')";
    expect(machine.run('eval', script, '0', large)).toMatch(/OOM .*never evicted/);
    expect(machine.run('setrange', 'large', '50000', 'x')).toMatch(oom);
    expect(machine.run('copy', 'bull:1', 'large')).toMatch(oom);
    expect(machine.run('del', 'large', large)).toBe(':0\r\n');
    expect([keyspace.stats.evicted, keyspace.size]).toEqual([0, size]);
    expect(machine.run('set', 'bull:1', large, 'ex', '5000')).toBe('+OK\r\n');
    expect(machine.run('set', 'large', 'x'.repeat(40_000), 'ex', '5000')).toBe('+OK\r\n');
  });

  it('the lists between which a waiting client moves an element', () => {
    const machine = machineWith(settings);
    machine.run('rpush', 'jobs', 'a', 'b', 'c');
    const handOut = (wait: string, attempt: string[], to: string) => {
      const words = [...attempt, 'blmove', 'jobs', to, 'LEFT', 'LEFT', '0'];
      const args = argsOf('hand-out', 'n1/a', wait, '1', ...words);
      machine.applyTo(nullSink, handOutSpec.opcode, args);
    };
    handOut('1', ['', '0'], 'mine');
    handOut('2', [machine.openSession(), '1'], 'once');
    fill(machine);
    expect(['jobs', 'mine', 'once'].map((key) => has(machine, key))).toEqual([true, true, true]);
  });

  it('streams while they have groups', () => {
    const machine = machineWith(settings);
    machine.run('xadd', 'events', '1-1', 'a', 'b');
    machine.run('expire', 'events', '5000');
    machine.runSub('xgroup|create', 'events', 'workers', '0');
    machine.run('copy', 'events', 'copy');
    fill(machine);
    expect([has(machine, 'events'), has(machine, 'copy')]).toEqual([true, true]);
    machine.runSub('xgroup|destroy', 'events', 'workers');
    machine.run('set', 'copy', 'x', 'ex', '5000');
    squeeze(machine);
    expect([has(machine, 'events'), has(machine, 'copy')]).toEqual([false, false]);
  });

  it('keys under keep-prefixes, from the change of the setting on', () => {
    const machine = machineWith(settings);
    for (let at = 0; at < 50; at++) machine.run('set', `a b:${at}`, 'x', 'ex', '5000');
    set(machine, 'keep-prefixes', 'bull: a%20b:');
    machine.run('set', 'bull:1', 'x', 'ex', '5000');
    fill(machine);
    expect(machine.machine.keyspace.protectedKeys).toBe(51);
    set(machine, 'keep-prefixes', 'bull:');
    squeeze(machine);
    expect(machine.machine.keyspace.protectedKeys).toBe(1);
    expect([has(machine, 'bull:1'), has(machine, 'a b:1')]).toEqual([true, false]);
  });

  it('anything else while only one other key is left, and refuses writes without it', () => {
    const kept = 3 * agreedLimits.evictionStepsMax;
    const machine = machineWith({ ...settings, maxkeys: `${kept + 1}`, 'keep-prefixes': 'q' });
    for (let at = 0; at < kept; at++) machine.run('set', `q${at}`, 'x', 'ex', '5000');
    for (const key of ['a', 'b', 'c']) machine.run('set', key, 'x', 'ex', '9999');
    const { keyspace } = machine.machine;
    expect([keyspace.stats.evicted, keyspace.size, has(machine, 'c')]).toEqual([2, kept + 1, true]);
    machine.run('set', `q${kept}`, 'x');
    expect(keyspace.limits.canMakeRoom()).toBe(false);
    const script = "return redis.call('set', 'd', 'x')";
    expect(machine.run('eval', script, '0')).toMatch(/^-OOM .*never evicted/);
    expect(machine.once(machine.openSession(), 1, 'set', 'd', 'x')).toMatch(oom);
    machine.run('del', 'q0');
    expect(keyspace.limits.canMakeRoom()).toBe(true);
  });
});

it('under random writes no kept key is evicted, and memory stays bounded', () => {
  for (let seed = 1; seed <= byTier({ quick: 1, usual: 5, full: 200 }); seed++) {
    const next = random(seed);
    const machine = machineWith({
      maxmemory: '60000',
      'maxmemory-policy': policies[next(3)]!,
    });
    const { keyspace } = machine.machine;
    let prefix = 'p1:';
    const waited = new Set<string>();
    const wrong: string[] = [];
    const isKept = (name: string) => waited.has(name) || name.startsWith(prefix);
    keyspace.listen({
      settled: () => {},
      removed: (bytes, start, end, why) => {
        const name = Buffer.from(bytes.subarray(start, end)).toString();
        if (why === 'evicted' && (isKept(name) || /^s.*g/.test(name))) wrong.push(name);
      },
    });
    set(machine, 'keep-prefixes', prefix);
    let most = 0;
    for (let step = 0; step < 1000; step++) {
      machine.nowMs += next(50);
      const name = `${['p1:', 'p2:', '', '', ''][next(5)]}${next(150)}`;
      const [what, size] = [next(100), 1 + next(next(20) === 0 ? 3000 : 100)];
      const ttl = next(3) === 0 ? [] : ['ex', String(1 + next(100))];
      // The leader checks this before it logs a write.
      const mayGrow = keyspace.limits.canMakeRoom();
      if (what < 50 && mayGrow) machine.run('set', name, 'x'.repeat(size), ...ttl);
      else if (what < 70 && mayGrow) machine.run('rpush', `l${name}`, 'x'.repeat(size));
      else if (what < 75) machine.run('del', name, `l${name}`);
      else if (what < 80 && mayGrow) {
        machine.run('xadd', `s${name}g`, '*', 'a', 'x'.repeat(size));
        machine.runSub('xgroup|create', `s${name}g`, 'g', '0');
      } else if (what < 83) machine.run('del', `s${name}g`);
      else if (what === 84 && waited.size < 20) {
        waited.add(`l${name}`);
        waitFor(machine, `l${name}`);
      } else if (what === 85) {
        prefix = `p${1 + next(2)}:`;
        set(machine, 'keep-prefixes', prefix);
      } else if (what === 86) machine.run('swapdb', '0', '1');
      else if (what === 87 && next(5) === 0) machine.run('flushdb');
      else if (what < 95) machine.run('get', name);
      most = Math.max(most, keyspace.usedBytes);
    }
    expect(most).toBeLessThan(60_000 + 2 * 3200);
    expect(wrong).toEqual([]);
    const counted = { keys: 0, bytes: 0 };
    for (let slot = 0; slot < keyspace.recordLimit; slot++) {
      if (keyspace.protections.reasonOf(slot) === 0) continue;
      counted.keys++;
      counted.bytes += keyspace.charge(slot);
    }
    expect(counted).toEqual({ keys: keyspace.protectedKeys, bytes: keyspace.protectedBytes });
    // A node that starts from a snapshot continues equally.
    const copy = restored(machine);
    for (const each of [machine, copy]) {
      each.nowMs = machine.nowMs;
      for (let at = 0; at < 100; at++) each.run('set', `n${at}`, 'x'.repeat(50));
    }
    expect(copy.state().equals(machine.state())).toBe(true);
  }
});

describe('the names that clients have waited for', () => {
  it('are limited: the oldest is forgotten, but not its present key', () => {
    const machine = machineWith({ maxkeys: '10' });
    machine.run('rpush', 'first', 'a');
    waitFor(machine, 'first', 'second');
    const { names, protectedKeys } = machine.machine.keyspace;
    expect(protectedKeys).toBe(1);
    const others = Array.from({ length: agreedLimits.waitedNamesMax - 1 }, (_, at) => `n${at}`);
    waitFor(machine, 'second', ...others);
    expect(names.allWaitedFor).toEqual(['second', ...others]);
    fill(machine);
    expect(has(machine, 'first')).toBe(true);
    machine.run('del', 'first');
    machine.run('rpush', 'first', 'a');
    fill(machine, 'more:');
    expect(has(machine, 'first')).toBe(false);
    expect(restored(machine).state().equals(machine.state())).toBe(true);
  });

  it('may be any bytes, and long ones count while the key exists', () => {
    const machine = machineWith({ maxkeys: '10' });
    const long = 'x'.repeat(agreedLimits.waitedNameBytesMax + 1);
    const strange = '12 \0\xff\n=';
    machine.run('rpush', long, 'a');
    waitFor(machine, long, strange);
    const copy = restored(machine);
    copy.nowMs = machine.nowMs;
    copy.run('rpush', strange, 'a');
    fill(copy);
    expect([has(copy, long), has(copy, strange)]).toEqual([true, true]);
    expect(copy.machine.keyspace.names.allWaitedFor).toEqual([strange]);
  });
});

it('the setting has no effect until all members know it, and then at once', () => {
  const machine = machineWith({ level: '4', maxkeys: '10', 'keep-prefixes': 'q' });
  machine.run('set', 'q1', 'x');
  expect(machine.machine.keyspace.protectedKeys).toBe(0);
  fill(machine);
  expect(has(machine, 'q1')).toBe(false);
  machine.run('set', 'q1', 'x');
  machine.replay(encodeLevel(machine.nowMs, 1, 5));
  fill(machine, 'more:');
  expect(has(machine, 'q1')).toBe(true);
});

it('a script that is undone leaves the kept keys as they were', () => {
  const machine = machineWith({ maxkeys: '10', 'keep-prefixes': 'q' });
  machine.run('set', 'q1', 'x');
  const before = machine.machine.keyspace.protectedBytes;
  const endless = "redis.call('flushall') redis.call('set', 'q2', 'x') while true do end";
  expect(machine.run('eval', endless, '0')).toMatch(/^-/);
  expect(has(machine, 'q1')).toBe(true);
  expect(machine.machine.keyspace).toMatchObject({ protectedKeys: 1, protectedBytes: before });
  expect(machine.machine.keyspace.find(Buffer.from('q2'), 0, 2)).toBe(ABSENT);
});
