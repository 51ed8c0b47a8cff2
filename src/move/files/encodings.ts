/**
 * Detects an imported text file's encoding and converts it to UTF-8, because Windows tools and
 * spreadsheets often write UTF-16.
 */
import { appendOnlyAdvice, FileError } from '../file-error.js';

/** The magic numbers of unsupported files that people try to import by mistake, with advice. */
const otherFiles: readonly (readonly [first: string, about: string])[] = [
  ['\x1f\x8b', 'is compressed with gzip: unpack it first'],
  ['PK\x03\x04', 'is a spreadsheet or an archive: save it as CSV in UTF-8, or unpack it'],
  ['\xd0\xcf\x11\xe0', 'is a spreadsheet: save it as CSV in UTF-8'],
];

/** Matches the start of an append-only file, with or without timestamps, or of its manifest. */
const appendOnly = /^(#TS:\d+\r\n|\*\d+\r\n\$\d+\r\n|file \S+ seq \d+ type [bih]\s)/;

/** Returns the encoding if it is UTF-16, with or without a byte order mark. */
function utf16Of(first: Buffer): 'utf-16le' | 'utf-16be' | null {
  const [a, b] = first;
  if (first.length < 2) return null;
  if ((a === 0xff && b === 0xfe) || (a !== 0 && b === 0)) return 'utf-16le';
  return (a === 0xfe && b === 0xff) || (a === 0 && b !== 0) ? 'utf-16be' : null;
}

type Decode = (part?: Buffer) => Buffer;

/**
 * Detects the encoding from the file's first part. Returns a function that converts each part,
 * starting with that one, to UTF-8 without a byte order mark. Call it with no argument at the end
 * of the file. Throws FileError for a known non-text format or an append-only file.
 */
export function decoderOf(first: Buffer): Decode {
  const start = first.toString('latin1', 0, 4);
  const other = otherFiles.find(([bytes]) => start.startsWith(bytes));
  if (other !== undefined) throw new FileError(`the file ${other[1]}`);
  if (appendOnly.test(first.toString('latin1', 0, 300))) {
    throw new FileError(`this is part of an append-only file: ${appendOnlyAdvice}`);
  }
  const encoding = utf16Of(first);
  if (encoding === null) {
    const mark = first.indexOf('\ufeff') === 0 ? 3 : 0;
    return (part = Buffer.alloc(0)) => (part === first ? first.subarray(mark) : part);
  }
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (part) => {
    try {
      return Buffer.from(decoder.decode(part, { stream: part !== undefined }));
    } catch {
      throw new FileError('the file starts as UTF-16, but also contains bytes that are not UTF-16');
    }
  };
}
