/** With `storage leveldb` the journal is a buffer: when and how its entries reach LevelDB. */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { LogStore } from '../../../src/ports.js';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { Journal } from '../../../src/storage/journal/journal.js';
import { blockBytes } from '../../../src/storage/journal/journal-record.js';
import { LevelDb } from '../../../src/storage/leveldb/leveldb-database.js';
import { LevelDbLogStore } from '../../../src/storage/leveldb/leveldb-log-store.js';
import { append, appendOnly, entryAt, metaAt, range } from '../../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { memoryDir } from '../memory-dir.js';

const MiB = 2 ** 20;
const never = 2 ** 30;
const real = currentLimits();
let dir: string;
let directory: DataDirectory | null = null;
let log: LogStore;

beforeEach(() => {
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-buffer-'));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await stop();
  setLimits(real);
  rmSync(dir, { recursive: true });
});

/** Returns the indexes of the entries that the start finds. */
async function start(): Promise<number[]> {
  directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  log = directory.logStore(1);
  const { entries } = await log.load(1e9);
  await log.write(append([]));
  return entries.map(({ index }) => index);
}

async function stop(): Promise<void> {
  const closing = directory?.close();
  directory = null;
  await closing;
}

/** Returns a function for the indexes of each batch that has gone to LevelDB since this call. */
function watchBatches(): () => number[][] {
  const add = vi.spyOn(LevelDbLogStore.prototype, 'add');
  return () => add.mock.calls.map(([entries]) => entries.map(({ index }) => index));
}

async function write(from: number, through: number, bytes = 20): Promise<void> {
  for (let index = from; index <= through; index++) {
    await log.write(appendOnly([entryAt(index, 1, bytes)]));
  }
}

describe('entries go on to LevelDB', () => {
  it('when they fill a batch, and the rest at a stop', async () => {
    setLimits({ journalDelayMs: never, journalMoveBytes: 4 * blockBytes });
    await start();
    const batches = watchBatches();
    await write(1, 4);
    await expect.poll(batches).toEqual([[1, 2, 3, 4]]);
    // A vote waits for the move.
    await log.write(append([]));
    await write(5, 6);
    await stop();
    expect(batches().slice(1)).toEqual([[5, 6]]);
  });

  it('after some time, although no more come', async () => {
    setLimits({ journalDelayMs: 5 });
    await start();
    const batches = watchBatches();
    for (const index of [1, 2]) {
      await write(index, index);
      await expect.poll(() => batches().flat().at(-1)).toBe(index);
    }
  });

  it('but not while the log is read again, as when a cluster is formed', async () => {
    setLimits({ journalDelayMs: 20 });
    await start();
    const batches = watchBatches();
    const { pairs } = LevelDb.prototype;
    // The move becomes due after LevelDB was read, and before the journal is.
    vi.spyOn(LevelDb.prototype, 'pairs').mockImplementationOnce(async function (
      this: LevelDb,
      ...args
    ) {
      const found = await pairs.apply(this, args);
      await sleep(100);
      return found;
    });
    await write(1, 1);
    expect((await log.load(1e9)).entries.map(({ index }) => index)).toEqual([1]);
    await write(2, 2);
    await expect.poll(() => batches().flat()).toEqual([1, 2]);
  });

  it('only at a stop from a very long one on', async () => {
    setLimits({
      journalDelayMs: 1,
      journalBytes: 8 * blockBytes,
      journalMoveBytes: 2 * blockBytes,
      movedRecordBytesMax: 8 * blockBytes,
    });
    await start();
    const batches = watchBatches();
    await write(1, 1);
    await write(2, 2, 9 * blockBytes);
    await write(3, 30);
    await expect.poll(batches).toEqual([[1]]);
    await stop();
    expect(batches().flat()).toHaveLength(30);
    expect(statSync(path.join(dir, 'journal-1')).size).toBeLessThanOrEqual(8 * blockBytes);
  });

  it('from a long entry on only when much has gathered', async () => {
    setLimits({
      journalDelayMs: 1,
      journalBytes: 8 * blockBytes,
      journalMoveBytes: 2 * blockBytes,
      movedEntryBytesMax: 2 * blockBytes,
      unmovedBytesMax: 12 * blockBytes,
    });
    await start();
    const batches = watchBatches();
    await write(1, 1);
    for (const index of [2, 3]) await write(index, index, 3 * blockBytes);
    await expect.poll(batches).toEqual([[1]]);
    await write(4, 4, 3 * blockBytes);
    await expect.poll(batches).toEqual([[1], [2]]);
  });

  it('not long entries that a snapshot has left, when more of them follow', async () => {
    setLimits({
      journalDelayMs: never,
      journalBytes: 8 * blockBytes,
      journalMoveBytes: 2 * blockBytes,
      movedEntryBytesMax: 2 * blockBytes,
      unmovedBytesMax: 100 * blockBytes,
    });
    await start();
    const batches = watchBatches();
    await write(1, 4, 3 * blockBytes);
    await log.compact(3, metaAt(3, 1));
    await write(5, 20, 3 * blockBytes);
    expect(batches()).toEqual([]);
  });

  it('not the very long one, if a write needs room while the one before it is moved', async () => {
    setLimits({
      journalDelayMs: never,
      journalBytes: 8 * blockBytes,
      journalMoveBytes: 2 * blockBytes,
      movedRecordBytesMax: 8 * blockBytes,
    });
    await start();
    let proceed = () => {};
    const held = new Promise<void>((resolve) => {
      proceed = resolve;
    });
    const { add } = LevelDbLogStore.prototype;
    const batches = watchBatches();
    vi.mocked(LevelDbLogStore.prototype.add).mockImplementationOnce(async function (
      this: LevelDbLogStore,
      entries,
    ) {
      await held;
      return add.call(this, entries);
    });
    const { mayExtendFor } = Journal.prototype;
    vi.spyOn(Journal.prototype, 'mayExtendFor').mockImplementation(function (
      this: Journal,
      entries,
    ) {
      const mayExtend = mayExtendFor.call(this, entries);
      if (!mayExtend) proceed();
      return mayExtend;
    });
    await write(1, 1);
    await write(2, 2, 9 * blockBytes);
    await write(3, 30);
    expect(batches()).toEqual([[1]]);
  });

  it('as they are after a replacement, not as they were', async () => {
    setLimits({ journalDelayMs: never });
    await start();
    await write(1, 4);
    await log.write(append(range(3, 5, 2), { truncateFrom: 3 }));
    await stop();
    await start();
    expect((await log.read(1, 1e6)).map(({ term }) => term)).toEqual([1, 1, 2, 2, 2]);
  });
});

describe('requirement 4: entries that LevelDB refuses stay in the journal', () => {
  const fillDisk = () =>
    vi.spyOn(ClassicLevel.prototype, 'batch').mockRejectedValue(new Error('ENOSPC') as never);

  it('and the stop says so', async () => {
    setLimits({ journalDelayMs: never });
    await start();
    await write(1, 3);
    fillDisk();
    await expect(stop()).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    vi.restoreAllMocks();
    expect(await start()).toEqual([1, 2, 3]);
  });

  it('and later writes fail', async () => {
    setLimits({ journalDelayMs: 1 });
    await start();
    const batch = fillDisk();
    await write(1, 1);
    await expect.poll(() => batch.mock.calls.length).toBe(1);
    await expect(write(2, 2)).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    await stop();
    vi.restoreAllMocks();
    expect(await start()).toEqual([1]);
  });
});

it('LevelDB does not write the log again after votes and compactions', async () => {
  await start();
  for (let round = 0; round < 3; round++) {
    const last = 80 * (round + 1);
    await write(last - 79, last, MiB / 4);
    await log.write(append([], { hardState: { term: round + 2, votedFor: null, commit: 0 } }));
    await log.compact(last - 70, metaAt(last, 1));
  }
  await stop();
  const merges = readFileSync(path.join(dir, 'log', 'LOG'), 'latin1').matchAll(/=> (\d+) bytes/g);
  const mergedBytes = [...merges].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  // The log had 60 MiB. Each compaction rewrites the table in which the log now begins.
  expect(mergedBytes).toBeGreaterThan(0);
  expect(mergedBytes).toBeLessThan(15 * MiB);
});
