/**
 * Random commands on hashes whose fields expire, compared with maps, while time passes and keys
 * share trees after COPY. In the end all memory must be free.
 */

import { afterEach, expect, it } from 'vitest';
import { newestLevel } from '../../../../src/levels.js';
import { useLimits } from '../../../harness/sim/profile.js';
import { byTier } from '../../../harness/tiers/by-tier.js';
import { CommandMachine } from '../../command-machine.js';
import { random } from '../../keyspace/keyspace-helpers.js';
import { stringsOf } from '../../long-replies.js';
import { blocksWithout } from '../../used-blocks.js';

interface Field {
  readonly value: string;
  /** The time at which the field expires, or infinite. */
  readonly dueMs: number;
}

type Fields = Map<string, Field>;

const never = Number.POSITIVE_INFINITY;
let restoreLimits = () => {};
afterEach(() => restoreLimits());

class Model {
  readonly machine = new CommandMachine([['level', String(newestLevel())]]);
  readonly keys = new Map<string, Fields>();
  private readonly below: (most: number) => number;

  constructor(
    seed: number,
    private readonly fieldCount: number,
  ) {
    this.below = random(seed);
  }

  private integer(...words: string[]): number {
    return Number(/^(?:\*1\r\n)?:(-?\d+)\r\n$/.exec(this.machine.run(...words))?.[1]);
  }

  step(): void {
    const { below, machine } = this;
    if (below(10) === 0) machine.nowMs += below(40);
    this.dropExpired();
    const [key, other] = [`h${below(4)}`, `h${below(4)}`];
    const name = `field:${below(this.fieldCount)}`.padEnd(below(60) === 0 ? 400 : 0, '.');
    const fields = this.keys.get(key) ?? new Map<string, Field>();
    const field = fields.get(name);
    const ttl = 1 + below(400);
    const chance = below(100);
    if (chance < 20) {
      const value = 'v'.repeat(below(below(50) === 0 ? 900 : 20));
      expect(this.integer('HSET', key, name, value)).toBe(field === undefined ? 1 : 0);
      this.set(key, fields, name, { value, dueMs: never });
    } else if (chance < 50) {
      const value = String(below(1000));
      this.machine.run('HSETEX', key, 'PX', String(ttl), 'FIELDS', '1', name, value);
      this.set(key, fields, name, { value, dueMs: machine.nowMs + ttl });
    } else if (chance < 70) this.expire(key, fields, name, ttl);
    else if (chance < 75) {
      const has = field !== undefined && field.dueMs !== never;
      const reply = this.integer('HPERSIST', key, 'FIELDS', '1', name);
      expect(reply).toBe(field === undefined ? -2 : has ? 1 : -1);
      if (has) fields.set(name, { ...field, dueMs: never });
    } else if (chance < 82) {
      expect(this.integer('HDEL', key, name)).toBe(field === undefined ? 0 : 1);
      this.delete(key, fields, name);
    } else if (chance < 88) {
      const left =
        field === undefined ? -2 : field.dueMs === never ? -1 : field.dueMs - machine.nowMs;
      expect(this.integer('HPTTL', key, 'FIELDS', '1', name)).toBe(left);
    } else if (chance < 98 || !this.keys.has(key) || key === other) this.check(key);
    else if (chance < 99) {
      machine.run('COPY', key, other, 'REPLACE');
      this.keys.set(other, new Map(fields));
    } else {
      machine.run('RENAME', key, other);
      this.keys.set(other, fields);
      this.keys.delete(key);
    }
  }

  private expire(key: string, fields: Fields, name: string, ttl: number): void {
    const field = fields.get(name);
    const dueMs = this.machine.nowMs + ttl;
    const [condition, allowed] = [
      ['NX', field?.dueMs === never],
      ['XX', field?.dueMs !== never],
      ['GT', field !== undefined && field.dueMs !== never && dueMs > field.dueMs],
      ['LT', field !== undefined && dueMs < field.dueMs],
    ][this.below(4)] as [string, boolean];
    const reply = this.integer('HPEXPIRE', key, String(ttl), condition, 'FIELDS', '1', name);
    expect(reply).toBe(field === undefined ? -2 : allowed ? 1 : 0);
    if (field !== undefined && allowed) fields.set(name, { ...field, dueMs });
  }

  private set(key: string, fields: Fields, name: string, field: Field): void {
    this.keys.set(key, fields.set(name, field));
  }

  private delete(key: string, fields: Fields, name: string): void {
    fields.delete(name);
    if (fields.size === 0) this.keys.delete(key);
  }

  private dropExpired(): void {
    for (const [key, fields] of this.keys) {
      for (const [name, { dueMs }] of fields) {
        if (dueMs <= this.machine.nowMs) this.delete(key, fields, name);
      }
    }
  }

  private check(key: string): void {
    const fields = this.keys.get(key) ?? new Map<string, Field>();
    expect(this.integer('HLEN', key)).toBe(fields.size);
    if (this.below(20) > 0) return;
    expect(stringsOf(this.machine.run('HKEYS', key)).sort()).toEqual([...fields.keys()].sort());
  }
}

it.each(
  byTier({ quick: 2 }, [
    ['a few fields', 30, 1000],
    ['fields that fill a leaf', 700, 1000],
    ['many fields', 5000, 1000],
    ['many fields that are removed slowly', 3000, 2],
  ]),
)('%s expire one by one, and leave no memory behind', (_name, fieldCount, expirePerEntryMax) => {
  restoreLimits = useLimits({ expirePerEntryMax });
  const model = new Model(fieldCount, fieldCount);
  for (let step = 0; step < byTier({ usual: 8000, full: 50_000 }); step++) model.step();
  const { machine, keys } = model;
  const { keyspace } = machine.machine;
  while (keyspace.expiry.isOwed) machine.run('DBSIZE');
  const hasTimes = [...keys.values()].some((fields) =>
    [...fields.values()].some(({ dueMs }) => dueMs !== never),
  );
  expect(keyspace.expiry.nextDueMs() > 0).toBe(hasTimes);
  expect(blocksWithout(machine, keys.keys())).toBe(0);
  expect(keyspace.expiry.nextDueMs()).toBe(0);
});
