/** `reloadable-tlru` is TLRU over the keys that can be loaded again, and evicts no other key. */
import { expect, it, vi } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { Level } from '../../../../src/levels.js';
import { encodeLevel, encodeSettings } from '../../../../src/statemachine/entries/batch-format.js';
import { settingsOfPolicy } from '../../../../src/statemachine/keyspace/eviction/policy-setting.js';
import { RecencyQueue } from '../../../../src/statemachine/keyspace/orders/recency-queue.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, digestOf, restored } from '../../command-machine.js';
import { transactionOf } from '../../commands/exec/random-transactions.js';
import { find, random } from '../keyspace-helpers.js';

type Settings = Record<string, string>;

function configure(commands: CommandMachine, { policy, ...others }: Settings): void {
  const pairs = [
    ...(policy === undefined ? [] : settingsOfPolicy(policy)),
    ...Object.entries(others),
  ];
  commands.replay(encodeSettings(commands.nowMs, 0, pairs));
}

function start(settings: Settings = {}, level = Level.reloadableKeys): CommandMachine {
  const commands = new CommandMachine([['level', String(level)]]);
  configure(commands, { policy: 'reloadable-tlru', maxkeys: '1000', ...settings });
  return commands;
}

const run = (commands: CommandMachine, line: string) => commands.run(...line.split(' '));

function fill(commands: CommandMachine, key: string, value = '1', ...options: string[]): void {
  const position = String(commands.machine.appliedIndex);
  expect(commands.run('SET', key, value, 'IFUNCHANGED', position, ...options)).toBe('+OK\r\n');
}

/** Evicts every key that the policy may evict, and returns how many are left. */
function evictAll(commands: CommandMachine): number {
  configure(commands, { maxmemory: '1' });
  while (commands.machine.keyspace.workOwed) commands.run('DBSIZE');
  return commands.machine.keyspace.size;
}

const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

function setAll(commands: CommandMachine, keys: readonly string[]): void {
  for (let at = 0; at < keys.length; at += 1000)
    commands.run('MSET', ...keys.slice(at, at + 1000).flatMap((key) => [key, 'v']));
}

it.each([
  'GET k',
  'EXPIRE k 50',
  'PERSIST k',
  'GETEX k EX 50',
  'SET k 2 NX',
  'SET k 2 IFEQ other',
  'SET k 2 RELOADABLE',
  'RENAME k k',
  'SWAPDB 0 1',
])('a filled key can still be evicted after %s', (line) => {
  const commands = start();
  fill(commands, 'k', '1', 'EX', '99');
  expect(run(commands, line)).not.toMatch(/^-/);
  expect(evictAll(commands)).toBe(0);
});

it.each([
  'SET k 1',
  'SET k 1 KEEPTTL',
  'SET k 2 IFEQ 1',
  'SET k 2 NX RETAIN',
  'SET k 1 EX 9 NOEVICT RELOADABLE',
  'GETSET k 1',
  'MSET k 1',
  'INCR k',
  'APPEND k 0',
  'SETRANGE k 0 2',
  'SETBIT k 0 1',
  'RENAME k other',
  'COPY k other',
  'MOVE k 1',
  'SUNIONSTORE k members',
])('one key stays after %s on a filled key', (line) => {
  const commands = start({ 'evict-prefixes': 'members' });
  fill(commands, 'k');
  run(commands, 'SADD members a');
  expect(run(commands, line)).not.toMatch(/^-/);
  expect(evictAll(commands)).toBe(1);
  const { unevictable, usedBytes } = commands.machine.keyspace;
  expect(unevictable).toEqual({ keys: 1, bytes: usedBytes });
});

it('a key that is restored from the dump of a filled one stays', () => {
  const commands = start();
  fill(commands, 'k');
  const dump = /^\$\d+\r\n(.*)\r\n$/s.exec(run(commands, 'DUMP k'))![1]!;
  expect(commands.run('RESTORE', 'k', '0', dump, 'REPLACE')).toBe('+OK\r\n');
  expect(evictAll(commands)).toBe(1);
});

it('RETAIN keeps the value and its TTL, and only changes a marked key', () => {
  const commands = start();
  const { keyspace } = commands.machine;
  run(commands, 'SET k old EX 50 RELOADABLE');
  const versions = [0, 1, 2].map((nth) => {
    if (nth > 0) expect(run(commands, 'SET k new NX GET RETAIN')).toBe('$3\r\nold\r\n');
    return keyspace.version(find(keyspace, 'k'));
  });
  expect(new Set(versions).size).toBe(2);
  expect(['GET k', 'TTL k', 'TYPE k'].map((line) => run(commands, line))).toEqual([
    '$3\r\nold\r\n',
    ':50\r\n',
    '+string\r\n',
  ]);
  for (const line of ['SET k v RETAIN', 'SET k v XX RETAIN', 'SET k v NX RETAIN RELOADABLE'])
    expect(run(commands, line)).toBe('-ERR syntax error\r\n');
});

it('names make keys of any type reloadable, but protection wins', () => {
  const commands = start({
    'evict-prefixes': 'page: a%20b',
    'evictable-queues': '*.reply',
    'keep-prefixes': 'page:kept kept',
  });
  const staying = ['SET page v', 'SET page:kept v'];
  commands.runSub('xgroup|create', 'page:jobs', 'g', '0', 'MKSTREAM');
  for (const line of [...staying, 'HSET page:1 f v', 'RPUSH 7.reply v']) run(commands, line);
  commands.run('SET', 'a b', 'v');
  fill(commands, 'kept:1');
  expect(evictAll(commands)).toBe(4);
  expect(run(commands, 'EXISTS page page:kept page:jobs kept:1')).toBe(':4\r\n');
});

it('keys that stay are not protected, so they get default-ttl and max-ttl', () => {
  const commands = start({ 'default-ttl': '10', 'max-ttl': '20' });
  for (const line of ['SET a v', 'SET b v EX 99']) run(commands, line);
  expect([run(commands, 'TTL a'), run(commands, 'TTL b')]).toEqual([':10\r\n', ':20\r\n']);
  expect(commands.machine.keyspace.protectedKeys).toBe(0);
});

it.each(
  byTier({ quick: 2 }, ['allkeys-tlru', 'tlru-due', 'volatile-lru', 'volatile-ttl', 'noeviction']),
)('after a switch from %s, only the keys that were filled under it are evicted', (policy) => {
  const commands = start({ policy, maxkeys: '0' });
  const count = 2 * agreedLimits.sweepPerEntryMax + 10;
  setAll(commands, names('plain', count));
  run(commands, 'SET session v EX 99');
  fill(commands, 'row', '1', 'EX', '99');
  fill(commands, 'lasting');
  configure(commands, { policy: 'reloadable-tlru', maxkeys: '1' });
  expect([evictAll(commands), run(commands, 'EXISTS row lasting')]).toEqual([count + 1, ':0\r\n']);
});

it('a change of evict-prefixes takes effect before its sweep has ended', () => {
  const count = 3 * agreedLimits.sweepPerEntryMax;
  const commands = start({ 'evict-prefixes': 'old', maxkeys: String(2 * count) });
  const { keyspace } = commands.machine;
  setAll(commands, [...names('old', count), ...names('new', count)]);
  configure(commands, { 'evict-prefixes': 'new' });
  expect([keyspace.protections.isSweeping, keyspace.limits.canMakeRoom()]).toEqual([true, true]);
  run(commands, 'SET session v');
  expect(evictAll(commands)).toBe(count + 1);
  expect(commands.run('EXISTS', ...names('old', count))).toBe(`:${count}\r\n`);
});

it('below its level there are no marks, and the policy is noeviction', () => {
  const commands = start({ 'evict-prefixes': 'page' }, Level.reloadableKeys - 1);
  const { keyspace } = commands.machine;
  fill(commands, 'row');
  for (const line of ['SET k v RELOADABLE', 'SET k v NX RETAIN'])
    expect(run(commands, line)).toBe('-ERR syntax error\r\n');
  expect(keyspace.policy).toBe('noeviction');
  commands.replay(encodeLevel(commands.nowMs, 0, Level.reloadableKeys));
  expect(keyspace.policy).toBe('reloadable-tlru');
  expect(evictAll(commands)).toBe(1);
});

it('an undone transaction leaves the marks as they were', () => {
  const commands = start({ maxmemory: '10000' });
  fill(commands, 'row');
  run(commands, 'SET session v');
  const writes = ['SET row 2', 'SET session v RELOADABLE', 'SETRANGE large 20000 x'];
  expect(commands.exec(transactionOf(writes.map((line) => line.split(' '))))).toMatch(/^-.*OOM/);
  expect([evictAll(commands), run(commands, 'EXISTS session')]).toEqual([1, ':1\r\n']);
});

it('is full once the other keys have reached the limit, even if a fill is still stored', () => {
  const commands = start({ maxkeys: '3' });
  const { keyspace } = commands.machine;
  setAll(commands, ['a', 'b']);
  fill(commands, 'row');
  expect(keyspace.limits.canMakeRoom()).toBe(true);
  commands.exec(
    transactionOf([
      ['SET', 'c', 'v'],
      ['SET', 'row2', 'v', 'RELOADABLE'],
    ]),
  );
  expect([keyspace.size, keyspace.limits.canMakeRoom()]).toEqual([4, false]);
  expect(commands.once(commands.openSession(), 1, 'SET', 'd', 'v')).toMatch(
    /^-OOM command not allowed when used memory > 'maxmemory'\. .*evict-prefixes.*allkeys-tlru/,
  );
});

it('refuses a large string that would only fit if other keys than reloadable ones went', () => {
  const commands = start({ maxmemory: '10000' });
  const value = (bytes: number) => 'x'.repeat(bytes);
  commands.run('SET', 'session', value(5000));
  fill(commands, 'row', value(3000));
  for (const options of [['RELOADABLE'], []])
    expect(commands.run('SET', 'large', value(6000), ...options)).toMatch(/^-OOM .*evict-prefixes/);
  expect(run(commands, 'EXISTS row')).toBe(':1\r\n');
  expect(commands.run('SET', 'session', value(6000))).toBe('+OK\r\n');
  fill(commands, 'large', value(3500));
  expect(run(commands, 'EXISTS session large')).toBe(':2\r\n');
  // As in Redis, a transaction that has begun isn't stopped.
  const writes = [
    ['SET', 'a', 'v'],
    ['SET', 'b', value(6000)],
  ];
  expect(commands.exec(transactionOf(writes))).toBe('*2\r\n+OK\r\n+OK\r\n');
});

it('flushed keys do not count as unevictable while they are being freed', () => {
  const commands = start({ maxkeys: '10001' });
  const { keyspace } = commands.machine;
  commands.runIn(1, 'SET', 'row', 'v', 'RELOADABLE');
  setAll(commands, names('job', 10_000));
  run(commands, 'FLUSHDB ASYNC');
  expect(keyspace.stats.unfreedKeys).toBeGreaterThan(0);
  expect(keyspace.unevictable).toEqual({ keys: 0, bytes: 0 });
});

/** Reads and fills keys of different sizes and TTLs, and returns which reads were hits. */
function cacheRows(commands: CommandMachine, requests: number, marks: readonly string[]): string {
  const draw = random(7);
  let hits = '';
  for (let nth = 0; nth < requests; nth++) {
    const id = draw(1 + draw(400));
    commands.nowMs += 5;
    const isHit = commands.run('GET', `row:${id}`) !== '$-1\r\n';
    const ttl = id % 3 === 0 ? ['PX', '2000'] : [];
    if (!isHit) commands.run('SET', `row:${id}`, 'x'.repeat(id % 200), ...ttl, ...marks);
    hits += isHit ? '1' : '0';
  }
  return hits;
}

it('has the same hits as allkeys-tlru if every key is reloadable', () => {
  const limit = { maxmemory: '10000' };
  const requests = byTier({ quick: 2000, usual: 20_000 });
  const expected = cacheRows(start({ ...limit, policy: 'allkeys-tlru' }), requests, []);
  expect(expected).toMatch(/0.*1/);
  expect(cacheRows(start(limit), requests, ['RELOADABLE'])).toBe(expected);
  expect(cacheRows(start({ ...limit, 'evict-prefixes': 'row:' }), requests, [])).toBe(expected);
});

it('checks no more keys per eviction if nine tenths of the cache must stay', () => {
  const [alone, beside] = [0, 900].map((sessions) => {
    const commands = start({ maxkeys: String(100 + sessions) });
    for (const key of names('session', sessions)) commands.run('SET', key, 'v', 'EX', '999');
    const steps = vi.spyOn(RecencyQueue.prototype, 'oldest');
    cacheRows(commands, 2000, ['RELOADABLE']);
    const perEviction = steps.mock.calls.length / commands.machine.keyspace.stats.evicted;
    steps.mockRestore();
    return perEviction;
  });
  expect(beside).toBeLessThan(1.25 * alone!);
});

it.each(byTier({ quick: 2 }, [1, 3, 5, 7, 9, 11, 13, 15]))(
  'seed %i: only reloadable keys disappear, and a restored replica agrees',
  (seed) => {
    const draw = random(seed * 7919);
    const commands = start({ maxkeys: '16', 'evict-prefixes': 'k1' });
    const { keyspace } = commands.machine;
    const staying = new Set<string>();
    let replica = restored(commands);
    for (let step = 0; step < 600; step++) {
      const [key, other] = [`k${draw(40)}`, `k${draw(40)}`];
      const before = commands.entries.length;
      const exists = find(keyspace, key) >= 0;
      const kind = draw(staying.size > 12 ? 6 : 11);
      const stays = (name: string) => !name.startsWith('k1') && staying.add(name);
      if (kind < 4) fill(commands, key);
      else if (kind < 5) run(commands, `EXPIRE ${key} 999`);
      else if (kind < 6) run(commands, `DEL ${key}`);
      else if (kind < 10) {
        run(
          commands,
          [`SET ${key} 1`, `INCR ${key}`, `APPEND ${key} 1`, `SET ${key} 1 NX RETAIN`][kind - 6]!,
        );
        stays(key);
      } else if (exists && key !== other) {
        run(commands, `RENAME ${key} ${other}`);
        staying.delete(key);
        stays(other);
      }
      if (kind < 4 || kind === 5) staying.delete(key);
      expect([...staying].filter((name) => find(keyspace, name) < 0)).toEqual([]);
      expect(keyspace.unevictable.keys).toBe(staying.size);
      for (const entry of commands.entries.slice(before)) replica.replay(entry);
      if (step % 150 !== 149) continue;
      expect(digestOf(replica)).toBe(digestOf(commands));
      replica = restored(commands);
    }
    expect(keyspace.stats.evicted).toBeGreaterThan(50);
  },
);
