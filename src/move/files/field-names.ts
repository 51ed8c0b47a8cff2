/**
 * Recognizes the names of JSON fields and CSV columns in imported files, in their common spellings.
 */
import type { Fields } from './file-records.js';

const names = [
  'key',
  'keyEncoding',
  'value',
  'base64',
  'type',
  'ttl',
  'ttlMs',
  'noEvict',
  'reloadable',
  'blessed',
] as const;

const spellings: ReadonlyMap<string, string> = new Map([
  ...names.flatMap((name) => [[name, name] as const, [name.toLowerCase(), name] as const]),
  ['ttls', 'ttl'],
  ['ttlsec', 'ttl'],
  ['ttlseconds', 'ttl'],
  ['ttlmilliseconds', 'ttlMs'],
  ['pttl', 'ttlMs'],
]);

/** Returns the canonical name, ignoring case and punctuation ("TTL (ms)" is `ttlMs`), or null. */
export function knownName(name: string): string | null {
  const plain = () =>
    name
      .normalize('NFKC')
      .replace(/[\s_().-]+/g, '')
      .toLowerCase();
  return spellings.get(name) ?? spellings.get(plain()) ?? null;
}

/**
 * Returns true for an unrecognized name that suggests an expiry, such as `expires_at`. Ignoring
 * such a field would import keys that never expire.
 */
export function isOtherExpiry(name: string): boolean {
  return /^\W*p?(ttl|expir)/i.test(name) && knownName(name) === null;
}

export const otherExpiry = (name: string) =>
  `unknown field '${name.slice(0, 100)}': use ttl for seconds, or ttlMs for milliseconds`;

/**
 * Renames fields to their canonical names and drops the rest. Throws if an unrecognized field looks
 * like an expiry.
 */
export function withKnownNames(fields: Fields): Fields {
  const renamed: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields)) {
    const to = knownName(name);
    if (to === null && value !== null && isOtherExpiry(name)) throw new Error(otherExpiry(name));
    // A field with the exact canonical name takes precedence over other spellings.
    if (to !== null && (to === name || !Object.hasOwn(fields, to))) renamed[to] = value;
  }
  return renamed;
}
