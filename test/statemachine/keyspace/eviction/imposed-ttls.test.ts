/** `default-ttl` and `max-ttl` do not apply to keys that are never evicted. */
import { describe, expect, it } from 'vitest';
import { nullSink } from '../../../../src/resp/reply-sink.js';
import { encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import {
  handOutSpec,
  settleSpec,
} from '../../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import { keepSpec } from '../../../../src/statemachine/parts/waited-names/waited-names-part.js';
import { CommandMachine, restored } from '../../command-machine.js';
import { argsOf } from '../../words.js';

function set(machine: CommandMachine, name: string, value: string): void {
  machine.replay(encodeSettings(machine.nowMs, 1, [[name, value]]));
  // The next entry checks which keys are kept now.
  machine.run('del', 'nothing');
}

function waitFor(machine: CommandMachine, ...keys: string[]): void {
  machine.applyTo(nullSink, keepSpec.opcode, argsOf('keep', ...keys));
}

const ttls = (machine: CommandMachine, ...keys: string[]) =>
  keys.map((key) => Number(machine.run('ttl', key).slice(1)));

describe.each(['default-ttl', 'max-ttl'])('%s', (setting) => {
  const start = (more: Record<string, string> = {}) =>
    new CommandMachine(
      Object.entries({
        level: '6',
        'maxmemory-policy': 'volatile-tlru',
        'keep-prefixes': 'bull:',
        [setting]: '100',
        ...more,
      }),
    );

  function writeKept(machine: CommandMachine): number[] {
    waitFor(machine, 'jobs');
    machine.run('rpush', 'jobs', 'a');
    machine.runSub('xgroup|create', 'stream', 'g', '0', 'mkstream');
    machine.run('set', 'bull:id', '1');
    machine.run('set', 'bull:id', '2');
    machine.run('zadd', 'bull:delayed', '1', 'a');
    machine.run('zunionstore', 'bull:all', '1', 'bull:delayed');
    machine.run('set', 'cache', 'x');
    return ttls(machine, 'jobs', 'stream', 'bull:id', 'bull:delayed', 'bull:all', 'cache');
  }

  it('gives no TTL to a new key that is kept', () => {
    expect(writeKept(start())).toEqual([-1, -1, -1, -1, -1, 100]);
  });

  it('gives one to all keys below level 6', () => {
    const machine = start({ level: '5' });
    expect(writeKept(machine)).toEqual([100, 100, 100, 100, 100, 100]);
    waitFor(machine, 'cache');
    expect(ttls(machine, 'cache')).toEqual([100]);
  });

  it('takes its TTL back when a key becomes kept, also after a snapshot, but no other TTL', () => {
    const before = start();
    const keys = ['jobs', 'stream', 'rq:job'];
    for (const end of ['', ':own']) {
      before.run('rpush', `jobs${end}`, 'a');
      before.run('xadd', `stream${end}`, '*', 'a', 'b');
      before.run('set', `rq:job${end}`, 'a');
    }
    // This is the very deadline that the setting has given.
    for (const key of keys) before.run('expire', `${key}:own`, '100');
    before.run('set', 'rq:job', 'b', 'keepttl');
    const machine = restored(before);
    waitFor(machine, 'jobs', 'jobs:own');
    for (const key of ['stream', 'stream:own']) machine.runSub('xgroup|create', key, 'g', '0');
    set(machine, 'keep-prefixes', 'rq:');
    expect(ttls(machine, ...keys)).toEqual([-1, -1, -1]);
    expect(ttls(machine, ...keys.map((key) => `${key}:own`))).toEqual([100, 100, 100]);
    machine.nowMs += 101_000;
    expect(machine.run('dbsize')).toBe(':3\r\n');
    expect(machine.machine.keyspace.stats.keysWithTtl).toBe(0);
  });

  it('still lets keys expire that are not kept', () => {
    const machine = start();
    machine.run('rpush', 'jobs', 'a');
    machine.nowMs += 99_999;
    expect(machine.run('pttl', 'jobs')).toBe(':1\r\n');
    machine.nowMs += 1;
    waitFor(machine, 'jobs');
    expect([machine.run('llen', 'jobs'), machine.machine.keyspace.stats.expired]).toEqual([
      ':0\r\n',
      1,
    ]);
  });

  it('reports that a TTL was taken back, and nothing for a new key', () => {
    const machine = start();
    machine.run('rpush', 'jobs', 'a');
    const events: string[] = [];
    machine.machine.keyspace.listen({ event: (_, name) => events.push(name), settled: () => {} });
    waitFor(machine, 'jobs');
    machine.run('set', 'bull:1', 'a');
    expect(events).toEqual(['persist', 'new', 'set']);
  });

  it('leaves the TTL that a client sets on a kept key as it is', () => {
    const machine = start();
    machine.run('set', 'bull:set', 'a', 'ex', '5000');
    machine.run('mset', 'bull:expire', 'a', 'bull:persist', 'a');
    for (const key of ['bull:expire', 'bull:persist']) machine.run('expire', key, '5000');
    machine.run('persist', 'bull:persist');
    expect(ttls(machine, 'bull:set', 'bull:expire', 'bull:persist')).toEqual([5000, 5000, -1]);
  });

  it('follows the new name of RENAME and COPY', () => {
    const machine = start();
    waitFor(machine, 'jobs');
    for (const key of ['one', 'jobs', 'bull:old']) machine.run('rpush', key, 'a');
    machine.run('set', 'own', 'a', 'ex', '50');
    machine.run('copy', 'one', 'bull:copy');
    machine.run('rename', 'one', 'bull:old');
    machine.run('rename', 'own', 'bull:own');
    machine.run('rename', 'jobs', 'taken');
    expect(ttls(machine, 'bull:copy', 'bull:old', 'bull:own', 'taken')).toEqual([-1, -1, 50, -1]);
    machine.run('copy', 'taken', 'copy');
    machine.run('rename', 'bull:old', 'renamed');
    expect(ttls(machine, 'copy', 'renamed')).toEqual([100, 100]);
  });

  it('gives no TTL to a stream with groups that is restored, also over another key', () => {
    const machine = start();
    machine.runSub('xgroup|create', 'stream', 'g', '0', 'mkstream');
    const payload = machine
      .run('dump', 'stream')
      .replace(/^.*\r\n/, '')
      .slice(0, -2);
    machine.run('set', 'old', 'a');
    for (const key of ['new', 'old']) machine.run('restore', key, '0', payload, 'replace');
    expect(ttls(machine, 'new', 'old')).toEqual([-1, -1]);
    machine.run('set', 'old', 'a');
    expect(ttls(machine, 'old')).toEqual([100]);
  });

  it('gives no TTL to a job that returns, or that a waiting client moves', () => {
    const machine = start();
    const handOut = (wait: string, ...words: string[]) =>
      machine.applyTo(
        nullSink,
        handOutSpec.opcode,
        argsOf('hand-out', 'n1/a', wait, '1', '', '0', ...words),
      );
    for (const key of ['jobs', 'retyped', 'from']) machine.run('rpush', key, 'a');
    handOut('1', 'blpop', 'jobs', '0');
    handOut('2', 'blpop', 'retyped', '0');
    handOut('3', 'blmove', 'from', 'mine', 'LEFT', 'LEFT', '0');
    machine.run('set', 'retyped', 'a');
    machine.applyTo(nullSink, settleSpec.opcode, argsOf('settle', 'return', 'n1/a', '1', '2'));
    expect(ttls(machine, 'jobs', 'returned:retyped', 'mine')).toEqual([-1, -1, -1]);
  });

  it('does not hide from the warning that an evicted key had no TTL of its own', () => {
    const machine = start({ maxkeys: '1' });
    const { keyspace } = machine.machine;
    for (const key of ['a', 'b']) machine.run('set', key, 'x');
    expect([keyspace.stats.evicted, keyspace.stats.evictedWithoutTtl]).toEqual([1, 0]);
    waitFor(machine, 'jobs');
    for (const key of ['c', 'd']) machine.run('set', key, 'x', 'ex', '50');
    expect([keyspace.stats.evicted, keyspace.stats.evictedWithoutTtl]).toEqual([3, 1]);
  });
});
