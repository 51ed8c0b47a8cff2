/** Pages of entries are used again, but never while one of their entries has an owner. */
import fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  allocateWithMargins,
  EntryMemory,
  keepBytes,
  lendBytes,
} from '../../src/codec/entry-memory.js';
import { codecLimits } from '../../src/codec/limits.js';
import { freeBuffers } from '../../src/runtime/free-buffers.js';
import { currentLimits, setLimits } from '../harness/set-limits.js';

const real = currentLimits();
beforeAll(() =>
  setLimits({
    pagedEntryBytesMin: 4,
    entryPageBytes: 100,
    entryPoisonBytes: 1000,
    pooledEntryBytesMax: 300,
    smallEntryBytesMin: 2,
    unpagedBytesMax: 6,
  }),
);
afterAll(() => setLimits(real));

it('needs no new page once the log releases as much as it takes', () => {
  const memory = new EntryMemory();
  const buffers = new Set<ArrayBufferLike>();
  for (let index = 1; index < 1000; index++) {
    const bytes = memory.take(30)!;
    buffers.add(bytes.buffer);
    memory.handToLog(bytes, index);
    memory.release(index - 6);
  }
  expect(buffers.size).toBeLessThanOrEqual(4);
});

it('leaves very small and very large entries to the caller', () => {
  const memory = new EntryMemory();
  const taken = [3, 4, 100, 300, 301].map((bytes) => memory.take(bytes)?.length);
  expect(taken).toEqual([undefined, 4, 100, 300, undefined]);
});

it('gives pages to small entries only while they keep coming', () => {
  const memory = new EntryMemory();
  const arePaged = () => [3, 3, 3, 1].map((bytes) => memory.take(bytes) !== null);
  expect(arePaged()).toEqual([false, false, true, false]);
  memory.shrink();
  expect(arePaged()).toEqual([false, false, true, false]);
});

it('moves entries that are no commands out of their page', () => {
  const memory = new EntryMemory();
  const record = memory.take(100)!.fill(7);
  const entry = { kind: 'noop', index: 1, record, data: record.subarray(100) };
  memory.handMessagesToLog(record, [{ kind: 'append-request', entries: [entry] } as never]);
  memory.take(100);
  memory.release(1);
  expect(memory.take(100)!.buffer).toBe(record.buffer);
  expect(entry.record).toEqual(new Uint8Array(100).fill(7));
  expect(entry.data.buffer).not.toBe(record.buffer);
});

it('keeps entries together, however many other messages come between them', () => {
  const memory = new EntryMemory();
  const entries = [1, 2, 3].map((index) => {
    const unfinished = memory.take(10)!;
    const entry = memory.take(10)!.fill(index);
    memory.handToLog(entry, index);
    memory.handMessagesToLog(unfinished, []);
    for (let count = 0; count < 20; count++)
      memory.handMessagesToLog(memory.take(20)!.fill(0), [{ kind: 'heartbeat-request' } as never]);
    return entry;
  });
  expect(new Set(entries.map(({ buffer }) => buffer)).size).toBe(1);
  expect(entries).toEqual([1, 2, 3].map((index) => Buffer.alloc(10, index)));
});

it('reuses a few buffers for large entries of varying sizes, within the limit of the plan', () => {
  const memory = new EntryMemory();
  memory.limitSpare(2000);
  const buffers = new Set<ArrayBufferLike>();
  for (let index = 1; index < 1000; index++) {
    const bytes = memory.take(101 + ((index * 37) % 200))!;
    buffers.add(bytes.buffer);
    memory.handToLog(bytes, index);
    memory.release(index - 3);
  }
  expect(buffers.size).toBeLessThan(15);
  const burst = Array.from({ length: 50 }, () => memory.takeUnshared(300)!);
  for (const bytes of burst) memory.giveBack(bytes);
  const reused = burst.filter(() => {
    const { buffer } = memory.takeUnshared(300)!;
    return burst.some((bytes) => bytes.buffer === buffer);
  });
  expect(reused).toHaveLength(4);
});

it('lets go of free buffers that nothing has needed between two checks', () => {
  const memory = new EntryMemory();
  memory.limitSpare(2000);
  const [unneeded, needed] = [memory.takeUnshared(300)!, memory.takeUnshared(300)!];
  for (const bytes of [unneeded, needed]) memory.giveBack(bytes);
  memory.trim();
  memory.giveBack(memory.takeUnshared(300)!);
  memory.trim();
  expect(memory.takeUnshared(300)!.buffer).toBe(needed.buffer);
  expect(memory.takeUnshared(300)!.buffer).not.toBe(unneeded.buffer);
});

it('frees no buffer while the code that gave it back is still running', async () => {
  const memory = new EntryMemory();
  memory.limitSpare(500, (buffer) => freeBuffers([new Uint8Array(buffer)]));
  const slices = [300, 300, 300].map((bytes) => memory.takeUnshared(bytes)!);
  const lengths = () => slices.map(({ length }) => length);
  for (const bytes of slices) memory.giveBack(bytes);
  memory.shrink();
  expect(lengths()).toEqual([300, 300, 300]);
  await Promise.resolve();
  expect(lengths()).toEqual([0, 0, 0]);
});

it('widens memory from outside the pool once, and only within its margins', () => {
  const memory = new EntryMemory();
  const message = allocateWithMargins(200).fill(1);
  expect(memory.widen(message, 65, 0)).toBeNull();
  const entry = memory.widen(message, 50, 20)!;
  message[0] = 2;
  expect([entry.length, entry[50], memory.widen(message, 50, 20)]).toEqual([270, 2, null]);
  expect(memory.widen(new Uint8Array(400).subarray(100, 300), 50, 20)).toBeNull();
});

it('keeps a widened message until both of its owners are done', () => {
  const memory = new EntryMemory();
  memory.limitSpare(2000);
  const message = memory.takeUnshared(200)!.fill(1);
  expect(memory.widen(message, 65, 0)).toBeNull();
  const entry = memory.widen(message, 50, 20)!;
  expect([entry.length, memory.widen(message, 50, 20)]).toEqual([270, null]);
  memory.handToLog(entry, 7);
  memory.release(7);
  memory.giveBack(message);
  expect(message).toEqual(Buffer.alloc(200, 1));
  memory.release(7);
  expect(memory.takeUnshared(200)!.buffer).toBe(message.buffer);
  expect(memory.widen(memory.take(50)!, 0, 0)).toBeNull();
});

it('reuses lent bytes once the loan has ended, unless it has failed', () => {
  for (const error of [null, new Error('reset')]) {
    const memory = new EntryMemory();
    memory.limitSpare(2000);
    const bytes = memory.take(200)!;
    const endLoan = lendBytes(bytes)!;
    memory.handToLog(bytes, 1);
    expect(memory.canRelease(1)).toBe(false);
    endLoan(error);
    memory.release(1);
    expect(memory.take(200)!.buffer === bytes.buffer).toBe(error === null);
  }
});

it('changes no bytes that are unplaced, lent, kept, or after the released index', () => {
  const step = fc.record({
    bytes: fc.integer({ min: 4, max: codecLimits.pooledEntryBytesMax }),
    fate: fc.constantFrom('placed', 'placed', 'placed', 'refused', 'unplaced', 'lent', 'kept'),
    ahead: fc.nat(8),
    released: fc.nat(2),
  });
  const property = fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
    const memory = new EntryMemory();
    memory.limitSpare(1000);
    const owned: { bytes: Uint8Array; mark: number; lastIndex: number }[] = [];
    let through = 0;
    for (const [mark, { fate, ahead, released, ...step }] of steps.entries()) {
      const bytes = memory.take(step.bytes)!.fill(mark);
      const index = fate === 'refused' ? 0 : through + ahead;
      if (fate === 'kept') keepBytes(bytes);
      if (fate === 'lent') lendBytes(bytes);
      if (fate !== 'unplaced') memory.handToLog(bytes, index);
      const isForGood = fate !== 'placed' && fate !== 'refused';
      owned.push({ bytes, mark, lastIndex: isForGood ? Number.POSITIVE_INFINITY : index });
      through += released;
      memory.release(through);
    }
    return owned.every(
      ({ bytes, mark, lastIndex }) => lastIndex <= through || bytes.every((each) => each === mark),
    );
  });
  fc.assert(property, { numRuns: 200, seed: 1 });
});
