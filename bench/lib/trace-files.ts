/** Reads recorded cache traces. bench/hits/README.md says where they are published. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';

const traceBytesMax = 256 * 1024 * 1024;

/**
 * Returns the key of each request. The file name determines the format:
 *
 * - `.trace`, `.trc` or `.trc.bin`: big-endian integers, as cache2k publishes them. They have 32
 *   bits, or 64 if the name contains `scarab`. Keys are numbered in order of first appearance.
 * - `.tlt`: our own container, which is always compressed with gzip.
 * - anything else: text with one key per line.
 *
 * An additional `.gz` or `.xz` means that the file is compressed.
 */
export function readTraceKeys(file: string): Uint32Array | string[] {
  const name = path.basename(file).replace(/\.[gx]z$/, '');
  try {
    const bytes = decompress(file);
    if (name.endsWith('.tlt')) return parseTlt(bytes);
    // Text traces are often called `.trace` too, but they contain no NUL bytes.
    const isBinary = /\.(trace|trc|trc\.bin)$/.test(name) && bytes.includes(0);
    if (isBinary) return parseIntegers(bytes, name.includes('scarab') ? 8 : 4);
    const text = new TextDecoder().decode(bytes);
    if (text.includes('\0')) throw new Error('it is neither UTF-8 text nor named like a trace');
    return text.match(/.+/g) ?? [];
  } catch (cause) {
    throw new Error(`cannot use the trace ${file}: ${(cause as Error).message}`, { cause });
  }
}

function decompress(file: string): Buffer {
  const input = readFileSync(file);
  if (/\.(gz|tlt)$/.test(file)) return gunzipSync(input, { maxOutputLength: traceBytesMax });
  if (!file.endsWith('.xz')) return input;
  try {
    return execFileSync('xz', ['-dc'], { input, maxBuffer: traceBytesMax, stdio: 'pipe' });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ENOENT') throw cause;
    throw new Error('install xz, or decompress the file first', { cause });
  }
}

function parseIntegers(bytes: Buffer, width: 4 | 8): Uint32Array {
  if (bytes.length % width !== 0) throw new Error('it ends in the middle of a key');
  const numbers = new Map<number | bigint, number>();
  return new Uint32Array(bytes.length / width).map((_, at) => {
    const key = width === 4 ? bytes.readInt32BE(4 * at) : bytes.readBigInt64BE(8 * at);
    if (!numbers.has(key)) numbers.set(key, numbers.size);
    return numbers.get(key)!;
  });
}

/** The format is `TLT1`, the length of a JSON header, the header, and aligned 32-bit keys. */
function parseTlt(bytes: Buffer): Uint32Array {
  if (bytes.toString('latin1', 0, 4) !== 'TLT1') throw new Error('it does not begin with TLT1');
  const headerEnd = 8 + bytes.readUInt32LE(4);
  const { n } = JSON.parse(bytes.toString('utf8', 8, headerEnd)) as { n: number };
  const start = Math.ceil(headerEnd / 4) * 4;
  if (!(start + 4 * n <= bytes.length)) throw new Error('it has fewer keys than its header says');
  return new Uint32Array(n).map((_, at) => bytes.readUInt32LE(start + 4 * at));
}
