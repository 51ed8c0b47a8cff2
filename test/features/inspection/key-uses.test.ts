/** The estimate of how often each key is used, from a sample of the commands. */
import { expect, it } from 'vitest';
import { KeyUses } from '../../../src/features/inspection/key-uses.js';
import { inspectionLimits } from '../../../src/features/inspection/limits.js';
import type { Args } from '../../../src/resp/args.js';
import { commandOf } from '../../../src/resp/words.js';
import { keyspaceSpecs } from '../../../src/statemachine/commands/client-commands.js';
import type { SpecBase } from '../../../src/statemachine/specs/command-spec.js';

const specs = new Map(keyspaceSpecs.map((spec) => [spec.name, spec as SpecBase]));
const client = {};

/** The same numbers in each run, spread evenly from 0 to 1 (mulberry32). */
function randomFrom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

class Traffic {
  nowMs = 0;
  sampled = 0;
  readonly random = randomFrom(7);
  readonly uses = new KeyUses({ monotonicMs: () => this.nowMs }, this.random);

  run(make: () => Args, name: string, isOfConsole = false, database = 0): void {
    if (!this.uses.isSampled()) return;
    this.sampled++;
    this.uses.add(isOfConsole ? { isOfConsole } : client, specs.get(name)!, make(), database);
  }

  pass(seconds: number, perSecond: number, send: () => void): void {
    for (let second = 0; second < seconds; second++) {
      for (let nth = 0; nth < perSecond; nth++) send();
      this.nowMs += 1000;
      this.uses.tick();
    }
  }

  get busiest() {
    return this.uses.answer(0)!;
  }
}

it('finds the busy keys among 200,000, and estimates how busy they are', () => {
  const traffic = new Traffic();
  traffic.pass(60, 50_000, () => {
    const dice = traffic.random();
    if (dice < 0.02) return traffic.run(() => commandOf('GET', 'hot'), 'get');
    if (dice < 0.025) return traffic.run(() => commandOf('SET', 'warm', '1'), 'set');
    traffic.run(() => commandOf('GET', `key:${Math.floor(traffic.random() * 200_000)}`), 'get');
  });
  const { keys, reads, writes } = traffic.busiest;
  expect(keys.slice(0, 2).map(({ key }) => key)).toEqual(['hot', 'warm']);
  const isNear = (value: number, expected: number) =>
    expect(Math.abs(value / expected - 1)).toBeLessThan(0.25);
  isNear(keys[0]!.reads, 1000);
  isNear(keys[1]!.writes, 250);
  isNear(reads + writes, 50_000);
  // All others are used equally, so any of them is far below.
  expect(keys[2]?.reads ?? 0).toBeLessThan(100);
  expect(traffic.sampled).toBeLessThan(1.3 * 60 * inspectionLimits.keyUsesSampledPerSecond);
});

it('is exact while few commands run, and forgets keys that are no longer used', () => {
  const traffic = new Traffic();
  let nth = 0;
  traffic.pass(30, 10, () => traffic.run(() => commandOf('GET', `k${nth++ % 2}`), 'get'));
  const { keys, reads } = traffic.busiest;
  expect(reads).toBeCloseTo(10);
  expect(keys.map(({ reads: each }) => each)).toEqual([expect.closeTo(5), expect.closeTo(5)]);
  traffic.pass(600, 1, () => traffic.run(() => commandOf('SET', 'other', '1'), 'set'));
  expect(traffic.busiest.keys.map(({ key }) => key)).toEqual(['other']);
});

it('takes few samples of a sudden burst, and soon many again of little traffic', () => {
  const traffic = new Traffic();
  traffic.pass(1, 1_000_000, () => traffic.run(() => commandOf('GET', 'k'), 'get'));
  expect(traffic.sampled).toBeLessThan(12 * inspectionLimits.keyUsesSampledPerSecond);
  expect(traffic.busiest.reads).toBeGreaterThan(700_000);
  traffic.pass(2, 0, () => {});
  traffic.sampled = 0;
  traffic.pass(1, 10, () => traffic.run(() => commandOf('GET', 'k'), 'get'));
  expect(traffic.sampled).toBe(10);
});

it('counts all keys of a command, but looks at a part of very many', () => {
  const traffic = new Traffic();
  const many = Array.from({ length: 6400 }, (_, at) => `k${at}`);
  traffic.pass(50, 1, () => traffic.run(() => commandOf('MGET', 'a', 'b'), 'mget'));
  expect(traffic.busiest.keys).toHaveLength(2);
  traffic.pass(50, 1, () => traffic.run(() => commandOf('MGET', ...many), 'mget'));
  expect(traffic.busiest.reads).toBeGreaterThan(3000);
  expect(traffic.busiest.reads).toBeLessThan(6400);
});

it('tells reads from writes, databases apart, and leaves out reads of the console', () => {
  const traffic = new Traffic();
  traffic.run(() => commandOf('COPY', 'from', 'to'), 'copy');
  traffic.run(() => commandOf('GET', 'shown'), 'get', true);
  traffic.run(() => commandOf('SET', 'edited', '1'), 'set', true);
  traffic.run(() => commandOf('GET', 'there'), 'get', false, 3);
  expect(traffic.busiest.keys).toEqual([
    { key: 'from', reads: 1, writes: 0 },
    { key: 'to', reads: 0, writes: 1 },
    { key: 'edited', reads: 0, writes: 1 },
  ]);
  expect(traffic.uses.answer(3)!.keys).toEqual([{ key: 'there', reads: 1, writes: 0 }]);
  expect(traffic.uses.answer('0')).toBeUndefined();
});

it('remembers a limited number of keys, and none with a very long name', () => {
  const traffic = new Traffic();
  let nth = 0;
  traffic.pass(1, 400, () => traffic.run(() => commandOf('GET', 'often'), 'get'));
  traffic.pass(20, 400, () => traffic.run(() => commandOf('GET', `once${nth++}`), 'get'));
  traffic.run(() => commandOf('GET', 'x'.repeat(inspectionLimits.keyUsesNameBytesMax + 1)), 'get');
  const { keys } = traffic.busiest;
  expect(keys).toHaveLength(inspectionLimits.keyUsesReportedMax);
  expect(keys[0]!.key).toBe('often');
  expect(keys.some(({ key }) => key.startsWith('x'))).toBe(false);
});

it('counts no reads of the stream of changes, which is no key', () => {
  const traffic = new Traffic();
  const spec = {
    ...specs.get('get')!,
    keys: { first: 1, last: 1, step: 1, isFree: (args: Args, at: number) => args.is(at, 'FEED') },
  };
  for (const key of ['feed', 'key']) traffic.uses.add(client, spec, commandOf('get', key), 0);
  expect(traffic.busiest.keys.map(({ key }) => key)).toEqual(['key']);
});
