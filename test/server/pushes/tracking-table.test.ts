import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { serverLimits } from '../../../src/server/limits.js';
import { TrackingTable } from '../../../src/server/pushes/tracking-table.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';

describe('the table of client tracking', () => {
  it('gives the holders of a key once', () => {
    const table = new TrackingTable();
    for (const id of [1, 1, 2, 3, 2]) table.add('k', id);
    table.add('other', 1);
    expect([table.size, table.items]).toEqual([2, 4]);
    expect([...table.take('k')]).toEqual([1, 2, 3]);
    expect([...table.take('k')]).toEqual([]);
    expect([...table.take('other')]).toEqual([1]);
    expect([table.size, table.items, table.bytes]).toEqual([0, 0, 0]);
  });

  it('names the oldest key first, also after others went and came back', () => {
    const table = new TrackingTable();
    for (const key of ['a', 'b', 'c', 'd']) table.add(key, 1);
    expect(table.first()).toBe('a');
    table.take('a');
    table.take('b');
    table.add('a', 1);
    const order: string[] = [];
    for (let key = table.first(); key !== null; key = table.first()) {
      order.push(key);
      table.take(key);
    }
    expect(order).toEqual(['c', 'd', 'a']);
    table.add('e', 1);
    expect(table.first()).toBe('e');
  });

  it('sweeps away what clients left behind that are gone, and counts rightly', () => {
    const table = new TrackingTable();
    const random = new Prng();
    random.seed(7);
    const keys = 3 * serverLimits.trackingSweepKeys;
    for (let id = 1; id <= 4; id++) {
      for (let at = 0; at < keys; at++) if (random.next() % 2 === 0) table.add(`k${at}`, id);
    }
    const before = table.items;
    table.sweep(() => false);
    expect(table.items).toBe(before);
    table.left();
    for (let step = 0; step < 4; step++) table.sweep((id) => id === 3);
    const left: number[] = [];
    for (let at = 0; at < keys; at++) left.push(...table.take(`k${at}`));
    expect(new Set(left)).toEqual(new Set([3]));
    expect([table.size, table.items, table.bytes]).toEqual([0, 0, 0]);
  });

  it('keeps nothing of keys that came and went below the bound', { tags: 'release' }, () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const heapBytes = () => {
      collect();
      return process.memoryUsage().heapUsed;
    };
    const table = new TrackingTable();
    const before = heapBytes();
    for (let at = 0; at < 400_000; at++) {
      table.add(`key ${at}`, 1);
      table.take(`key ${at - 100}`);
      if (at % 10_000 === 0) table.sweep(() => true);
    }
    expect(table.size).toBe(100);
    expect(heapBytes() - before).toBeLessThan(10 * 1024 * 1024);
    expect(table.first()).toBe('key 399900');
  });
});
