/** When a node collects its whole heap. */
import { expect, it } from 'vitest';
import { GrowthLimit, ShrinkLimit } from '../../../src/node/memory/garbage-limits.js';

const MiB = 1024 * 1024;

/** Memory with garbage in it, which a collection releases. */
class Memory {
  used = 50;
  /** The part of it that the node knows as keys and indexes. */
  held = 0;
  garbage = 0;
  /** Garbage that a collection of young objects releases. */
  young = 0;
  collections = 0;
  youngCollections = 0;
  /** Number of collections in small steps that have begun. */
  begun = 0;
  readonly limit = new GrowthLimit(
    () => (this.used + this.garbage + this.young) * MiB,
    () => {
      this.garbage = 0;
      this.collections++;
    },
    async () => {
      this.begun++;
      await null;
      this.garbage = 0;
    },
    () => {
      this.young = 0;
      this.youngCollections++;
    },
  );

  idle(checks: number): void {
    for (let check = 0; check < checks; check++) this.limit.check(true);
  }

  /** Adds 1 MiB of young garbage before each idle check. */
  allocate(checks: number): void {
    for (let check = 0; check < checks; check++) {
      this.young++;
      this.idle(1);
    }
  }

  /** Adds garbage in steps of 1 MiB, and returns how much there was at most. */
  waste(mebibytes: number, isIdle = false): number {
    let most = 0;
    for (let i = 0; i < mebibytes; i++) {
      this.garbage++;
      most = Math.max(most, this.garbage);
      this.limit.check(isIdle, this.held * MiB);
    }
    return most;
  }
}

it('collects garbage after 64 MiB, or an eighth of what a larger node uses', () => {
  const memory = new Memory();
  expect(memory.waste(1000)).toBe(65);
  memory.used = 8000;
  memory.waste(1);
  expect(memory.waste(10_000)).toBe(1001);
});

it('returns to the small limit after a moment in which much was in use', () => {
  const memory = new Memory();
  memory.used = 800;
  memory.waste(1);
  memory.used = 50;
  expect(memory.waste(1000)).toBeLessThanOrEqual(66);
});

it('does not collect again and again while all of the memory is in use', () => {
  const memory = new Memory();
  memory.waste(1);
  for (let i = 0; i < 1000; i++) {
    memory.used++;
    memory.waste(0);
  }
  memory.waste(1);
  expect(memory.collections).toBe(1);
});

it('does not take new keys and indexes for garbage', () => {
  const memory = new Memory();
  [memory.used, memory.held] = [350, 300];
  expect([memory.waste(64), memory.collections]).toEqual([64, 0]);
  expect(memory.waste(1000)).toBe(65);
});

it('does not pause for keys and indexes that were just added and released again', () => {
  const memory = new Memory();
  [memory.used, memory.held] = [350, 300];
  memory.waste(1);
  [memory.used, memory.held, memory.garbage] = [50, 0, 300];
  expect([memory.waste(64), memory.collections]).toEqual([364, 0]);
  expect([memory.waste(1), memory.collections]).toEqual([365, 1]);
  expect(memory.waste(1000)).toBe(65);
});

it('returns to the small limit when released keys have been collected', async () => {
  const memory = new Memory();
  [memory.used, memory.held] = [2050, 2000];
  memory.waste(1);
  [memory.used, memory.held, memory.garbage] = [52, 0, 2000];
  memory.waste(1);
  await memory.limit.collectShrunk();
  expect(memory.collections).toBe(0);
  expect(memory.waste(1000)).toBe(65);
});

it('collects in small steps after an eighth of that, while the node is idle', async () => {
  const memory = new Memory();
  memory.waste(8, true);
  expect(memory.begun).toBe(0);
  memory.waste(10, true);
  expect(memory.begun).toBe(1);
  await new Promise(setImmediate);
  memory.waste(10, true);
  expect([memory.begun, memory.collections]).toEqual([2, 0]);
});

it('does not mark the heap for young garbage, until half of the limit has survived', () => {
  const memory = new Memory();
  memory.allocate(90);
  expect([memory.youngCollections, memory.begun]).toEqual([10, 0]);
  memory.garbage = 3;
  memory.allocate(61);
  expect([memory.youngCollections, memory.begun]).toEqual([20, 0]);
  memory.garbage = 4;
  memory.allocate(5);
  expect([memory.youngCollections, memory.begun]).toEqual([21, 1]);
});

it('finds old objects that have died, although a light load never ends', () => {
  const memory = new Memory();
  [memory.used, memory.garbage] = [10, 40];
  memory.allocate(31 * 9);
  expect([memory.youngCollections, memory.begun]).toEqual([30, 1]);
});

it('collects once more when the node has been idle for 15 seconds, and then rests', async () => {
  const memory = new Memory();
  memory.waste(10, true);
  await new Promise(setImmediate);
  memory.idle(149);
  expect(memory.begun).toBe(1);
  memory.idle(1);
  await new Promise(setImmediate);
  memory.idle(1000);
  expect([memory.begun, memory.collections]).toEqual([2, 0]);
});

/** Returns the sizes at which a collection begins. Each size lasts for this number of checks. */
function collectedAt(mebibytes: readonly number[], checks: number): number[] {
  let held = 0;
  const found: number[] = [];
  const limit = new ShrinkLimit(
    () => held * MiB,
    () => found.push(held),
    () => {},
  );
  for (held of mebibytes) for (let check = 0; check < checks; check++) limit.check(true);
  return found;
}

it('collects when the keyspace has stopped shrinking, and not for small changes', () => {
  expect(collectedAt([100, 1000, 970, 1000, 20, 18, 10], 11)).toEqual([20, 10]);
  expect(collectedAt([40, 30, 20, 10, 10], 6)).toEqual([10]);
});

it('collects two arenas at a time while a large keyspace shrinks', () => {
  const sizes = Array.from({ length: 8 }, (_, arenas) => 8000 - 32 * arenas);
  expect(collectedAt(sizes, 2)).toEqual([7936, 7872, 7808]);
});

it('trims the allocator once after the keyspace has shrunk, as soon as the node is idle', () => {
  const done: string[] = [];
  let held = 0;
  const limit = new ShrinkLimit(
    () => held * MiB,
    () => done.push('collected'),
    () => done.push('trimmed'),
  );
  const hold = (mebibytes: number, checks: number, isIdle: boolean) => {
    held = mebibytes;
    for (let check = 0; check < checks; check++) limit.check(isIdle);
    return done.splice(0);
  };
  expect(hold(1000, 50, true)).toEqual([]);
  expect(hold(500, 5, true)).toEqual(['collected']);
  expect(hold(100, 50, false)).toEqual(['collected']);
  expect(hold(100, 50, true)).toEqual(['trimmed']);
});
