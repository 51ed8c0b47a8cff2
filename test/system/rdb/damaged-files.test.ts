/** Files that are cut, changed or made up end with a clear error, in bounded memory. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { RdbError, RdbReader, type RdbRecord } from '../../../src/rdb/rdb-reader.js';
import { howMany } from '../../full.js';
import { database, expiry, moduleValue, rdb, string, text } from '../../rdb/made-files.js';
import { publicFiles, readPublicFile } from './public-files.js';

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
const small = publicFiles.map(readPublicFile).filter(({ length }) => length < 10_000);
const files = [made, ...small];

/** Reads a file in pieces and returns its records, the error, and the memory that was used. */
function read(file: Buffer, pieceBytes: number) {
  let grown = 0;
  const records: RdbRecord['type'][] = [];
  const reader = new RdbReader({
    wants: () => true,
    onGrow: (bytes) => {
      grown += bytes;
    },
  });
  let error: unknown = null;
  try {
    for (let at = 0; at < file.length; at += pieceBytes) {
      for (const { type } of reader.read(file.subarray(at, at + pieceBytes))) records.push(type);
    }
    for (const { type } of reader.finish()) records.push(type);
  } catch (thrown) {
    error = thrown;
  }
  return { records, error, grown };
}

it('reads the same records, wherever the file is cut into pieces', () => {
  for (const file of files) {
    const { records, error } = read(file, file.length);
    for (const bytes of [1, 7, 64]) expect(read(file, bytes)).toMatchObject({ records, error });
  }
});

it('names the place where a file was cut off', () => {
  for (let length = 9; length < made.length; length++) {
    const { error } = read(made.subarray(0, length), 50);
    expect(error).toBeInstanceOf(RdbError);
    expect((error as Error).message).toMatch(
      /^the file ends too early: .* \(at byte \d+(, .+)?\)$/,
    );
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

it('ends with a clear error for any change of a file', () => {
  const change = fc.tuple(fc.nat(), fc.constantFrom(0, 0x40, 0x80, 0x81, 0xc3, 0xff, 7, 15, 243));
  const changes = fc.array(change, { minLength: 1, maxLength: 4 });
  const cases = fc.record({
    file: fc.constantFrom(...files),
    changes,
    cut: fc.nat(),
    isCut: fc.boolean(),
  });
  fc.assert(
    fc.property(cases, ({ file, changes, cut, isCut }) => {
      const bytes = Buffer.from(isCut ? file.subarray(0, cut % file.length) : file);
      for (const [at, byte] of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte;
      const { error, grown } = read(bytes, 512);
      if (error !== null) expect(error).toBeInstanceOf(RdbError);
      expect(grown).toBeLessThan(4 * bytes.length + 4096);
    }),
    { seed: 42, numRuns: howMany(2000, 50_000) },
  );
});
