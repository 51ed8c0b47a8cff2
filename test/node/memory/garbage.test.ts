/** Garbage stays within its share, without more collections than needed. */
import { expect, it } from 'vitest';
import { MiB } from '../../../src/limits.js';
import { Garbage } from '../../../src/node/memory/garbage.js';
import { HeavyLoad } from '../../../src/node/memory/garbage-limits.js';
import { planMemory } from '../../../src/node/memory/plan.js';

/** Sizes are in MiB. */
function start(limit: number, given: Partial<typeof usual> = {}) {
  const now = { ...usual, ...given };
  const done: string[] = [];
  const timers = new Map<number, () => void>();
  const every = (ms: number, run: () => void) => {
    timers.set(ms, run);
    return () => void timers.delete(ms);
  };
  const size = { limitBytes: limit * MiB, ioProcesses: 0, hasSmallReserve: now.hasSmallReserve };
  let faults = 0;
  const garbage = new Garbage(
    { every, nextIteration: (run) => run() },
    {
      residentBytes: () => now.resident * MiB,
      objectBytes: () => 0,
      bufferBytes: () => (now.buffers + now.copies + now.held) * MiB,
      countsResizableBuffers: true,
      youngSpaceBytes: () => now.young * MiB,
      pageFaults: () => (now.isHeavy ? ++faults * 1e6 : 0),
      utilization: () => now.utilization,
      collectYoung: () => done.push('young'),
      collect: () => done.push('all'),
      collectAndShrink: () => done.push('shrunk'),
      trimAllocator: () => done.push('trimmed'),
      collectInSteps: async () => done.push('in steps'),
      letYoungSpaceGrow: (mayGrow) => mayGrow || done.push('fixed'),
      letBuffersGrow: (mayGrow) => mayGrow && done.push('buffers may grow'),
      keepReleasedMemory: () => {},
      limitReleasedMemory: () => done.push('limited'),
      free: () => {},
    },
    {
      shares: () => planMemory(size, { maxmemory: 0, clientsBytes: 32 * MiB }),
      hasSmallReserve: () => now.hasSmallReserve,
      isLoading: () => now.isLoading,
      heldBytes: () => now.held * MiB,
      flushedBytes: () => now.flushed * MiB,
      suddenCopyBytes: () => now.sudden * MiB,
      freeSpareBuffers: () => done.push('no spares'),
      uncollectedBytes: () => now.copies * MiB,
    },
  );
  const grow = (what: 'buffers' | 'copies' | 'held' | 'resident', steps: number) => {
    for (let step = 0; step < steps; step++, now[what]++) timers.get(100)!();
    return done;
  };
  return { grow, timers, garbage, now, done };
}

const usual = {
  resident: 150,
  buffers: 0,
  copies: 0,
  held: 0,
  flushed: 0,
  sudden: 0,
  young: 2,
  utilization: 1,
  isHeavy: true,
  isLoading: false,
  hasSmallReserve: false,
};

it.each([
  ['near the limit', 512, { resident: 420 }, ['young', 'young', 'all']],
  ['far from the limit', 512, {}, []],
  ['with time to spare', 512, { isHeavy: false }, ['young', 'young']],
  ['with much space for young objects', 512, { young: 16 }, ['fixed']],
  ['with as much in a large node', 8192, { young: 16 }, []],
  ['with so much that V8 would mark all the time', 8192, { young: 32 }, ['fixed']],
])('saves as much memory as is needed %s', (_, limit, given, expected) => {
  expect(start(limit, given).grow('buffers', 20)).toEqual(expected);
});

it.each([
  [420, ['fixed', 'shrunk', 'trimmed', 'shrunk', 'trimmed']],
  [150, ['fixed']],
])('within a command, at %i of 512 MiB, does %j', (resident, expected) => {
  const { garbage, now, done } = start(512, { resident });
  for (; now.resident < resident + 24; now.resident += 4) garbage.checkWithinCommand();
  expect(done).toEqual(expected);
});

it.each([
  [420, ['fixed', 'shrunk', 'trimmed']],
  [150, ['fixed']],
])('before a large allocation, at %i of 512 MiB, does %j', (resident, expected) => {
  const { garbage, done } = start(512, { resident });
  garbage.checkWithinCommand();
  done.splice(1);
  garbage.checkWithinCommand(30 * MiB);
  expect(done).toEqual(expected);
});

it('bounds the garbage while the log is loaded', () => {
  expect(start(256, { isLoading: true }).grow('buffers', 30)).toContain('all');
});

it('lets buffers grow without collections of V8 only while the data is loaded', () => {
  expect(start(8192, { isLoading: true }).grow('buffers', 1)).toEqual(['buffers may grow']);
  expect(start(8192).grow('buffers', 1)).toEqual([]);
});

it('does not take the copies of a snapshot for garbage', () => {
  expect(start(512, { resident: 400 }).grow('copies', 100)).toEqual([]);
});

it('does not take new pages of the keyspace for young buffers', () => {
  expect(start(512, { isHeavy: false }).grow('held', 30)).toEqual([]);
});

it('collects no young buffers until a collection in steps has ended', async () => {
  const { grow, now } = start(8192, { isHeavy: false, held: 100 });
  grow('buffers', 1);
  now.held = 0;
  expect(grow('buffers', 10)).toEqual(['in steps']);
  await Promise.resolve();
  expect(grow('buffers', 10)).toEqual(['in steps', 'young']);
});

it('collects young objects once if two rules want that in the same check', () => {
  const { grow, now } = start(8192, { isHeavy: false, utilization: 0 });
  grow('buffers', 1);
  now.buffers += 10;
  expect(grow('buffers', 1)).toEqual(['young']);
});

it('checks more often only while memory is short', () => {
  const { grow, timers, now } = start(512, { resident: 420 });
  grow('buffers', 1);
  expect(timers.has(10)).toBe(true);
  now.resident = 150;
  grow('buffers', 1);
  expect(timers.has(10)).toBe(false);
});

it.each([
  ['long values', 50, [1]],
  ['nothing else', 40, []],
])('released memory is kept from the first time of %s on', (_, step, expected) => {
  const found: number[] = [];
  let check = 0;
  const load = new HeavyLoad(() => found.push(check));
  for (; check < 30; check++) load.check((check * step * MiB) / 4096);
  expect(found).toEqual(expected);
});

it.each([
  [80, ['trimmed'], ['trimmed', 'in steps']],
  [3, [], []],
])('makes up for %i MiB of flushed keys that a snapshot keeps', (flushed, during, after) => {
  const { grow, now } = start(512);
  now.flushed = flushed;
  expect(grow('copies', 5)).toEqual(during);
  now.flushed = 0;
  expect(grow('copies', 5)).toEqual(after);
});

it('has the allocator return the gaps of freed buffers, once they add up', () => {
  const { garbage, grow } = start(8192, {});
  garbage.free(new ArrayBuffer(20 * MiB));
  expect(grow('held', 3)).toEqual([]);
  garbage.free(new ArrayBuffer(20 * MiB));
  expect(grow('held', 3)).toEqual(['trimmed']);
});

it.each([
  ['far from the limit', 512, 300, ['limited']],
  ['near the limit', 512, 435, ['limited', 'trimmed']],
  ['within the garbage share', 512, 480, ['limited', 'trimmed', 'trimmed', 'trimmed']],
  ["with space for glibc's free pages", 2048, 300, []],
])('with a small reserve, returns free pages as needed %s', (_, limit, resident, expected) => {
  expect(start(limit, { hasSmallReserve: true, resident }).grow('resident', 20)).toEqual(expected);
});

it('with a small reserve, keeps space for what a snapshot may suddenly copy', () => {
  const given = { hasSmallReserve: true, resident: 430 };
  const trims = (sudden: number) =>
    start(512, { ...given, sudden })
      .grow('resident', 15)
      .filter((each) => each === 'trimmed');
  expect([trims(0).length, trims(50).length]).toEqual([0, 2]);
});

it('with a small reserve, returns free pages even while the node is nearly idle', () => {
  const given = { hasSmallReserve: true, resident: 480, utilization: 0 };
  expect(start(512, given).grow('resident', 10)).toContain('trimmed');
});

it.each([
  ['in the lower half of the garbage share', { resident: 390 }, []],
  ['in its upper half', { resident: 480 }, ['no spares', 'all', 'trimmed', 'trimmed']],
  ['with more data than the plan allows', { resident: 600, held: 400 }, []],
])('with the normal reserve, returns only as much memory as needed %s', (_, given, expected) => {
  expect(start(512, { ...given, sudden: 50 }).grow('resident', 20)).toEqual(expected);
});
