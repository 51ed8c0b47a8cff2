import fs, { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { KiB } from '../../../src/limits.js';
import { LevelDb } from '../../../src/storage/leveldb/leveldb-database.js';
import { useLimits } from '../../harness/sim/profile.js';
import { memoryDir } from '../memory-dir.js';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-level-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(dir, { recursive: true });
});

describe('LevelDb', () => {
  it('on macOS: a write that syncs has the drive write down what it keeps', async () => {
    const here = process.platform;
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    const database = await LevelDb.open(dir, true).finally(() => {
      Object.defineProperty(process, 'platform', { value: here });
    });
    const datasync = vi.spyOn(fs, 'fdatasync');
    syncBuiltinESMExports();
    const write = (sync: boolean) =>
      database.batch([{ type: 'put', key: Buffer.from('key'), value: Buffer.from('1') }], { sync });
    await write(false);
    expect(datasync).toHaveBeenCalledTimes(0);
    await write(true);
    expect(datasync).toHaveBeenCalledTimes(1);
    datasync.mockRestore();
    syncBuiltinESMExports();
    await database.close();
  });
});

describe('an I/O error in LevelDB', () => {
  const [key, value] = [Buffer.from('key'), Buffer.from('value')];
  const error = Object.assign(new Error('IO error: 000005.ldb: Input/output error'), {
    code: 'LEVEL_IO_ERROR',
  });
  const put = (database: LevelDb) => database.batch([{ type: 'put', key, value }], { sync: true });
  const failure = (verb: string) => ({
    code: 'STORAGE_FAILED',
    message: `${dir} cannot be ${verb}: ${error.message}`,
  });

  it('fails only the read that hits it', async () => {
    const database = await LevelDb.open(dir, true);
    await put(database);
    vi.spyOn(ClassicLevel.prototype, 'get').mockRejectedValueOnce(error);
    await expect(database.get(key)).rejects.toMatchObject(failure('read'));
    expect(Buffer.from((await database.get(key))!)).toEqual(value);
    await database.close();
  });

  it('during a merge fails all later writes, and loses nothing', async () => {
    const database = await LevelDb.open(dir, true);
    await put(database);
    vi.spyOn(ClassicLevel.prototype, 'compactRange').mockRejectedValueOnce(error);
    await expect(database.reclaim(key, key)).rejects.toMatchObject(failure('written'));
    await expect(put(database)).rejects.toMatchObject(failure('written'));
    await database.close();
    const reopened = await LevelDb.open(dir);
    expect(Buffer.from((await reopened.get(key))!)).toEqual(value);
    await reopened.close();
  });
});

describe('a database that is opened again', () => {
  const key = Buffer.from('key');
  const manifest = () => readdirSync(dir).find((name) => name.startsWith('MANIFEST'));
  const put = (database: LevelDb, value: string) =>
    database.batch([{ type: 'put', key, value: Buffer.from(value) }], { sync: false });
  const get = async (database: LevelDb) => Buffer.from((await database.get(key))!).toString();

  /** Returns a database from which something was read. */
  async function mapped(): Promise<LevelDb> {
    const database = await LevelDb.open(dir, true);
    await put(database, 'first');
    await get(database);
    return database;
  }

  it('loses none of the reads and writes that come meanwhile', async () => {
    const database = await mapped();
    for (let round = 0; round < 5; round++) {
      const before = manifest();
      let isOpen = false;
      const unmapped = database.unmap(0).then(() => {
        isOpen = true;
      });
      for (let nth = 0; !isOpen; nth++) {
        await put(database, `${round} ${nth}`);
        expect(await get(database)).toBe(`${round} ${nth}`);
      }
      await unmapped;
      expect(manifest()).not.toBe(before);
    }
    await database.close();
  });

  it('waits for a process that has taken its lock in between', async () => {
    const database = await mapped();
    const cause = Object.assign(new Error('locked'), { code: 'LEVEL_LOCKED' });
    const open = vi.spyOn(ClassicLevel.prototype, 'open');
    open.mockRejectedValueOnce(new Error('Database failed to open', { cause }));
    await database.unmap(0);
    expect([await get(database), open.mock.calls.length]).toEqual(['first', 2]);
    await database.close();
  });

  it('requirement 4: refuses everything with the reason if that fails', async () => {
    const database = await mapped();
    const full = Object.assign(new Error('no space'), { code: 'ENOSPC', syscall: 'write' });
    vi.spyOn(ClassicLevel.prototype, 'open').mockRejectedValueOnce(full);
    await database.unmap(0);
    const refusal = { code: 'STORAGE_FAILED', message: expect.stringContaining('no space') };
    await expect(put(database, 'second')).rejects.toMatchObject(refusal);
    await expect(get(database)).rejects.toMatchObject(refusal);
    await database.close();
  });

  it('starts a new manifest, which would otherwise grow with each merge', async () => {
    const database = await LevelDb.open(dir, true);
    const before = manifest();
    for (let merge = 0; merge < 256; merge++) await database.reclaim(key, key);
    expect(manifest()).not.toBe(before);
    await database.close();
  });
});

it('frees the space of data that was deleted during a read', async () => {
  const database = await LevelDb.open(dir, true);
  const keys = Array.from({ length: 16 }, (_, at) => Buffer.from(`${1000 + at}`));
  const [first, last, end] = [keys[0]!, keys.at(-1)!, Buffer.from('2')];
  const puts = keys.map((key) => ({ type: 'put', key, value: Buffer.alloc(16 * KiB) }) as const);
  await database.batch(puts, { sync: false });
  await database.flush(end, '');
  // The iterator keeps its snapshot until we release it, as it would in a busy event loop.
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const { iterator } = ClassicLevel.prototype;
  vi.spyOn(ClassicLevel.prototype, 'iterator').mockImplementationOnce(function (
    this: ClassicLevel,
    options,
  ) {
    const opened = iterator.call(this, options);
    const close = opened.close.bind(opened);
    return Object.assign(opened, { close: () => released.then(close) });
  });
  const merge = vi.spyOn(ClassicLevel.prototype, 'compactRange');
  const reading = database.pairs(first, end);
  await database.batch(
    keys.map((key) => ({ type: 'del', key })),
    { sync: false },
  );
  const reclaiming = database.reclaim(first, last);
  // Other operations don't have to wait.
  expect(await database.get(first)).toBeNull();
  expect(merge).not.toHaveBeenCalled();
  release();
  expect(await reading).toHaveLength(keys.length);
  await reclaiming;
  expect(await database.size(first, end)).toBeLessThan(16 * KiB);
  await database.close();
});

it('closes without failing a merge that is waiting for a read', async () => {
  const database = await LevelDb.open(dir, true);
  const [first, last] = [Buffer.from('1'), Buffer.from('2')];
  await database.batch([{ type: 'put', key: first, value: first }], { sync: false });
  const all = [database.pairs(first, last), database.reclaim(first, last), database.close()];
  expect(await Promise.all(all)).toHaveLength(3);
});

it('writes larger tables while the database is large, and loses nothing at a change', async () => {
  onTestFinished(useLimits({ tableBytesMin: 64 * KiB, tableBytesMax: 256 * KiB, tablesWanted: 4 }));
  const database = await LevelDb.open(dir, true);
  const keys = Array.from({ length: 200 }, (_, at) => Buffer.from(`${1000 + at}`));
  const put = (key: Buffer) =>
    database.batch([{ type: 'put', key, value: Buffer.alloc(16 * KiB, key) }], { sync: false });
  for (const key of keys) await put(key);
  const sizes = readdirSync(dir)
    .filter((name) => name.endsWith('.ldb'))
    .map((name) => statSync(path.join(dir, name)).size);
  expect(database.tableBytes).toBe(256 * KiB);
  expect(Math.max(...sizes)).toBeGreaterThan(200 * KiB);
  for (const key of keys) {
    expect(Buffer.alloc(16 * KiB, key).equals((await database.get(key))!), `${key}`).toBe(true);
  }
  await database.clear(keys[0]!, Buffer.from('2'));
  await database.reclaim(keys[0]!, keys.at(-1)!);
  for (const key of keys.slice(0, 8)) await put(key);
  expect(database.tableBytes).toBe(64 * KiB);
  await database.close();
});
