import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import { TgError } from '../../../src/errors.js';
import {
  decodeTouches,
  encodeTouches,
  MissCollector,
  TouchCollector,
} from '../../../src/statemachine/entries/touches.js';
import { Keyspace } from '../../../src/statemachine/keyspace/keyspace.js';
import { find, put } from '../keyspace/keyspace-helpers.js';

function full(): Keyspace {
  const keyspace = new Keyspace();
  keyspace.configure({ maxmemory: 0, maxkeys: 10, policy: 'allkeys-tlru' });
  for (let at = 0; at < 10; at++) put(keyspace, `k${at}`);
  return keyspace;
}

describe('TouchCollector', () => {
  it('records each slot once per window and returns them sorted', () => {
    const keyspace = full();
    const collector = new TouchCollector();
    for (const slot of [7, 2, 7, 5, 2]) collector.note(keyspace, slot);
    expect([...collector.drain(keyspace)]).toEqual([2, 5, 7]);
    expect(collector.drain(keyspace).length).toBe(0);
    collector.note(keyspace, 7);
    expect([...collector.drain(keyspace)]).toEqual([7]);
  });

  it('skips keys with three uses and keys that changed within the window', () => {
    const keyspace = full();
    const collector = new TouchCollector();
    for (let at = 0; at < 3; at++) keyspace.uses.touch(1);
    for (const slot of [0, 1, 2, 3]) collector.note(keyspace, slot);
    keyspace.remove(2);
    put(keyspace, 'takes-slot-2');
    keyspace.remove(3);
    expect([...collector.drain(keyspace)]).toEqual([0]);
  });

  it('works if the keyspace is flushed before the touches are taken', () => {
    const keyspace = full();
    const collector = new TouchCollector();
    for (let slot = 0; slot < 10; slot++) collector.note(keyspace, slot);
    keyspace.databases.flushAll();
    expect(collector.drain(keyspace).length).toBe(0);
  });

  it('has a limited size', () => {
    const collector = new TouchCollector();
    const keyspace = { recordLimit: 10 ** 9, uses: { wantsTouch: () => true }, version: () => 1 };
    for (let slot = 0; slot < agreedLimits.touchRecordsMax + 500; slot++) {
      collector.note(keyspace, slot * 3);
    }
    expect(collector.count).toBe(agreedLimits.touchRecordsMax);
    expect(collector.drain(keyspace).length).toBe(agreedLimits.touchRecordsMax);
  });
});

describe('applyTouches', () => {
  it('counts a use of unchanged keys, and skips slots that were reused', () => {
    const keyspace = full();
    const validAt = keyspace.changes;
    const twice = find(keyspace, 'k3');
    const reused = find(keyspace, 'k4');
    keyspace.remove(reused);
    expect(put(keyspace, 'other')).toBe(reused);
    for (let round = 0; round < 3; round++) {
      keyspace.uses.applyTouches([twice, reused, 5000], validAt);
    }
    expect(keyspace.uses.wantsTouch(twice)).toBe(false);
    expect(keyspace.uses.wantsTouch(reused)).toBe(true);
    for (let round = 0; round < 3; round++) keyspace.uses.applyTouches([reused], keyspace.changes);
    expect(keyspace.uses.wantsTouch(reused)).toBe(false);
  });
});

describe('batch of touches', () => {
  it('is decoded to the same slots', () => {
    fc.assert(
      fc.property(
        fc.uniqueArray(fc.integer({ min: 0, max: 2 ** 30 }), { maxLength: 300 }),
        fc.integer({ min: 0, max: 2 ** 32 - 1 }),
        (numbers, validAt) => {
          const records = Int32Array.from(numbers).sort();
          const bytes = encodeTouches({ validAt, records });
          const framed = new Uint8Array(bytes.length + 4);
          framed.set(bytes, 2);
          expect(decodeTouches(framed, 2, 2 + bytes.length)).toEqual({ validAt, records });
        },
      ),
      { seed: 1 },
    );
  });

  it('takes about a byte per slot if most slots are used', () => {
    const records = Int32Array.from({ length: 1000 }, (_, at) => at * 60);
    expect(encodeTouches({ validAt: 5, records }).length).toBeLessThan(1010);
  });

  it('refuses truncated batches, extra bytes and invalid numbers', () => {
    const bytes = encodeTouches({ validAt: 9, records: Int32Array.from([1, 500, 70_000]) });
    for (let end = 0; end < bytes.length; end++) {
      expect(() => decodeTouches(bytes, 0, end)).toThrow(TgError);
    }
    const longer = new Uint8Array([...bytes, 0]);
    expect(() => decodeTouches(longer, 0, longer.length)).toThrow(TgError);
    expect(() => decodeTouches(new Uint8Array(20).fill(255), 0, 20)).toThrow(TgError);
    const huge = encodeTouches({ validAt: 0, records: new Int32Array(0) });
    huge[1] = 0xff;
    expect(() => decodeTouches(huge, 0, huge.length)).toThrow(TgError);
  });
});

describe('misses', () => {
  it('are bounded, and reported once unless their keys were stored again', () => {
    const ghosts = new Set([-5, 7, 9]);
    const keyspace = { misses: { wantsMiss: (hash: number) => ghosts.has(hash) } };
    const collector = new MissCollector();
    for (let round = 0; round < 5000; round++) {
      for (const hash of [9, 7, 1, -5]) collector.note(keyspace, hash);
    }
    expect(collector.isFull).toBe(true);
    ghosts.delete(7);
    expect([...collector.drain(keyspace)]).toEqual([-5, 9]);
    expect(collector.drain(keyspace)).toHaveLength(0);
  });

  it('follow the slots, and are refused if bytes are missing or left over', () => {
    const roundTrip = fc.property(fc.int32Array({ minLength: 1 }), (missed) => {
      const batch = { validAt: 3, records: Int32Array.of(4), missed };
      const bytes = Uint8Array.of(...encodeTouches(batch), 1);
      expect(decodeTouches(bytes, 0, bytes.length - 1)).toEqual(batch);
      for (const end of [bytes.length - 2, bytes.length]) {
        expect(() => decodeTouches(bytes, 0, end)).toThrow(TgError);
      }
    });
    fc.assert(roundTrip, { seed: 1 });
  });
});
