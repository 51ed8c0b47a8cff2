/** What recorded replies can't show about members' TTLs: time, payloads, events and older nodes. */

import { afterEach, describe, expect, it } from 'vitest';
import { Level, newestLevel } from '../../../../src/levels.js';
import { hashBytes } from '../../../../src/statemachine/keyspace/records/key-hash.js';
import {
  dumpedString,
  dumpedTime,
  dumpOf,
} from '../../../../src/statemachine/payloads/dump-format.js';
import { useLimits } from '../../../harness/sim/profile.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine, digestOf, restored } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';
import { stringsOf } from '../../long-replies.js';
import { blocksWithout } from '../../used-blocks.js';

let restoreLimits = () => {};
afterEach(() => restoreLimits());

const start = (level = newestLevel()) => new CommandMachine([['level', String(level)]]);
const list = (members: readonly string[]) => ['MEMBERS', String(members.length), ...members];
const integers = (reply: string) =>
  [...reply.matchAll(/^:(-?\d+)/gm)].map(([, text]) => Number(text));
const payloadIn = (reply: string) => reply.slice(reply.indexOf('\r\n') + 2, -2);

/** Returns pairs of members that have the same hash code, and so are neighbors in a large set. */
function collidingMembers(): string[] {
  const seen = new Map<number, string>();
  const found: string[] = [];
  for (let at = 0; found.length < 8; at++) {
    const member = `c${at}`;
    const hash = hashBytes(Buffer.from(member), 0, member.length) & 0x7fffffff;
    if (seen.has(hash)) found.push(seen.get(hash)!, member);
    seen.set(hash, member);
  }
  return found;
}

/** Each member's deadline, or 0. */
type Members = Map<string, number>;

class Model {
  readonly machine = start();
  readonly keys = new Map(['a', 'b', 'c'].map((key): [string, Members] => [key, new Map()]));
  private readonly below: (bound: number) => number;

  constructor(private readonly names: readonly string[]) {
    this.below = random(names.length);
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.below(from.length)]!;
  }

  step(): void {
    const { below, machine, keys, names } = this;
    machine.nowMs += below(20);
    for (const members of keys.values()) {
      for (const [name, dueMs] of members)
        if (dueMs !== 0 && dueMs <= machine.nowMs) members.delete(name);
    }
    const [key, other] = [this.pick([...keys.keys()]), this.pick([...keys.keys()])];
    const members = keys.get(key)!;
    const some = names.filter(() => below(3) === 0).concat(this.pick(names));
    const dueMs = machine.nowMs + 1 + below(150);
    this.pick([
      () => {
        machine.run('SADDEX', key, 'PXAT', String(dueMs), ...list(some));
        for (const name of some) members.set(name, dueMs);
      },
      () => {
        const added = new Set(some.filter((name) => !members.has(name)));
        expect(machine.run('SADD', key, ...some)).toBe(`:${added.size}\r\n`);
        for (const name of added) members.set(name, 0);
      },
      () => {
        machine.run('SPEXPIRE', key, String(dueMs - machine.nowMs), ...list(some));
        for (const name of some) if (members.has(name)) members.set(name, dueMs);
      },
      () => {
        const removed = some.filter((name) => members.delete(name));
        expect(machine.run('SREM', key, ...some)).toBe(`:${removed.length}\r\n`);
      },
      () => {
        const count = Math.min(members.size, 1 + below(names.length / 4));
        const popped = stringsOf(machine.run('SPOP', key, String(count || 1)));
        expect(popped.filter((name) => members.delete(name)).length).toBe(count);
      },
      () => this.combine(key, other),
      () => this.combine(key, other),
      () => this.check(key),
    ])();
  }

  private combine(key: string, other: string): void {
    const { machine, keys } = this;
    const [one, two] = [keys.get(key)!, keys.get(other)!];
    const operation = this.pick(['SINTER', 'SUNION', 'SDIFF']);
    const result: Members = new Map();
    for (const name of operation === 'SUNION' ? [...one.keys(), ...two.keys()] : one.keys()) {
      if (operation !== 'SUNION' && two.has(name) !== (operation === 'SINTER')) continue;
      const times = [one.get(name) ?? 0, two.get(name) ?? 0].filter(Boolean).sort();
      result.set(name, times.at(operation === 'SUNION' ? -1 : 0) ?? 0);
    }
    // Repeating a set many times makes the command merge instead of looking members up.
    const sets = [key, ...Array<string>(this.pick([1, 40])).fill(other)];
    expect(stringsOf(machine.run(operation, ...sets)).sort()).toEqual([...result.keys()].sort());
    const target = this.pick([...keys.keys()]);
    expect(machine.run(`${operation}STORE`, target, ...sets)).toBe(`:${result.size}\r\n`);
    keys.set(target, result);
    this.check(target);
  }

  private check(key: string): void {
    const { machine, names } = this;
    const members = this.keys.get(key)!;
    const sorted = [...members.keys()].sort();
    const strings = (...words: string[]) => stringsOf(machine.run(...words));
    const times = names.map((name) => (members.has(name) ? members.get(name) || -1 : -2));
    expect(integers(machine.run('SPEXPIRETIME', key, ...list(names)))).toEqual(times);
    expect(machine.run('SCARD', key)).toBe(`:${sorted.length}\r\n`);
    expect(strings('SMEMBERS', key).sort()).toEqual(sorted);
    expect(strings('SORT', key, 'ALPHA', 'LIMIT', '1', '9')).toEqual(sorted.slice(1, 10));
    expect(strings('SORT', key, 'BY', 'nosort').sort()).toEqual(sorted);
    expect(strings('SSCAN', key, '0', 'COUNT', '9999').slice(2).sort()).toEqual(sorted);
    expect(strings('SRANDMEMBER', key, '-9').filter((name) => !members.has(name))).toEqual([]);
    if (sorted.length === 0) return expect(machine.run('SRANDMEMBER', key)).toBe('$-1\r\n');
    expect(members.has(payloadIn(machine.run('SRANDMEMBER', key)))).toBe(true);
    machine.run('RESTORE', 'copy', '0', payloadIn(machine.run('DUMP', key)), 'REPLACE');
    expect(integers(machine.run('SPEXPIRETIME', 'copy', ...list(names)))).toEqual(times);
  }
}

describe('random commands hide expired members, however late they are removed', () => {
  const colliding = collidingMembers();
  it.each([
    ['a small set', 20],
    ['a set that fills a leaf', 400],
    ['a large set', 1200],
  ])('in %s', (_name, count) => {
    restoreLimits = useLimits({ expirePerEntryMax: 1 });
    const model = new Model([
      ...colliding,
      ...Array.from({ length: count }, (_, at) => String(at)),
    ]);
    const steps = byTier({ usual: 60_000, full: 1_000_000 }) / (count + 200);
    for (let step = 0; step < steps; step++) model.step();
    const { machine, keys } = model;
    expect(digestOf(restored(machine))).toBe(digestOf(machine));
    expect(blocksWithout(machine, [...keys.keys(), 'copy'])).toBe(0);
    expect(machine.machine.keyspace.expiry.nextDueMs()).toBe(0);
  });
});

it('HSCAN also skips the expired fields that have yet to be removed', () => {
  restoreLimits = useLimits({ expirePerEntryMax: 1 });
  const machine = start();
  const value = 'x'.repeat(70);
  machine.run('HSET', 'h', 'a', value);
  machine.run('HSETEX', 'h', 'PX', '5', 'FIELDS', '3', 'b', '1', 'c', '2', 'd', '3');
  machine.nowMs += 5;
  expect(stringsOf(machine.run('HSCAN', 'h', '0')).slice(2)).toEqual(['a', value]);
});

it('reports the events of Redis, and deletes a set whose last member expires', () => {
  const machine = start();
  const events: string[] = [];
  machine.machine.keyspace.listen({
    event: (kind, name) => void (kind !== 'n' && events.push(`${kind} ${name}`)),
    fieldEvent: (_kind, _name, _key, _database, members) =>
      void events.push(members.map((member) => Buffer.from(member)).join()),
    settled: () => {},
  });
  const eventsOf = (line: string) => {
    machine.run(...line.split(' '));
    return events.splice(0).join('; ');
  };
  expect(eventsOf('SADDEX s PX 9 MEMBERS 3 a b c')).toBe('s sadd; a,b,c; s sexpire; a,b,c');
  expect(eventsOf('SADDEX s KEEPTTL MEMBERS 1 a')).toBe('');
  expect(eventsOf('SPERSIST s MEMBERS 2 a x')).toBe('s spersist; a');
  expect(eventsOf('SEXPIRE s 0 MEMBERS 1 a')).toBe('s srem; a');
  expect(eventsOf('SMOVE s t b')).toBe('s srem; s sadd; s sexpire');
  expect(eventsOf('SADD u b')).toBe('s sadd');
  expect(eventsOf('SMOVE u t b')).toBe('s srem; g del; s spersist');
  machine.nowMs += 9;
  expect(eventsOf('DBSIZE')).toBe('s sexpired; c; g del');
});

it('a script that hits a limit leaves the TTLs as they were', () => {
  restoreLimits = useLimits({ scriptStepsMax: 10_000 });
  const machine = start();
  machine.run('SADDEX', 's', 'PX', '50', ...list(['a']));
  const calls =
    "redis.call('SPERSIST', 's', 'MEMBERS', 1, 'a') " +
    "redis.call('SADDEX', 's', 'PX', 9, 'MEMBERS', 1, 'b')";
  expect(machine.run('EVAL', `${calls} while true do end`, '0')).toMatch(/^-/);
  expect(integers(machine.run('SPTTL', 's', ...list(['a', 'b'])))).toEqual([50, -2]);
  machine.nowMs += 50;
  expect(machine.run('EXISTS', 's')).toBe(':0\r\n');
});

it('a set whose TTLs were removed costs as much as one that never had any', () => {
  const machine = start();
  const members = Array.from({ length: 1000 }, (_, at) => `m${at}`);
  machine.run('SADD', 'a', ...members);
  machine.run('SADDEX', 'b', 'EX', '9', ...list(members));
  machine.run('SPERSIST', 'b', ...list(members));
  expect(machine.runSub('memory|usage', 'b')).toBe(machine.runSub('memory|usage', 'a'));
});

describe('RESTORE', () => {
  const member = dumpedString(Buffer.from('a'));
  const payload = (timeMs: number, count: number, ...members: Uint8Array[]) =>
    Buffer.from(dumpOf(35, [dumpedTime(timeMs), Uint8Array.of(count), ...members])).toString(
      'latin1',
    );
  const timed = [Uint8Array.of(1), ...member];

  it('refuses TTLs until all nodes know them', () => {
    const valid = payload(4e12, 1, ...timed);
    expect(start().run('RESTORE', 's', '0', valid)).toBe('+OK\r\n');
    expect(start(Level.memberTtls - 1).run('RESTORE', 's', '0', valid)).toContain(
      'sets whose members expire',
    );
  });

  it.each([
    ['a time that is too late', payload(2 ** 46, 1, ...timed)],
    ['a repeated member', payload(4e12, 2, ...timed, ...timed)],
    ['a missing member', payload(4e12, 2, ...timed)],
    ['no members', payload(4e12, 0)],
  ])('refuses a payload with %s', (_name, damaged) => {
    expect(start().run('RESTORE', 's', '0', damaged)).toBe('-ERR Bad data format\r\n');
  });
});
