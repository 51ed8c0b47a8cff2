/** The keys that the requests of the application ask for: generated, or read from a file. */
import path from 'node:path';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { readTraceKeys } from '../../lib/trace-files.js';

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

export function readTrace(file: string, requests?: number): Trace {
  const keys = readTraceKeys(file);
  if (keys.length < (requests ?? 1)) {
    throw new Error(`cannot use the trace ${file}: it has only ${keys.length} requests`);
  }
  const name = `the trace \`${path.basename(file)}\``;
  return { name, keys: [...keys.slice(0, requests)].map(String) };
}
