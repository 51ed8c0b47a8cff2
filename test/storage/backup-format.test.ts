/** A backup is read as it was written, and refused with the reason if anything is wrong with it. */
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { checkBackupTarget, writeBackupFile } from '../../src/storage/backup-file.js';
import { BackupReader, backupMark, encodeBackup } from '../../src/storage/backup-format.js';
import { memoryDir } from './memory-dir.js';

const chunks = [Buffer.from('the state'), Buffer.alloc(300, 7), Buffer.from('of a cluster')];
const all = Buffer.concat(chunks);
const head = {
  index: 4711,
  term: 3,
  clusterId: 'abc',
  node: 'n2',
  version: '0.3.0',
  takenAtMs: 1_700_000_000_000,
  bytes: all.length,
};

async function* inPieces(bytes: Uint8Array, length = 1000): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

async function* given(parts: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* parts;
}

async function joined(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const found: Uint8Array[] = [];
  for await (const piece of pieces) found.push(Uint8Array.from(piece));
  return Buffer.concat(found);
}

const whole = await joined(encodeBackup(head, given(chunks)));

async function read(bytes: Uint8Array, length?: number) {
  const reader = new BackupReader('b.backup', inPieces(bytes, length));
  const found = { head: await reader.head(), state: await joined(reader.chunks()) };
  return { ...found, digest: reader.digest };
}

describe('a backup', () => {
  it.each([1, 7, 1000, 1e6])('is read in pieces of %i bytes', async (length) => {
    const digest = createHash('sha1').update(all).digest('hex');
    expect(await read(whole, length)).toEqual({ head, state: all, digest });
  });

  it('is refused wherever it is cut off', async () => {
    for (let length = backupMark.length; length < whole.length; length++) {
      await expect(read(whole.subarray(0, length), 5000)).rejects.toThrow(
        `b.backup is cut off after ${length} bytes`,
      );
    }
  });

  it('is refused wherever a bit is flipped', async () => {
    for (let at = 0; at < whole.length; at++) {
      const damaged = Buffer.from(whole);
      damaged[at] = damaged[at]! ^ (1 << (at % 8));
      const expected = at < backupMark.length ? 'is not a tgcache backup' : 'is damaged after byte';
      await expect(read(damaged, 5000), `byte ${at}`).rejects.toThrow(expected);
    }
  });

  it('is refused if parts of another one follow or replace its own', async () => {
    await expect(read(Buffer.concat([whole, whole]))).rejects.toThrow('continues after its end');
    const other = await joined(encodeBackup(head, given([Buffer.alloc(all.length)])));
    const mixed = Buffer.concat([whole.subarray(0, whole.length - 60), other.subarray(-60)]);
    await expect(read(mixed)).rejects.toThrow('its digest does not match');
    await expect(read(Buffer.from('hello'))).rejects.toThrow('is not a tgcache backup');
  });
});

describe('the file', () => {
  let dir: string;
  let file: string;
  beforeEach(() => {
    dir = mkdtempSync(path.join(memoryDir, 'tgcache-backup-'));
    file = path.join(dir, 'b.backup');
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  it('appears when it is complete, readable by its owner only', async () => {
    const names: string[][] = [];
    async function* watched() {
      for await (const piece of inPieces(whole)) {
        names.push(readdirSync(dir));
        yield piece;
      }
    }
    await writeBackupFile(file, watched());
    expect(names.flat()).not.toContain('b.backup');
    expect(readdirSync(dir)).toEqual(['b.backup']);
    expect(readFileSync(file)).toEqual(whole);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  it('keeps the earlier backup if the new one fails', async () => {
    writeFileSync(file, whole);
    async function* failing() {
      yield whole.subarray(0, 100);
      throw new Error('the node was lost');
    }
    await expect(writeBackupFile(file, failing())).rejects.toThrow('the node was lost');
    expect([readdirSync(dir), readFileSync(file)]).toEqual([['b.backup'], whole]);
  });

  it('replaces backups only', async () => {
    await checkBackupTarget(file);
    writeFileSync(file, whole);
    await checkBackupTarget(file);
    writeFileSync(file, 'letters to a friend');
    await expect(checkBackupTarget(file)).rejects.toThrow('exists and is not a backup');
    await expect(checkBackupTarget(dir)).rejects.toThrow('is a directory: add a file name');
    const elsewhere = path.join(dir, 'none', 'b');
    await expect(checkBackupTarget(elsewhere)).rejects.toThrow('a directory that does not exist');
    await expect(checkBackupTarget('/dev/null')).rejects.toThrow('is not a regular file');
  });
});
