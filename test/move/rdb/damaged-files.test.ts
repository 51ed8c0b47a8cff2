/** Files that are cut, changed or made up end with a clear error, in bounded memory. */

import { expect, it } from 'vitest';
import { RdbError, RdbReader, type RdbRecord } from '../../../src/move/rdb/rdb-reader.js';
import { expectClearErrors, expectSameInPieces, read } from './damage.js';
import { database, expiry, moduleValue, rdb, string, text } from './made-files.js';

const made = rdb(
  [250, ...text('redis-ver'), ...text('7.2.4')],
  database(2),
  [251, 4, 1],
  [...expiry(2e12), ...string('string', 'a value')],
  [4, ...text('hash'), 2, ...text('f'), 0xc0, 7, ...text('g'), ...text('y')],
  [5, ...text('zset'), 1, ...text('m'), ...Buffer.alloc(8)],
  [245, ...text('no library')],
  moduleValue('doc'),
  // An array of Redis 8.8: a string, an integer, and where the next element goes.
  [28, ...text('array'), 2, 1, 9, 0, 3, ...text('hello'), 1, 1, ...Buffer.alloc(8)],
);

it('reads the same records, wherever the file is cut into pieces', () =>
  expectSameInPieces([made]));

it('names the place where a file was cut off', () => {
  for (let length = 9; length < made.length; length++) {
    const { error } = read(made.subarray(0, length), 50);
    expect(error).toBeInstanceOf(RdbError);
    expect((error as Error).message).toMatch(/^the file is truncated \(at byte \d+(, .+)?\)$/);
  }
});

it('skips a value that is too long, and continues after it', () => {
  const file = rdb(string('a', 'x'), string('long', 'y'.repeat(60)), string('b', 'z'));
  const reader = new RdbReader({ wants: () => true, valueBytesMax: 20 });
  const found: string[] = [];
  const keep = (record: RdbRecord) => {
    if (record.type === 'key') found.push(`${String.fromCharCode(...record.key)} ${record.value}`);
  };
  for (let at = 0; at < file.length; at += 5) {
    for (const record of reader.read(file.subarray(at, at + 5))) keep(record);
  }
  for (const record of reader.finish()) keep(record);
  expect(found).toEqual(['a 1,120', 'long null', 'b 1,122']);
});

it('ends with a clear error for any change of a file', () => expectClearErrors([made]));
