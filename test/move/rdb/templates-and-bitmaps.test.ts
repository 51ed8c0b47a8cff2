/** RDB files with Redis 8.12's template hashes and Roaring bitmaps. */
import { expect, it } from 'vitest';
import { whyLeftOut } from '../../../src/move/files/rdb-import.js';
import { RdbReader } from '../../../src/move/rdb/rdb-reader.js';
import { dumpOf } from '../../../src/statemachine/payloads/dump-format.js';
import { startNode } from '../../harness/scenario/index.js';
import { bitmaps, hashes, rdbFile } from '../../statemachine/payloads/redis-8.12-values.js';
import { expectSameInPieces, read } from './damage.js';
import { rdb, string, text } from './made-files.js';

const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');

function* keysIn(file: Uint8Array) {
  const reader = new RdbReader({ wants: () => true });
  for (const record of reader.read(file)) if (record.type === 'key') yield record;
  for (const record of reader.finish()) if (record.type === 'key') yield record;
}

it('imports every value that fits, and explains the one that does not', async () => {
  const node = await startNode();
  const leftOut: string[] = [];
  for (const record of keysIn(rdbFile)) {
    const key = latin1(record.key);
    const why = whyLeftOut(record);
    if (why !== null) leftOut.push(`${key} ${why}`);
    else await node.command('RESTORE', key, 0, latin1(dumpOf(record.kind, [record.value!])));
  }
  expect(leftOut).toEqual([
    'huge is a bitmap of 625000001 bytes, but a string has at most 536870912',
  ]);
  for (const [key, strings] of Object.entries(hashes))
    expect(await node.command('HGETALL', key)).toEqual(strings);
  for (const [key, { length }] of Object.entries(bitmaps))
    expect(await node.command('STRLEN', key)).toBe(length);
});

it('reads the same records, wherever the file is cut into pieces', () =>
  expectSameInPieces([rdbFile]));

const template = [242, 5, 1, ...text('f')];
const hash = [32, ...text('h'), 5, ...text('v')];
const padding = string('padding', 'x'.repeat(30));

it.each([
  ['a hash without its template', [hash]],
  ['a template that comes twice', [template, template, hash]],
  ['a template without fields', [[242, 5, 0], hash]],
  ['values that are not a listpack', [template, [30, ...text('h'), ...text('v')]]],
])('reports %s as damage', (_title, records) => {
  expect(String(read(rdb(...records, padding), 50).error)).toMatch(/the file is damaged/);
});

it('leaves out a rate limiter, and continues after it', () => {
  const records = [...keysIn(rdb([36, ...text('limiter'), 9], template, hash))];
  expect(records.map(whyLeftOut)).toEqual(['is a rate limiter, which is not supported', null]);
});
