/** The order of the calls that replace a sealed file, and what happens if one of them fails. */
import { fstatSync, fsync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { readSealedFile, writeSealedFile } from '../../src/storage/sealed-file.js';

vi.mock('node:fs', { spy: true });
vi.mock('node:fs/promises', { spy: true });

let dir: string;
let file: string;
beforeEach(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-sealed-'));
  file = path.join(dir, 'vote');
  await writeSealedFile(file, ['old'], { sync: true });
  vi.resetAllMocks();
});
afterEach(() => rmSync(dir, { recursive: true }));

it('syncs the file before it is renamed, and the directory afterwards', async () => {
  const syncs: [string, string[]][] = [];
  vi.mocked(fsync).mockImplementation((fd, done) => {
    syncs.push([fstatSync(fd).isDirectory() ? 'directory' : 'file', readdirSync(dir)]);
    done(null);
  });
  await writeSealedFile(file, ['new'], { sync: true });
  const directorySyncs = process.platform === 'win32' ? [] : [['directory', ['vote']]];
  expect(syncs).toEqual([['file', ['vote', 'vote.new']], ...directorySyncs]);
  expect(await readSealedFile(file)).toEqual(['new']);
});

it('replaces a leftover temporary file instead of writing to it', async () => {
  symlinkSync(path.join(dir, 'elsewhere'), `${file}.new`);
  await writeSealedFile(file, ['new'], { sync: true });
  expect(readdirSync(dir)).toEqual(['vote']);
  expect(await readSealedFile(file)).toEqual(['new']);
});

it('keeps the old content and closes everything if the rename fails', async () => {
  vi.mocked(rename).mockRejectedValueOnce(new Error('EIO'));
  await expect(writeSealedFile(file, ['new'], { sync: true })).rejects.toThrow('EIO');
  const handles = await Promise.all(vi.mocked(open).mock.results.map(({ value }) => value));
  expect(new Set(handles.map(({ fd }) => fd))).toEqual(new Set([-1]));
  expect(await readSealedFile(file)).toEqual(['old']);
});
