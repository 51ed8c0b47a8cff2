/** Under heavy load, the journal grows and holds the log. Afterwards, it drains and shrinks. */

import { mkdtempSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { LogStore } from '../../../src/ports.js';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { blockBytes } from '../../../src/storage/journal/journal-record.js';
import {
  borrowableBytes,
  borrowableForOversized,
  hasSpaceToDrain,
} from '../../../src/storage/journal/journal-space.js';
import type { Layout } from '../../../src/storage/layout.js';
import { LevelDbLogStore } from '../../../src/storage/leveldb/leveldb-log-store.js';
import { storageLimits } from '../../../src/storage/limits.js';
import { append, appendOnly, entryAt, metaAt, range } from '../../harness/conformance/log-store.js';
import { watchFor } from '../../harness/processes/shared/wait-for.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { copyStill } from '../copy-still.js';
import { layouts } from '../layouts.js';
import { memoryDir } from '../memory-dir.js';

const disk = vi.hoisted(() => ({ freeBytes: 0, totalBytes: 0, isFull: false, isMute: false }));
vi.mock('../../../src/storage/files.js', async (original) => ({
  ...(await original<typeof import('../../../src/storage/files.js')>()),
  diskSpace: async () => (disk.isMute ? Promise.reject(new Error('ENOSYS')) : disk),
}));
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  const writev = (fd: number, pieces: Buffer[], at: number, done: (error: Error) => void) => {
    if (!disk.isFull) return fs.writev(fd, pieces, at, done as never);
    fs.writev(fd, pieces.slice(0, 1), at, () => done(new Error('ENOSPC')));
  };
  return { ...fs, writev };
});

const blocks = (count: number) => count * blockBytes;
/** Each entry fills one block. */
const entryBytes = blockBytes - 100;
const real = currentLimits();
let root: string;
let dir: string;
let directory: DataDirectory | null = null;
let log: LogStore;
let last: number;
let moved: number[];

beforeEach(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-held-'));
  dir = path.join(root, 'data');
  Object.assign(disk, { freeBytes: 2 ** 40, totalBytes: 2 ** 40, isFull: false, isMute: false });
  setLimits({
    journalBytes: blocks(16),
    journalBytesMax: blocks(16),
    journalMoveBytes: blocks(4),
    holdStepBytes: blocks(16),
    heldJournalBytesMax: blocks(200),
    heavyWriteBytesMin: 1000,
    heavyPeriodBytes: 2 * entryBytes,
  });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  [last, moved] = [0, []];
  const { add } = LevelDbLogStore.prototype;
  vi.spyOn(LevelDbLogStore.prototype, 'add').mockImplementation(async function (
    this: LevelDbLogStore,
    entries,
    sync,
  ) {
    await add.call(this, entries, sync);
    moved.push(...entries.map(({ index }) => index));
  });
});
afterEach(async () => {
  vi.useRealTimers();
  await stop();
  vi.restoreAllMocks();
  setLimits(real);
  rmSync(root, { recursive: true });
});

async function start(layout?: Layout): Promise<void> {
  directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'fsync', layout });
  log = directory.logStore(1);
  await log.load(1e9);
  await log.write(append([]));
}

async function stop(): Promise<void> {
  const closing = directory?.close();
  directory = null;
  await closing;
}

async function kill(): Promise<void> {
  const copy = `${dir}-killed`;
  copyStill(dir, copy);
  await stop();
  dir = copy;
}

const journalBlocks = () => statSync(path.join(dir, 'journal-1')).size / blockBytes;

/** Overwrites each entry's bytes as soon as the store says that it doesn't need them. */
async function write(count: number, bytes = entryBytes): Promise<void> {
  const unreleased = [];
  for (let left = count; left > 0; left--) {
    const entry = entryAt(last + 1, 1, bytes);
    await log.write(appendOnly([entry]));
    last++;
    unreleased.push(entry);
    while (unreleased[0] !== undefined && unreleased[0].index <= log.copiedThrough) {
      unreleased.shift()!.record!.fill(0xdb);
    }
  }
}

async function endPeriods(count: number): Promise<void> {
  for (let left = count; left > 0; left--) {
    await vi.advanceTimersByTimeAsync(storageLimits.loadPeriodMs);
  }
}

/** Starts a node, and writes until it holds entries in a ring that no longer wraps. */
async function startHeavy(layout: Layout = 'leveldb'): Promise<void> {
  await start(layout);
  for (let period = 0; period < storageLimits.heavyPeriodsMin; period++) {
    await write(2);
    await endPeriods(1);
  }
  await write(8);
  // A vote waits for the move in progress.
  await log.write(append([]));
  moved = [];
}

async function expectWholeLog(first = 1): Promise<void> {
  for (let index = first; index <= last; ) {
    for (const { data } of await log.read(index, 1e6)) {
      expect(Buffer.compare(data, entryAt(index++, 1, data.length).data)).toBe(0);
    }
  }
}

async function writeWithSnapshots(rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await write(60);
    await log.compact(last - 10, metaAt(last, 1));
  }
}

describe.each(layouts)('under heavy load, with storage %s, the journal', (layout) => {
  it('holds the log until snapshots replace it, and grows no more than that needs', async () => {
    await startHeavy(layout);
    await writeWithSnapshots(6);
    expect(moved).toEqual([]);
    expect(journalBlocks()).toBeGreaterThan(70);
    expect(journalBlocks()).toBeLessThan(140);
    await expectWholeLog(last - 9);
  });

  it('reports its backlog, and the space that it can still use', async () => {
    await startHeavy(layout);
    await log.compact(last, metaAt(last, 1));
    await write(50);
    expect(log.backlog).toEqual({ bytes: blocks(50), roomBytes: blocks(150) });
    await endPeriods(storageLimits.quietPeriodsMin + 1);
    expect(log.backlog).toBeNull();
  });

  it('moves its oldest entries once it is full, reading them from the disk', async () => {
    await startHeavy(layout);
    await write(500);
    expect(journalBlocks()).toBeLessThanOrEqual(200);
    expect(last - moved.at(-1)!).toBeGreaterThan(150);
    await expectWholeLog();
  });

  it('survives a pause, and drains and shrinks once the load stays light', async () => {
    await startHeavy(layout);
    await write(100);
    await endPeriods(storageLimits.quietPeriodsMin);
    await log.write(append([]));
    expect(moved).toEqual([]);
    await endPeriods(1);
    await watchFor(() => journalBlocks() === 16);
    await write(40, 10);
    await expectWholeLog();
    await kill();
    await start();
    expect(journalBlocks()).toBe(16);
    await expectWholeLog();
  });

  it('gives its space back when the disk runs low, even under load', async () => {
    await startHeavy(layout);
    await write(100);
    Object.assign(disk, { freeBytes: blocks(300), totalBytes: blocks(500) });
    await endPeriods(1);
    await watchFor(() => journalBlocks() === 16);
    await expectWholeLog();
  });

  it("stops growing, but keeps working, once the free space can't be read", async () => {
    await startHeavy(layout);
    await write(100);
    disk.isMute = true;
    await endPeriods(1);
    await write(300);
    expect(journalBlocks()).toBeLessThan(170);
    await stop();
    await start();
    await expectWholeLog();
  });

  it('is found whole after a kill while it has wrapped, and drains after the start', async () => {
    await startHeavy(layout);
    await write(150);
    await log.compact(100, metaAt(100, 1));
    await write(100);
    await kill();
    moved = [];
    await start();
    expect(moved).toEqual([]);
    await expectWholeLog(101);
    await endPeriods(storageLimits.quietPeriodsMin);
    await watchFor(() => journalBlocks() === 16);
    await expectWholeLog(101);
  });
});

describe('the journal keeps its normal length', () => {
  it.each([
    ['if the disk has little free space', { freeBytes: blocks(120), totalBytes: blocks(130) }, 0],
    ['near the full-disk finding', { freeBytes: 2 ** 40 * 0.2, totalBytes: 2 ** 40 }, 0],
    ["if the free space can't be read", { isMute: true }, 0],
    ['if undo history needs the space', {}, 2 ** 40 - blocks(40)],
  ])('%s', async (_, space, reservedBytes) => {
    Object.assign(disk, space);
    await start();
    log.reserveSpace!(reservedBytes);
    for (let period = 0; period < 5; period++) {
      await write(20);
      await endPeriods(1);
    }
    expect(journalBlocks()).toBe(16);
    expect(moved.length).toBeGreaterThan(80);
  });

  it('for many small writes, and for a short burst', async () => {
    await start();
    for (const bytes of [500, 500, 500, entryBytes, 500]) {
      await write(40, bytes);
      await endPeriods(1);
    }
    expect(journalBlocks()).toBe(16);
  });
});

it("writes don't wait for a backlog that drains after it has wrapped", async () => {
  await startHeavy();
  await write(180);
  await log.compact(100, metaAt(100, 1));
  await write(60);
  await endPeriods(storageLimits.quietPeriodsMin + 1);
  const resume = holdMoves();
  await write(10);
  resume();
  await watchFor(() => journalBlocks() === 16);
  await expectWholeLog(101);
});

describe.each(layouts)('with storage %s and large entries, a drain', (layout) => {
  beforeEach(() => setLimits({ movedEntryBytesMax: blocks(4), movedRecordBytesMax: blocks(16) }));

  it('moves those that LevelDB can take', async () => {
    await startHeavy(layout);
    await write(100);
    await write(1, blocks(10));
    await write(3);
    await endPeriods(storageLimits.quietPeriodsMin + 1);
    await watchFor(() => journalBlocks() === 16);
    await expectWholeLog();
  });

  it('asks for a compaction of the larger ones once the load is light', async () => {
    await startHeavy(layout);
    const blocked = vi.fn();
    log.onSpaceBlocked!(blocked);
    await write(50);
    const oversized = [last + 1, last + 2];
    await write(2, blocks(20));
    await write(3);
    await endPeriods(storageLimits.quietPeriodsMin);
    expect(blocked).not.toHaveBeenCalled();
    await endPeriods(1);
    await watchFor(() => moved.at(-1) === oversized[0]! - 1);
    await log.write(append([]));
    await endPeriods(1);
    expect(blocked).toHaveBeenLastCalledWith(oversized[1]);
    await log.compact(oversized[1]!, metaAt(last, 1));
    await watchFor(() => journalBlocks() === 16);
    expect(moved).not.toContain(oversized[0]);
    await expectWholeLog(oversized[1]! + 1);
  });

  it('continues after a kill that left only a large entry far beyond the normal end', async () => {
    await startHeavy(layout);
    await write(100);
    await write(1, blocks(10));
    await log.compact(last - 1, metaAt(last, 1));
    await kill();
    await start();
    await endPeriods(1);
    await watchFor(() => journalBlocks() === 16);
    await expectWholeLog(last);
  });
});

describe.each(layouts)('with storage %s, the journal keeps to its limit', (layout) => {
  beforeEach(() => setLimits({ movedEntryBytesMax: blocks(4), movedRecordBytesMax: blocks(16) }));

  /** Writes batches of ordinary entries, and returns the greatest length of the file in blocks. */
  async function writeBatches(count: number, entriesEach: number): Promise<number> {
    let mostBlocks = 0;
    for (let left = count; left > 0; left--) {
      await log.write(appendOnly(range(last + 1, last + entriesEach, 1, entryBytes)));
      last += entriesEach;
      mostBlocks = Math.max(mostBlocks, journalBlocks());
    }
    return mostBlocks;
  }

  it.each([8, 40])('while it holds batches of %i ordinary entries', async (entriesEach) => {
    await startHeavy(layout);
    expect(await writeBatches(600 / entriesEach, entriesEach)).toBeLessThanOrEqual(200);
    await expectWholeLog();
  });

  it.each([8, 40])('on a nearly full disk, with batches of %i entries', async (entriesEach) => {
    disk.freeBytes = disk.totalBytes / 10;
    await start(layout);
    expect(await writeBatches(5, entriesEach)).toBe(16);
    await kill();
    await start();
    await expectWholeLog();
  });

  it('on a nearly full disk, with ordinary entries behind a large one', async () => {
    disk.freeBytes = disk.totalBytes / 10;
    await start(layout);
    await write(1, blocks(10));
    expect(await writeBatches(60, 1)).toBe(16);
    await expectWholeLog();
  });

  it('except for a single entry that needs the space', async () => {
    disk.freeBytes = disk.totalBytes / 10;
    await start(layout);
    await write(1, blocks(30));
    expect(await writeBatches(10, 1)).toBeGreaterThan(40);
    expect(moved).toEqual([]);
    expect(await writeBatches(200, 1)).toBeLessThanOrEqual(16 + 2 * 31);
    await expectWholeLog();
  });
});

/** Holds up every move, as a slow disk would, until the returned function is called. */
function holdMoves() {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  const add = vi.mocked(LevelDbLogStore.prototype.add);
  const usual = add.getMockImplementation()!;
  add.mockImplementation(async function (this: LevelDbLogStore, ...args) {
    await promise;
    return usual.apply(this, args);
  });
  return resolve;
}

describe.each(layouts)('with storage %s and an oversized entry, the journal', (layout) => {
  beforeEach(() => setLimits({ movedEntryBytesMax: blocks(4), movedRecordBytesMax: blocks(16) }));

  /** Lets the log grow to 500 blocks, after a snapshot has freed the beginning of the ring. */
  async function outgrowRing(expectedBlocks: number): Promise<number> {
    await startHeavy(layout);
    log.expectLog!(blocks(expectedBlocks));
    await write(150);
    await log.compact(last, metaAt(last, 1));
    const oversized = last + 1;
    for (let round = 0; round < 10; round++) {
      await write(1, blocks(29));
      await write(20);
    }
    return oversized;
  }

  it("doesn't wrap until it is long enough for the log", async () => {
    const oversized = await outgrowRing(600);
    expect(moved).not.toContain(oversized);
    expect(journalBlocks()).toBeLessThanOrEqual(600);
    await kill();
    await start();
    await expectWholeLog(oversized);
  });

  it('wraps if the log is expected to be short', async () => {
    const oversized = await outgrowRing(100);
    expect(moved).toContain(oversized);
    await expectWholeLog(oversized);
  });

  it.each([
    ['grows instead of wrapping if the disk can', true],
    ["wraps if the disk can't", false],
  ])('%s spare the space', async (_, canSpare) => {
    await startHeavy(layout);
    log.expectLog!(blocks(600));
    await write(90);
    await log.compact(last, metaAt(last, 1));
    const oversized = last + 1;
    await write(3, blocks(29));
    if (!canSpare) disk.freeBytes = disk.totalBytes / 10;
    await write(250);
    expect(moved.includes(oversized)).toBe(!canSpare);
    await expectWholeLog(oversized);
  });

  it("doesn't let a single one pile up ordinary entries behind it", async () => {
    await start(layout);
    log.expectLog!(blocks(10_000));
    await write(1, blocks(29));
    let mostBlocks = 0;
    while (last < 500) {
      await write(1);
      mostBlocks = Math.max(mostBlocks, journalBlocks());
    }
    expect(mostBlocks).toBeLessThanOrEqual(200 + 4 * 30);
    await expectWholeLog();
  });

  it('keeps its extension after a snapshot, even if the ring is long anyway', async () => {
    setLimits({ journalBytes: blocks(128), journalBytesMax: blocks(128) });
    await start(layout);
    log.expectLog!(blocks(1000));
    for (let round = 0; round < 5; round++) {
      await write(12, blocks(19));
      await log.compact(last - 6, metaAt(last, 1));
    }
    expect(moved).toEqual([]);
    await expectWholeLog(last - 5);
  });

  it('keeps to its usual limit once the entry is gone', async () => {
    await startHeavy(layout);
    log.expectLog!(blocks(600));
    await write(1, blocks(29));
    await writeWithSnapshots(10);
    expect(journalBlocks()).toBeLessThanOrEqual(200);
  });
});

describe('a stop', () => {
  it('drains and shrinks the journal if it has the time', async () => {
    await startHeavy();
    await write(100);
    await stop();
    expect([moved.at(-1), journalBlocks()]).toEqual([last, 16]);
  });

  it.each(['time', 'space'])(
    'leaves the backlog to the next start if it lacks %s',
    async (what) => {
      await startHeavy();
      await write(100);
      if (what === 'time') setLimits({ stopDrainMsMax: 0 });
      else disk.freeBytes = blocks(50);
      await stop();
      await start();
      expect(moved).toEqual([]);
      await expectWholeLog();
    },
  );
});

describe('requirement 4: a disk that fills up loses nothing', () => {
  const states = {
    'is growing': () => write(20),
    'holds the log': () => writeWithSnapshots(3),
    'is draining': async () => {
      await write(150);
      await endPeriods(storageLimits.quietPeriodsMin + 1);
      await watchFor(() => moved.length > 0);
    },
    'is shrinking': async () => {
      await write(150);
      await endPeriods(storageLimits.quietPeriodsMin + 1);
      await watchFor(() => moved.at(-1) === last);
    },
  };

  it.each(Object.entries(states))('while the journal %s', async (state, reach) => {
    await startHeavy();
    await reach();
    disk.isFull = true;
    const batch = vi.spyOn(ClassicLevel.prototype, 'batch');
    batch.mockRejectedValue(new Error('ENOSPC') as never);
    await expect(write(1)).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    await stop();
    batch.mockRestore();
    disk.isFull = false;
    await start();
    await write(1);
    await expectWholeLog(state === 'holds the log' ? last - 10 : 1);
  });

  it('and the journal awaits a snapshot rather than drain into the last space', async () => {
    await startHeavy();
    await write(100);
    disk.freeBytes = blocks(50);
    await endPeriods(2 * storageLimits.quietPeriodsMin);
    await log.compact(last - 20, metaAt(last, 1));
    expect(moved).toEqual([]);
    await endPeriods(1);
    await watchFor(() => journalBlocks() === 16);
    await expectWholeLog(last - 19);
  });
});

it('neither growing nor the drain after it reaches the space that others need', () => {
  const bytes = fc.integer({ min: 0, max: 1e9 });
  const property = fc.property(bytes, bytes, bytes, (freeBytes, usedBytes, reservedBytes) => {
    const space = { freeBytes, totalBytes: freeBytes + usedBytes, reservedBytes };
    const borrowed = Math.floor(borrowableBytes(space, 0));
    const grown = { ...space, freeBytes: freeBytes - borrowed };
    const leastBytes = freeBytes - 2 * borrowed;
    if (borrowed === 0) return;
    expect(Math.floor(borrowableBytes(grown, borrowed))).toBe(borrowed);
    expect(hasSpaceToDrain(grown, borrowed, borrowed)).toBe(true);
    expect(leastBytes).toBeGreaterThan(Math.max(reservedBytes, 0.15 * space.totalBytes));
  });
  fc.assert(property, { numRuns: 500, seed: 1 });
});

it('nor does growing for oversized entries', () => {
  const bytes = fc.integer({ min: 0, max: 1e9 });
  const property = fc.property(bytes, bytes, bytes, (freeBytes, usedBytes, reservedBytes) => {
    const space = { freeBytes, totalBytes: freeBytes + usedBytes, reservedBytes };
    const borrowed = Math.floor(borrowableForOversized(space, 0));
    if (borrowed === 0) return;
    const grown = { ...space, freeBytes: freeBytes - borrowed };
    expect(hasSpaceToDrain(grown, borrowed, borrowed)).toBe(true);
    const neededBytes = Math.max(reservedBytes, 0.15 * space.totalBytes);
    expect(freeBytes - 2 * borrowed).toBeGreaterThanOrEqual(neededBytes);
  });
  fc.assert(property, { numRuns: 500, seed: 1 });
});
