/** The names of the values in a record, as fields of JSON and as columns of a table. */
import type { Fields } from './file-records.js';

const names = ['key', 'keyEncoding', 'value', 'base64', 'type', 'ttl', 'ttlMs'] as const;

const spellings: ReadonlyMap<string, string> = new Map([
  ...names.flatMap((name) => [[name, name] as const, [name.toLowerCase(), name] as const]),
  ['ttls', 'ttl'],
  ['ttlsec', 'ttl'],
  ['ttlseconds', 'ttl'],
  ['ttlmilliseconds', 'ttlMs'],
  ['pttl', 'ttlMs'],
]);

/** Returns a known name, whatever its letter case and punctuation are: "TTL (ms)" is ttlMs. */
export function knownName(name: string): string | null {
  const plain = () =>
    name
      .normalize('NFKC')
      .replace(/[\s_().-]+/g, '')
      .toLowerCase();
  return spellings.get(name) ?? spellings.get(plain()) ?? null;
}

/** Returns whether the name seems to be that of an expiry. Ignoring it would keep keys for ever. */
export function isOtherExpiry(name: string): boolean {
  return /^\W*p?(ttl|expir)/i.test(name) && knownName(name) === null;
}

export const otherExpiry = (name: string) =>
  `unknown field '${name.slice(0, 100)}': use ttl for seconds, or ttlMs for milliseconds`;

/** Gives the fields their known names. Throws an Error if there is another expiry. */
export function withKnownNames(fields: Fields): Fields {
  const known: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields)) {
    const to = knownName(name);
    if (to === null && value !== null && isOtherExpiry(name)) throw new Error(otherExpiry(name));
    // A field with exactly the known name counts more than one that is spelled like it.
    if (to !== null && (to === name || !Object.hasOwn(fields, to))) known[to] = value;
  }
  return known;
}
