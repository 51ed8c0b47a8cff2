/** What a near cache holds when there is more than fits. */
import { expect, it } from 'vitest';
import { Entries } from '../../../src/client/near/entries.js';
import { Entry } from '../../../src/client/near/entry.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';

const place = { index: 1, nth: 1 };
const entryOf = (key: string, charge = 100) =>
  new Entry({ key, value: key, position: place, readAtMs: 0, charge });

/** So many of the keys were held when they were read. */
function hitsOf(entriesMax: number, keys: Iterable<string>): number {
  const entries = new Entries({ entriesMax, bytesMax: 1e9 }, () => {});
  let hits = 0;
  for (const key of keys) {
    const entry = entries.get(key);
    if (entry === undefined) entries.put(entryOf(key));
    else {
      hits++;
      entries.use(entry);
    }
  }
  return hits;
}

/** The same for the key whose last use is longest ago. */
function hitsOfOldestOut(entriesMax: number, keys: Iterable<string>): number {
  const held = new Set<string>();
  let hits = 0;
  for (const key of keys) {
    if (held.delete(key)) hits++;
    held.add(key);
    if (held.size > entriesMax) held.delete(held.values().next().value!);
  }
  return hits;
}

/** Few keys are read often; now and then somebody goes through many others once. */
function* mixed(reads: number): Generator<string> {
  const random = new Prng();
  random.seed(1);
  for (let at = 0; at < reads; at++) {
    if (at % 5000 < 1500) yield `once:${at}`;
    else yield `often:${Math.floor((random.next() / 2 ** 32) ** 4 * 5000)}`;
  }
}

function* loop(keys: number, rounds: number): Generator<string> {
  for (let at = 0; at < keys * rounds; at++) yield `loop:${at % keys}`;
}

it('keeps useful entries while many others are read once', () => {
  expect(hitsOf(500, mixed(100_000))).toBeGreaterThan(hitsOfOldestOut(500, mixed(100_000)) * 1.05);
});

it('keeps a part of a loop that is larger than its limit', () => {
  expect(hitsOfOldestOut(1000, loop(1500, 30))).toBe(0);
  expect(hitsOf(1000, loop(1500, 30))).toBeGreaterThan(1500 * 30 * 0.2);
});

it('stays within both limits', () => {
  const random = new Prng();
  random.seed(2);
  const left: string[] = [];
  const bounds = { entriesMax: 50, bytesMax: 10_000 };
  const entries = new Entries(bounds, ({ key }) => left.push(key));
  const there = new Map<string, number>();
  for (let at = 0; at < 20_000; at++) {
    const key = `k${random.next() % 200}`;
    const charge = 50 + (random.next() % (at % 100 === 0 ? 12_000 : 900));
    const known = entries.get(key);
    if (known !== undefined && random.next() % 4 === 0) entries.delete(known);
    else if (entries.put(entryOf(key, charge))) there.set(key, charge);
    for (const key of left.splice(0)) if (entries.get(key) === undefined) there.delete(key);
    expect(entries.size).toBeLessThanOrEqual(bounds.entriesMax);
    expect(entries.bytes).toBeLessThanOrEqual(bounds.bytesMax);
  }
  expect(entries.size).toBe(there.size);
  expect(entries.bytes).toBe([...there.values()].reduce((sum, charge) => sum + charge, 0));
  entries.clear();
  expect([entries.size, entries.bytes]).toEqual([0, 0]);
});
