/**
 * Random commands on hashes and sets that share their trees after COPY, compared with maps. In the
 * end all memory must be free.
 */

import { expect, it } from 'vitest';
import { newestLevel } from '../../../src/levels.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { CommandMachine } from '../command-machine.js';
import { random } from '../keyspace/keyspace-helpers.js';
import { blocksWithout } from '../used-blocks.js';

/** The members of a set have empty values. */
type Members = Map<string, string>;

class Model {
  readonly machine = new CommandMachine([['level', String(newestLevel())]]);
  readonly keys = new Map<string, Members>();
  private readonly below: (most: number) => number;

  constructor(
    seed: number,
    private readonly memberCount: number,
  ) {
    this.below = random(seed);
  }

  step(): void {
    const { below, keys, machine } = this;
    const isSet = below(2) === 0;
    const [key, other] = [this.key(isSet), this.key(isSet)];
    const name = this.member();
    const members = keys.get(key) ?? new Map();
    const chance = below(100);
    if (chance < 60) this.add(isSet, key, name);
    else if (chance < 80) {
      expect(machine.run(isSet ? 'SREM' : 'HDEL', key, name)).toBe(
        members.delete(name) ? ':1\r\n' : ':0\r\n',
      );
      if (members.size === 0) keys.delete(key);
    } else if (key === other) return;
    else if (chance < 90) {
      const copied = machine.run('COPY', key, other, 'REPLACE');
      expect(copied).toBe(keys.has(key) ? ':1\r\n' : ':0\r\n');
      if (keys.has(key)) keys.set(other, new Map(members));
    } else if (chance < 93) {
      if (!keys.has(key)) return;
      machine.run('RENAME', key, other);
      keys.set(other, members);
      keys.delete(key);
    } else if (chance < 95) {
      machine.run('DEL', key);
      keys.delete(key);
    } else if (isSet && chance < 98) this.move(key, other, name);
    else if (isSet) {
      machine.run('SUNIONSTORE', key, key, other);
      const union = new Map([...members, ...(keys.get(other) ?? [])]);
      if (union.size > 0) keys.set(key, union);
    }
  }

  private key(isSet: boolean): string {
    return `${isSet ? 'set' : 'hash'}:${this.below(4)}`;
  }

  private member(): string {
    const member = `member:${this.below(this.memberCount)}`;
    return this.below(50) === 0 ? member.padEnd(400, '.') : member;
  }

  private add(isSet: boolean, key: string, name: string): void {
    const members = this.keys.get(key) ?? new Map();
    const value = isSet ? '' : String(this.below(1000));
    const words = isSet ? ['SADD', key, name] : ['HSET', key, name, value];
    expect(this.machine.run(...words)).toBe(members.has(name) ? ':0\r\n' : ':1\r\n');
    this.keys.set(key, members.set(name, value));
  }

  private move(key: string, other: string, name: string): void {
    const members = this.keys.get(key);
    const isHeld = members?.delete(name) ?? false;
    expect(this.machine.run('SMOVE', key, other, name)).toBe(isHeld ? ':1\r\n' : ':0\r\n');
    if (!isHeld) return;
    this.keys.set(other, (this.keys.get(other) ?? new Map()).set(name, ''));
    if (members!.size === 0) this.keys.delete(key);
  }

  check(): void {
    for (const [key, members] of this.keys) {
      const isSet = key.startsWith('set');
      const reply = this.machine.run(isSet ? 'SMEMBERS' : 'HGETALL', key);
      const strings = reply.split('\r\n').filter((_, at) => at > 0 && at % 2 === 0);
      const expected = isSet ? [...members.keys()] : [...members].flat();
      expect(strings.sort()).toEqual(expected.sort());
    }
    expect(this.machine.run('DBSIZE')).toBe(`:${this.keys.size}\r\n`);
  }
}

it.each(
  byTier({ quick: 1 }, [
    ['a few members', 30],
    ['members that fill a leaf', 500],
    ['many members', 5000],
  ]),
)('keys with %s change alone after COPY, and leave no memory behind', (_name, memberCount) => {
  const model = new Model(memberCount, memberCount);
  for (let step = 1; step <= byTier({ quick: 2000, usual: 8000, full: 50_000 }); step++) {
    model.step();
    if (step % 1000 === 0) model.check();
  }
  expect(blocksWithout(model.machine, model.keys.keys())).toBe(0);
});
