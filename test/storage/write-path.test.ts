/** Short records of followers are written in their own thread while the disk answers at once. */
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Journal } from '../../src/storage/journal.js';
import { blockBytes } from '../../src/storage/journal-record.js';
import { entryAt } from '../harness/conformance/log-store.js';
import { itLong } from '../harness/quick.js';
import { memoryDir } from './memory-dir.js';

const disk = vi.hoisted(() => ({ direct: 0, tookMs: 0, error: null as Error | null, nowMs: 0 }));

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  const writevSync: typeof fs.writevSync = (...args) => {
    disk.direct++;
    disk.nowMs += disk.tookMs;
    if (disk.error !== null) throw disk.error;
    return fs.writevSync(...args);
  };
  return { ...fs, writevSync };
});

let dir: string;
let journal: Journal;
let index = 0;

/** Returns how many of these writes did not use the thread pool. */
async function directOf(writes: number, bytes = 10): Promise<number> {
  disk.direct = 0;
  for (let write = 0; write < writes; write++) {
    await journal.append([entryAt(++index, 1, bytes)], true);
    journal.release(index - 1);
  }
  return disk.direct;
}

beforeEach(async () => {
  vi.spyOn(performance, 'now').mockImplementation(() => disk.nowMs);
  Object.assign(disk, { direct: 0, tookMs: 0.1, error: null });
  index = 0;
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-path-'));
  const capacity = 256 * blockBytes;
  const file = path.join(dir, 'journal');
  journal = await Journal.open({ file, capacity, capacityMax: capacity, fsync: true });
  await journal.recover([{ salt: new Uint8Array(8), through: Number.MAX_SAFE_INTEGER }], 0);
});
afterEach(() => {
  vi.restoreAllMocks();
  journal.close();
  rmSync(dir, { recursive: true });
});

it('writes short records that others wait for at once, and all others in the pool', async () => {
  expect(await directOf(200)).toBeGreaterThan(100);
  expect(await directOf(100)).toBe(100);
  expect(await directOf(5, 40_000)).toBe(0);
  await journal.append([entryAt(++index, 1, 10)]);
  expect(disk.direct).toBe(0);
  await directOf(1, 40_000);
  expect((await journal.read(index, 1e6))?.[0]?.data.length).toBe(40_000);
});

itLong('holds the node once for a disk that became slow, and then ever more rarely', async () => {
  await directOf(200);
  disk.tookMs = 50;
  expect(await directOf(100)).toBeLessThan(3);
  expect(await directOf(5000)).toBeLessThan(8);
  disk.tookMs = 0.1;
  await directOf(10_000);
  expect(await directOf(100)).toBe(100);
});

itLong('leaves a disk to the pool that takes a few milliseconds for each write', async () => {
  disk.tookMs = 3;
  expect(await directOf(5000)).toBeLessThan(30);
});

itLong('returns to a disk that was slow, although single writes are delayed', async () => {
  disk.tookMs = 50;
  await directOf(1000);
  let direct = 0;
  for (let round = 0; round < 12; round++) {
    disk.tookMs = 6;
    await directOf(1);
    disk.tookMs = 0.1;
    direct += await directOf(400);
  }
  expect(direct).toBeGreaterThan(3000);
});

it('reports a write that the disk refused, and takes no more', async () => {
  await directOf(200);
  disk.error = new Error('EIO: i/o error, write');
  await expect(journal.append([entryAt(++index, 1, 10)], true)).rejects.toThrow(/EIO/);
  disk.error = null;
  await expect(journal.append([entryAt(++index, 1, 10)], true)).rejects.toThrow(/EIO/);
});
