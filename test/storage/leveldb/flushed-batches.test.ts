/** Batches that LevelDB has not synced: a power failure may keep any of them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DataDirectory } from '../../../src/storage/data-directory.js';
import { blockBytes } from '../../../src/storage/journal/journal-record.js';
import { LevelDb } from '../../../src/storage/leveldb/leveldb-database.js';
import { entryKey } from '../../../src/storage/leveldb/leveldb-keys.js';
import { append, appendOnly, entryAt, range } from '../../harness/conformance/log-store.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { memoryDir } from '../memory-dir.js';
import { contentsOf } from '../unchanged.js';

const real = currentLimits();
const options = { nodeId: 'n1', durability: 'fsync' } as const;
const all = [1, 2, 3, 4];
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-flush-'));
  setLimits({
    journalBytes: 16 * blockBytes,
    journalMoveBytes: blockBytes,
    journalDelayMs: 2 ** 30,
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  setLimits(real);
  rmSync(dir, { recursive: true });
});

/** Writes four entries, each of which is a batch. */
async function fill(): Promise<void> {
  const directory = await DataDirectory.open(dir, options);
  const log = directory.logStore(1);
  await log.load(1e9);
  await log.write(append([]));
  for (const index of all) await log.write(appendOnly([entryAt(index, 1, 3000)]));
  await directory.close();
}

async function loseBeforeFlush(lost: readonly number[]): Promise<void> {
  const flush = vi.spyOn(LevelDb.prototype, 'flush').mockRejectedValue(new Error('no power'));
  await fill();
  expect(flush).toHaveBeenCalledOnce();
  const database = await LevelDb.open(path.join(dir, 'log'));
  await database.batch(
    lost.map((index) => ({ type: 'del', key: entryKey(1, index) })),
    { sync: true },
  );
  await database.close();
}

/** With `files` the entries stay in the journal, so none overwrites those after the gap. */
async function start(truncateFrom: number | null = null): Promise<number[]> {
  const directory = await DataDirectory.open(dir, { ...options, layout: 'files' });
  try {
    const log = directory.logStore(1);
    const { entries } = await log.load(1e9);
    await log.write(append([], { truncateFrom }));
    return entries.map(({ index }) => index);
  } finally {
    await directory.close();
  }
}

const losses = Array.from({ length: 15 }, (_, bits) => [
  all.filter((_, nth) => ((bits + 1) >> nth) & 1),
]);

it.each(byTier({ quick: 2 }, losses))('the journal replaces the lost batches %j', async (lost) => {
  await loseBeforeFlush(lost);
  expect(await start(3)).toEqual(all);
  expect(await start()).toEqual([1, 2]);
});

it('a gap that the journal cannot fill is refused, and no data changes', async () => {
  await loseBeforeFlush([2]);
  for (const name of ['journal-1', 'durable-1']) writeFileSync(path.join(dir, name), '');
  const before = contentsOf(dir);
  await expect(start()).rejects.toThrow('entry 2 is missing');
  expect(contentsOf(dir)).toEqual(before);
});

it('the batches are written without a sync, and then flushed together', async () => {
  const expected = 'write write write write flush sync';
  const batch = vi.spyOn(ClassicLevel.prototype, 'batch').mock;
  const flush = vi.spyOn(ClassicLevel.prototype, 'compactRange').mock;
  await fill();
  const steps: string[] = [];
  for (const order of flush.invocationCallOrder) steps[order] = 'flush';
  for (const [nth, order] of batch.invocationCallOrder.entries()) {
    const [, { sync }] = batch.calls[nth] as unknown as [unknown, { sync: boolean }];
    steps[order] = sync ? 'sync' : 'write';
  }
  expect(Object.values(steps).join(' ').slice(-expected.length)).toBe(expected);
});

it('reads no entry from memory after it has said that it has a copy', async () => {
  const directory = await DataDirectory.open(dir, options);
  const log = directory.logStore(1);
  await log.load(1e9);
  await log.write(append([]));
  const entries = range(1, 30, 1, 3000);
  for (const entry of entries) {
    await log.write(appendOnly([entry]));
    for (const { data } of entries.slice(0, log.copiedThrough)) data.fill(0xdb);
  }
  expect(log.copiedThrough).toBeGreaterThan(10);
  await directory.close();
  expect(await start()).toEqual(entries.map(({ index }) => index));
});
