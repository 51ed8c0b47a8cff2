/** The inputs of `npm run bench -- hits`. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { findWorkloads, generatedWorkloads } from '../../../bench/hits/workloads.js';
import { readTraceKeys } from '../../../bench/lib/trace-files.js';

function save(name: string, contents: Buffer | string): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'traces-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, name), contents);
  return path.join(directory, name);
}

const integers = Buffer.from('f0000001 00000007 f0000001 00000009'.replaceAll(' ', ''), 'hex');

it('generates the same requests as when the hit ratios were published', () => {
  const hash = createHash('sha1');
  for (const { load } of generatedWorkloads(5000)) {
    const { key, op, size, ttlMs } = load();
    for (const part of [key, op, size, ttlMs]) hash.update(part ?? '');
  }
  expect(hash.digest('hex')).toMatchInlineSnapshot(`"0b7f5ddd71ee884c13df97d27c66b30be495eca0"`);
});

it('offers the generated workloads without a directory, and lists what is missing', () => {
  const { found, missing } = findWorkloads();
  expect(found).toHaveLength(23);
  expect(missing).toEqual(['c2k-web07', 'c2k-orm-busy', 'scarab', 'meta kv']);
});

it.each([
  ['web07.trace', integers],
  ['trace-mt-20130703.trc.bin.gz', gzipSync(integers)],
])('replays %s in the format that its authors publish', (name, contents) => {
  const { found, missing } = findWorkloads(path.dirname(save(name, contents)));
  expect(missing).not.toContain('c2k-web07');
  const { key, ttlMs } = found.find((each) => each.name === 'c2k-web07 coldshort')!.load();
  expect([...key]).toEqual([0, 1, 0, 2]);
  expect([...ttlMs]).toEqual([86_400_000, 1_800_000, 1_800_000]);
});

it("distinguishes Scarab's keys by all 64 bits", () => {
  expect([...readTraceKeys(save('scarab-recs.trace', integers))]).toEqual([0, 1]);
});

it('reads text with a byte order mark and Windows line endings', () => {
  expect(readTraceKeys(save('own.trace', '\ufeffa\r\nb\r\na'))).toEqual(['a', 'b', 'a']);
});

it.each([
  ['web07.trace', integers.subarray(0, 15), 'in the middle of a key'],
  ['web07.trace', '404: Not Found', 'not a binary trace'],
  ['web07.trace.gz', gzipSync(integers).subarray(0, 20), 'cannot use the trace'],
  ['notes.txt', 'a', 'contains none of the traces'],
])('rejects a bad download (%#: %s)', (name, contents, message) => {
  const directory = path.dirname(save(name, contents));
  expect(() => findWorkloads(directory).found[0]!.load()).toThrow(message);
});
