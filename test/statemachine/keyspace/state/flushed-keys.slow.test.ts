/** FLUSHDB ASYNC looks like FLUSHDB SYNC to clients, although its keys are freed later. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { agreedLimits } from '../../../../src/agreed-limits.js';
import { Prng } from '../../../../src/statemachine/bytes/prng.js';
import {
  encodeLevel,
  encodePulse,
  encodeSettings,
} from '../../../../src/statemachine/entries/batch-format.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, restored } from '../../command-machine.js';

const { flushedBytesPerEntry, sweepPerEntryMax } = agreedLimits;
// Each entry visits a single record, so that flushed keys stay for a long time.
beforeEach(() => void Object.assign(agreedLimits, { flushedBytesPerEntry: 1 }));
afterEach(() => void Object.assign(agreedLimits, { flushedBytesPerEntry, sweepPerEntryMax }));

const start = (settings: Record<string, string> = {}) =>
  new CommandMachine(
    Object.entries({ level: '12', 'maxmemory-policy': 'allkeys-tlru', ...settings }),
  );

function configure(commands: CommandMachine, name: string, value: string | number): void {
  commands.replay(encodeSettings(commands.nowMs, 0, [[name, String(value)]]));
}

function fill(
  commands: CommandMachine,
  database: number,
  prefix: string,
  count: number,
  value = 'v',
) {
  const pairs = Array.from({ length: count }, (_, at) => [`${prefix}${at}`, value]);
  expect(commands.runIn(database, 'MSET', ...pairs.flat())).toBe('+OK\r\n');
}

function drain(commands: CommandMachine): void {
  const { keyspace } = commands.machine;
  for (let left = 10_000; left > 0 && keyspace.workOwed; left--)
    commands.replay(encodePulse(commands.nowMs, 0));
  expect([keyspace.workOwed, keyspace.stats.unfreedBytes]).toEqual([false, 0]);
}

function countsOf({ machine: { keyspace } }: CommandMachine): string {
  const { keysWithTtl, expired, expiredMembers } = keyspace.stats;
  const { size, usedBytes, protectedKeys, protectedBytes } = keyspace;
  const databases = [0, 1, 2].map((at) => [
    keyspace.sizeOf(at),
    keyspace.stats.keysWithTtlOf(at),
    keyspace.stats.timedValuesOf(at),
  ]);
  return JSON.stringify({
    size,
    usedBytes,
    keysWithTtl,
    protectedKeys,
    protectedBytes,
    expired,
    expiredMembers,
    databases,
  });
}

/** `$` stands for a key, and `#` for a database. */
const lines = [
  'MSET $ 1 $ 22 $ 333 $ 4444 $ 5 $ 6',
  'SET $ 1 PX 30',
  'SET $ 1 PX 90 NOEVICT',
  'APPEND $ 1234567',
  'RPUSH $ a b',
  'HSETEX $h PX 40 FIELDS 1 $ 1',
  'HSET $h a 1',
  'GET $',
  'DEL $',
  'RENAME $ $',
  'COPY $ $ DB # REPLACE',
  'MOVE $ #',
  'MOVE $h #',
  'SWAPDB # #',
  'DBSIZE',
  'KEYS *',
  'SCAN 0 COUNT 1000',
  'FLUSHDB ASYNC',
];
const seeds = Array.from({ length: byTier({ quick: 1, usual: 20 }) }, (_, at) => at + 1);
const randomOf = (seed: number) => {
  const prng = new Prng();
  prng.seed(seed);
  const below = (count: number) => prng.next() % count;
  const line = () =>
    (below(200) === 0 ? 'FLUSHDB SYNC' : lines[below(lines.length)]!).replace(/[$#]/g, (sign) =>
      sign === '$' ? `k${below(20)}` : `${below(3)}`,
    );
  return { below, line };
};

it.each(seeds)(
  'seed %i: replies and counts match SYNC, and restored replicas stay equal',
  (seed) => {
    const { below, line } = randomOf(seed);
    const [lazy, eager] = [start({ 'keep-prefixes': 'k1' }), start({ 'keep-prefixes': 'k1' })];
    let replica = restored(lazy);
    let pendingSteps = 0;
    for (let step = 1; step <= 1000; step++) {
      const [database, text] = [below(3), line()];
      const [got, expected] = [lazy, eager].map((commands) => {
        commands.nowMs++;
        const words = (commands === lazy ? text : text.replace('ASYNC', 'SYNC')).split(' ');
        return `${commands
          .runIn(database, ...words)
          .split('\r\n')
          .sort()} ${countsOf(commands)}`;
      });
      expect(got, text).toBe(expected);
      replica.replay(lazy.entries.at(-1)!);
      if (lazy.machine.keyspace.stats.unfreedBytes > 0) pendingSteps++;
      if (step % 100 !== 0) continue;
      expect(replica.state().equals(lazy.state())).toBe(true);
      replica = restored(lazy);
    }
    expect(pendingSteps).toBeGreaterThan(300);
    drain(lazy);
    expect(countsOf(lazy)).toBe(countsOf(eager));
  },
);

it.each(seeds)('seed %i: counts stay exact during evictions and changes of settings', (seed) => {
  Object.assign(agreedLimits, { sweepPerEntryMax: 1 });
  const { below, line } = randomOf(seed);
  const commands = start();
  const { keyspace } = commands.machine;
  const policies = ['allkeys-tlru', 'volatile-tlru', 'tlru-due', 'volatile-ttl', 'noeviction'];
  for (let step = 0; step < 1000; step++) {
    commands.nowMs++;
    if (below(20) === 0) configure(commands, 'maxmemory-policy', policies[below(5)]!);
    if (below(20) === 0) configure(commands, 'keep-prefixes', `k${below(3)}`);
    if (below(10) === 0) configure(commands, 'maxkeys', 5 + below(60));
    if (below(50) === 0) keyspace.expiry.correctWall(below(20));
    commands.runIn(below(3), ...line().split(' '));
    const live = [...Array(keyspace.recordLimit).keys()].filter((slot) => keyspace.isLive(slot));
    const kept = live.filter((slot) => keyspace.protections.reasonOf(slot) !== 0);
    const bytesOf = (slots: number[]) =>
      slots.reduce((sum, slot) => sum + keyspace.charge(slot), 0);
    const { size, usedBytes, protectedKeys, protectedBytes } = keyspace;
    expect([size, usedBytes, protectedKeys, protectedBytes]).toEqual([
      live.length,
      bytesOf(live),
      kept.length,
      bytesOf(kept),
    ]);
    expect(
      keyspace.limits.evictionPreview.next(9).every(({ record }) => keyspace.isLive(record)),
    ).toBe(true);
  }
  drain(commands);
});

it.each(['maxmemory', 'maxkeys', 'memory-capacity'])(
  'flushed keys leave their share of %s immediately, even protected ones',
  (limit) => {
    for (const policy of ['allkeys-tlru', 'noeviction']) {
      const commands = start({
        'maxmemory-policy': policy,
        'keep-prefixes': 'old',
        maxkeys: '9999',
      });
      const { keyspace } = commands.machine;
      fill(commands, 0, 'session', 20);
      fill(commands, 1, 'old', 500);
      const used = { maxmemory: keyspace.usedBytes, maxkeys: 520 }[limit];
      configure(commands, limit, used ?? keyspace.capacity.memoryBytes);
      commands.runIn(1, 'FLUSHDB', 'ASYNC');
      for (const prefix of 'abcd') {
        expect(keyspace.limits.canMakeRoom()).toBe(true);
        fill(commands, 1, prefix, 100);
      }
      expect([keyspace.size, keyspace.stats.evicted]).toEqual([420, 0]);
      expect(keyspace.stats.unfreedBytes).toBeGreaterThan(500 * 56);
      // The limit still applies to the other keys.
      fill(commands, 1, 'more', 200);
      expect(
        policy === 'noeviction' ? !keyspace.limits.canMakeRoom() : keyspace.stats.evicted > 0,
      ).toBe(true);
    }
  },
);

it('an entry frees a bounded number of keys, yet repeated flushes do not pile up', () => {
  Object.assign(agreedLimits, { flushedBytesPerEntry });
  const commands = start();
  const { keyspace } = commands.machine;
  fill(commands, 0, 'session', 1);
  for (let round = 0; round < 4; round++) {
    fill(commands, 1, 'page', 10_000, 'x'.repeat(50));
    const { usedBytes } = keyspace;
    commands.runIn(1, 'FLUSHDB', 'ASYNC');
    expect(commands.runIn(1, 'RANDOMKEY')).toBe('$-1\r\n');
    expect(keyspace.stats.unfreedBytes).toBeGreaterThan(usedBytes - flushedBytesPerEntry);
    expect(keyspace.stats.unfreedBytes).toBeLessThan(usedBytes);
  }
});

it('an undone script brings back the keys that it flushed, but not those flushed earlier', () => {
  const commands = start({ 'command-work-limit': '100000' });
  fill(commands, 0, 'session', 20);
  fill(commands, 1, 'page', 20, 'old');
  commands.runIn(1, 'FLUSHDB', 'ASYNC');
  fill(commands, 1, 'page', 1, 'new');
  const before = countsOf(commands);
  const script =
    "redis.call('FLUSHDB', 'ASYNC') redis.call('SET', 'page1', string.rep('x', 1e5)) " +
    'while true do end';
  expect(commands.runIn(1, 'EVAL', script, '0')).toMatch(/^-/);
  expect(countsOf(commands)).toBe(before);
  drain(commands);
  expect(commands.runIn(1, 'MGET', 'page0', 'page1')).toBe('*2\r\n$3\r\nnew\r\n$-1\r\n');
});

it('a streamed list of keys shows the moment when it began', () => {
  const commands = start();
  fill(commands, 0, 'session', 20);
  const walks = ['a', 'b', 'c'].map((prefix) => {
    fill(commands, 1, prefix, 2);
    const names: string[] = [];
    const walk = commands.machine.keyspace.walkKeys(1, (bytes, from, to) => {
      names.push(String.fromCharCode(...bytes.subarray(from, to)));
    });
    commands.runIn(1, 'FLUSHDB', 'ASYNC');
    return { walk, names };
  });
  walks[1]!.walk.step(100);
  drain(commands);
  for (const { walk } of walks) walk.step(100);
  expect(walks.map(({ names }) => names.join())).toEqual(['a0,a1', 'b0,b1', 'c0,c1']);
});

it.each(seeds)(
  'seed %i: level 11 frees immediately, and its snapshots are equal after an upgrade',
  (seed) => {
    const { below, line } = randomOf(seed);
    const commands = start({ level: '11', 'keep-prefixes': 'k1' });
    for (let step = 0; step < 300; step++) {
      commands.nowMs++;
      commands.runIn(below(3), ...line().split(' '));
      expect(commands.machine.keyspace.stats.unfreedBytes).toBe(0);
    }
    const replica = restored(commands);
    for (const each of [commands, replica]) each.replay(encodeLevel(commands.nowMs, 0, 12));
    expect(replica.state().equals(commands.state())).toBe(true);
  },
);
