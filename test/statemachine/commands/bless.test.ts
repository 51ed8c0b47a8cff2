/** How a blessing works together with eviction, the other protections and the TTL settings. */

import { afterEach, expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { policyNumbers } from '../../../src/statemachine/keyspace/state/policy-numbers.js';
import { useLimits } from '../../harness/sim/profile.js';
import { CommandMachine, restored } from '../command-machine.js';
import { stringsOf } from '../long-replies.js';

let restoreLimits = () => {};
afterEach(() => restoreLimits());

function start(settings: Readonly<Record<string, string>> = {}) {
  const all = { level: String(newestLevel()), 'maxmemory-policy': 'allkeys-lru', ...settings };
  const machine = new CommandMachine(Object.entries(all));
  const { keyspace } = machine.machine;
  const run = (line: string) => machine.run(...line.split(' '));
  const bless = (how: string, key: string) => machine.runSub(`bless|${how}`, key, 'NO-EVICT');
  const isEvictable = (key: string) =>
    keyspace.eviction.mayEvict(keyspace.find(Buffer.from(key), 0, key.length));
  return { machine, keyspace, run, bless, isEvictable };
}

const evicting = Object.keys(policyNumbers).filter((name) => name !== 'noeviction');

it.each(evicting)('%s evicts no blessed key, until the blessing is cleared', (policy) => {
  const { machine, keyspace, run, bless, isEvictable } = start({
    'maxmemory-policy': policy,
    maxkeys: '10',
    'evict-prefixes': 'k',
  });
  run('SET k:string v EX 100');
  run('RPUSH k:list a');
  run('EXPIRE k:list 100');
  for (const key of ['k:string', 'k:list']) bless('set', key);
  run('SET k:string w EX 100');
  for (let at = 0; at < 200; at++) {
    machine.nowMs += 10;
    run(`SET k${at} v EX 1000`);
  }
  expect([keyspace.size, run('EXISTS k:string k:list')]).toEqual([10, ':2\r\n']);
  bless('clear', 'k:list');
  expect(isEvictable('k:list')).toBe(true);
  for (let at = 0; at < 9; at++) {
    run(`SET k:more${at} v EX 1000`);
    bless('set', `k:more${at}`);
  }
  expect([run('EXISTS k:string'), run('EXISTS k:list')]).toEqual([':1\r\n', ':0\r\n']);
});

it('a blessing and the other protections come and go independently', () => {
  const { keyspace, run, bless, isEvictable } = start({ 'keep-prefixes': 'kept' });
  const keys = ['queue', 'kept', 'lock', 'late'];
  run('RPUSH queue job');
  keyspace.protections.protectWaitedFor(Buffer.from('queue'));
  run('SET kept v');
  run('SET lock v EX 100 NOEVICT');
  run('SET late v');
  for (const key of keys) bless('set', key);
  run('SET late v EX 100 NOEVICT');
  for (const key of keys) expect(bless('clear', key)).toBe(':1\r\n');
  expect(keys.filter(isEvictable)).toEqual([]);

  for (const key of keys) bless('set', key);
  keyspace.protections.setEvictableQueues('queue');
  keyspace.protections.protectPrefixes('');
  run('PERSIST lock');
  run('SET late v');
  expect(keys.filter(isEvictable)).toEqual([]);
  for (const key of keys) bless('clear', key);
  expect(keys.filter(isEvictable)).toEqual(keys);
  expect([keyspace.protectedKeys, keyspace.protectedBytes, keyspace.stats.blessedKeys]).toEqual([
    0, 0, 0,
  ]);
});

it('default-ttl and max-ttl apply to a blessed key', () => {
  const { machine, run, bless } = start({ 'default-ttl': '50', 'max-ttl': '100' });
  run('SET k v');
  bless('set', 'k');
  expect(run('TTL k')).toBe(':50\r\n');
  run('SET k w');
  expect(run('TTL k')).toBe(':50\r\n');
  run('EXPIRE k 1000');
  expect(run('TTL k')).toBe(':100\r\n');
  machine.nowMs += 100_000;
  expect(run('EXISTS k')).toBe(':0\r\n');
});

it('snapshots keep blessings, and a script that hits a limit leaves them as they were', () => {
  restoreLimits = useLimits({ scriptStepsMax: 10_000 });
  const { machine, run, bless } = start();
  run('MSET a 1 b 2');
  bless('set', 'a');
  const calls =
    "redis.call('BLESS', 'CLEAR', 'a', 'NO-EVICT') redis.call('BLESS', 'SET', 'b', 'NO-EVICT')";
  expect(machine.run('EVAL', `${calls} while true do end`, '0')).toMatch(/steps/);
  for (const each of [machine, restored(machine)]) {
    expect(stringsOf(each.runSub('bless|scan', '0', 'NO-EVICT'))).toEqual(['0', '*1', 'a']);
    expect(each.machine.keyspace.stats.blessedKeys).toBe(1);
  }
});

it('BLESS SCAN does a bounded amount of work per call, and finds each key once', () => {
  restoreLimits = useLimits({ scanSkippedRecords: 10 });
  const { machine, run, bless } = start();
  const blessed = ['k0', 'k1', 'k2', 'k99'];
  for (let at = 0; at < 100; at++) run(`SET k${at} v`);
  for (const key of blessed) bless('set', key);
  const pages: string[][] = [];
  do
    pages.push(
      stringsOf(machine.runSub('bless|scan', pages.at(-1)?.[0] ?? '0', 'NO-EVICT', 'COUNT', '2')),
    );
  while (pages.at(-1)![0] !== '0');
  expect(pages.flatMap((page) => page.slice(2))).toEqual(blessed);
  expect(pages.length).toBeGreaterThan(9);
});
