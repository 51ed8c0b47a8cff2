/** The verbs of `import` and `export`, and what they say of input that is no file with keys. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { size } from '../../cmd/option-values.js';
import { decoderOf } from '../../src/move/files/encodings.js';
import { call } from './call.js';

const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-verbs-'));
afterAll(() => rmSync(dir, { recursive: true }));

it('checks a file with an option before or after it', async () => {
  const file = path.join(dir, 'empty.rdb');
  writeFileSync(file, Buffer.from('REDIS0010\xff\0\0\0\0\0\0\0\0', 'latin1'));
  for (const words of [
    ['check', file],
    ['check', '--db', '1', file],
    ['check', file, '--db', '1'],
  ]) {
    const { code, out } = await call('import', ...words);
    expect([code, out]).toEqual([0, expect.stringContaining('complete and undamaged')]);
  }
});

it.each([
  [['import', 'file', 'x', '--state', 'y'], /unknown option '--state'/],
  [['import', 'file', 'redis://host'], /use 'import follow'/],
  [['import', 'compare', 'host:6379'], /specify the server as redis:/],
  [['import', 'file', '127.0.0.1:6379'], /import follow redis:\/\/127.0.0.1:6379/],
  [['import', 'file', 'me:secret@host:6379'], /^(?!.*secret).*redis:\/\//],
  [['import', 'file', 'redis+sentinel://:secret@host'], /^(?!.*secret).*not supported/],
  [['import', 'follow', 'redis+sentinel://:secret@host'], /^(?!.*secret).*as redis:/],
  [['import', 'follow', 'redis://host/x'], /a database number/],
  [['export', 'serve', '1', '--backlog', '3kb'], /a size from 16000000 to/],
  [['import', 'redis://me:secret@host'], /^(?!.*secret).*unknown command/],
])('explains %j', async (words, message) => {
  const { code, error } = await call(...words);
  expect(code).toBeGreaterThan(0);
  expect(error).toMatch(message);
});

it('recognizes an append-only file and its folder', async () => {
  mkdirSync(path.join(dir, 'data/appendonlydir'), { recursive: true });
  expect((await call('import', 'file', path.join(dir, 'data'))).error).toMatch(
    /append-only.*--rdb/,
  );
  for (const text of ['*2\r\n$6\r\nSELECT', '#TS:1700\r\n', 'file a.1.base.rdb seq 1 type b\n']) {
    expect(() => decoderOf(Buffer.from(text))).toThrow(/append-only.*--rdb/);
  }
});

it('takes units, and a number alone as it did before', () => {
  const texts = ['20', '20m', '20mb', '1GiB'];
  expect(texts.map(size(1, 2 ** 40, 1e6))).toEqual([20e6, 20e6, 20 * 2 ** 20, 2 ** 30]);
});
