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

it('checks a file with the verb, and with the released option in any place', async () => {
  const file = path.join(dir, 'empty.rdb');
  writeFileSync(file, Buffer.from('REDIS0010\xff\0\0\0\0\0\0\0\0', 'latin1'));
  for (const words of [
    ['check', file],
    ['--db', '1', 'check', file],
    ['--check', file],
    [file, '--check', '--replace'],
  ]) {
    const { code, out } = await call('import', ...words);
    expect([code, out]).toEqual([0, expect.stringContaining('complete and undamaged')]);
  }
});

it.each([
  [['import', 'file', 'x', '--state', 'y'], /'import file' has no option --state/],
  [['import', 'file', 'redis://host'], /use 'import follow'/],
  [['import', 'compare', 'host:6379'], /specify the server as redis:/],
  [['import', '127.0.0.1:6379'], /import follow redis:\/\/127.0.0.1:6379/],
  [['import', 'me:secret@host:6379'], /^(?!.*secret).*redis:\/\//],
  [['import', 'redis+sentinel://:secret@host'], /^(?!.*secret).*not supported/],
  [['import', 'redis://host/x'], /a database number/],
  [['export', 'serve', '1', '--backlog', '3kb'], /a size from 16000000 to/],
  [['export', 'x', '--listen', '1'], /either a file or a port/],
])('explains %j', async (words, message) => {
  const { code, error } = await call(...words);
  expect(code).toBeGreaterThan(0);
  expect(error).toMatch(message);
});

it('recognizes an append-only file and its folder', async () => {
  mkdirSync(path.join(dir, 'data/appendonlydir'), { recursive: true });
  expect((await call('import', path.join(dir, 'data'))).error).toMatch(/append-only.*--rdb/);
  for (const text of ['*2\r\n$6\r\nSELECT', '#TS:1700\r\n', 'file a.1.base.rdb seq 1 type b\n']) {
    expect(() => decoderOf(Buffer.from(text))).toThrow(/append-only.*--rdb/);
  }
});

it('takes units, and a number alone as it did before', () => {
  const texts = ['20', '20m', '20mb', '1GiB'];
  expect(texts.map(size(1, 2 ** 40, 1e6))).toEqual([20e6, 20e6, 20 * 2 ** 20, 2 ** 30]);
});
