/** The keys that the requests of the application ask for: generated, or read from a file. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Prng } from '../../../src/statemachine/api/bytes.js';

export interface Trace {
  /** How a sentence refers to it. */
  readonly name: string;
  readonly keys: readonly string[];
}

const products = 30_000;
const zipfExponent = 0.9;

/** Returns the same keys in each run. Their popularity follows Zipf's law. */
export function generateTrace(requests = 75_000): Trace {
  const prng = new Prng();
  const power = 1 - zipfExponent;
  const keys = Array.from({ length: requests }, () => {
    // This inverts the distribution function of the continuous form.
    const rank = (1 + (prng.next() / 2 ** 32) * (products ** power - 1)) ** (1 / power);
    return String(Math.floor(rank));
  });
  return { name: `a generated trace (Zipf ${zipfExponent})`, keys };
}

/** Reads a text with a key on each line, or a `.tlt` file as `bench -- hits` uses them. */
export function readTrace(file: string, requests?: number): Trace {
  const { name, ext } = path.parse(file);
  try {
    const bytes = readFileSync(file);
    const keys = ext === '.tlt' ? parseTlt(gunzipSync(bytes)) : (String(bytes).match(/.+/g) ?? []);
    if (keys.length < (requests ?? 1)) throw new Error(`it has only ${keys.length} requests`);
    return { name: `the trace ${name}`, keys: keys.slice(0, requests) };
  } catch (cause) {
    throw new Error(`cannot use the trace ${file}: ${(cause as Error).message}`, { cause });
  }
}

/** The format is `TLT1`, the length of a JSON header, the header, and aligned keys of 32 bits. */
function parseTlt(bytes: Buffer): string[] {
  if (bytes.toString('latin1', 0, 4) !== 'TLT1') throw new Error('it does not begin with TLT1');
  const headerEnd = 8 + bytes.readUInt32LE(4);
  const { n } = JSON.parse(bytes.toString('utf8', 8, headerEnd)) as { n: number };
  const start = Math.ceil(headerEnd / 4) * 4;
  if (!(start + 4 * n <= bytes.length)) throw new Error('it has fewer keys than its header says');
  return Array.from({ length: n }, (_, at) => String(bytes.readUInt32LE(start + 4 * at)));
}
