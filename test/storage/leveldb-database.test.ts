import { mkdtempSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LevelDb } from '../../src/storage/leveldb-database.js';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-level-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

describe('LevelDb', () => {
  it('on macOS: a write that syncs has the drive write down what it keeps', async () => {
    const here = process.platform;
    Object.defineProperty(process, 'platform', { value: 'darwin' });
    const database = await LevelDb.open(dir).finally(() => {
      Object.defineProperty(process, 'platform', { value: here });
    });
    const handle = await open(path.join(dir, 'CURRENT'));
    const datasync = vi.spyOn(Object.getPrototypeOf(handle), 'datasync');
    await handle.close();
    const write = (sync: boolean) =>
      database.batch([{ type: 'put', key: Buffer.from('key'), value: Buffer.from('1') }], sync);
    await write(false);
    expect(datasync).toHaveBeenCalledTimes(0);
    await write(true);
    expect(datasync).toHaveBeenCalledTimes(1);
    datasync.mockRestore();
    await database.close();
  });
});
