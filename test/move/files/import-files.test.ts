/** The readers of imported files, with generated tables and with any text, cut at any byte. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodePart } from '../../../src/features/http/percent.js';
import { FileError } from '../../../src/move/file-error.js';
import { AnyRecords } from '../../../src/move/files/any-records.js';
import { Base64Value } from '../../../src/move/files/base64-value.js';
import type { FileRecord } from '../../../src/move/files/file-records.js';

const seed = 42;

/** Reads a file in pieces that end at these bytes. Returns the error if the file is refused. */
function recordsOf(text: string, cuts: readonly number[] = []): readonly FileRecord[] | string {
  const bytes = Buffer.from(text);
  const reader = new AnyRecords(new Base64Value(1000, () => {}));
  const ends = [...cuts.map((cut) => cut % (bytes.length + 1)), bytes.length].sort((a, b) => a - b);
  const found: FileRecord[] = [];
  // The bytes of a value in base64 are only valid until the next record.
  const keep = ({ line, fields }: FileRecord) =>
    found.push({ line, fields: typeof fields === 'string' ? fields : structuredClone(fields) });
  try {
    ends.forEach((end, at) => {
      for (const record of reader.read(bytes.subarray(ends[at - 1] ?? 0, end))) keep(record);
    });
    for (const record of reader.end()) keep(record);
    return found;
  } catch (error) {
    if (error instanceof FileError) return error.message;
    throw error;
  }
}

const cuts = fc.array(fc.nat(), { maxLength: 8 });

const cell = fc.string({ unit: fc.constantFrom(...'ab"1,;|\t\r\n é%{'), maxLength: 6 });
const tables = fc.record({
  rows: fc.array(fc.tuple(cell, cell, cell), { maxLength: 5 }),
  names: fc.constantFrom(
    ['key', 'value', 'note'],
    ['', 'Value', 'KEY'],
    ['a, "b;c"\n', 'key', 'value'],
  ),
  title: fc.constantFrom('', 'My "keys"', '# 1, 2; 3 | 4'),
  separator: fc.constantFrom(',', ';', '\t', '|'),
  lineEnd: fc.constantFrom('\n', '\r\n', '\r'),
  cuts,
});

it('give each cell of a table to its column', () => {
  const quoted = (text: string) => `"${text.replaceAll('"', '""')}"`;
  fc.assert(
    fc.property(tables, ({ rows, names, title, separator, lineEnd, cuts }) => {
      const above = title === '' ? '' : `${quoted(title)}${lineEnd}`;
      const lines = [names, ...rows].map((cells) => cells.map(quoted).join(separator) + lineEnd);
      const records = recordsOf(above + lines.join(''), cuts);
      const [key, value] = ['key', 'value'].map((name) =>
        names.findIndex((each) => each.toLowerCase() === name),
      );
      const wanted = rows
        .filter((cells) => cells.some((text) => text.trim() !== ''))
        .map((cells) => ({ key: cells[key!] || undefined, value: cells[value!] }));
      expect((records as readonly FileRecord[]).map(({ fields }) => fields)).toEqual(wanted);
    }),
    { seed, numRuns: 300 },
  );
});

const parts = [
  '{',
  '}',
  '[',
  ']',
  '"',
  '\\',
  ',',
  ':',
  ';',
  '\n',
  '\r\n',
  ' ',
  '\ufeff',
  'é',
  '%',
  '-1',
  'key',
  'value',
  'ttl',
  'base64',
  'key,value\n',
  '{"key":"a","value":"b"}',
  '"base64":"/wA="',
];

it('give the same records of any text, wherever it is cut', () => {
  const texts = fc.string({ unit: fc.constantFrom(...parts), maxLength: 30 });
  fc.assert(
    fc.property(texts, cuts, (text, cuts) => {
      const whole = recordsOf(text);
      expect(recordsOf(text, cuts)).toEqual(whole);
      const lines = text.split(/\r\n|\r|\n/).length;
      for (const { line } of typeof whole === 'string' ? [] : whole) {
        expect(line).toBeGreaterThan(0);
        expect(line).toBeLessThanOrEqual(lines);
      }
    }),
    { seed, numRuns: 1000 },
  );
});

it('recognize each byte that release 0.3.0 encodes in a key', () => {
  const keys = Array.from({ length: 256 }, (_, byte) => `%25${encodePart(Uint8Array.of(byte))}`);
  const lines = keys.map((key) => JSON.stringify({ key, type: 'string', ttlMs: null, value: '' }));
  const records = recordsOf(lines.join('\n')) as readonly FileRecord[];
  const encodings = records.map(({ fields }) => Object(fields).keyEncoding);
  expect(encodings).toEqual(keys.map(() => 'percent'));
});
