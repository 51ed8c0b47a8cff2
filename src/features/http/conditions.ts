/**
 * Evaluates If-Match and If-None-Match (RFC 9110, 13.1). An entity tag names a version of a key.
 */
import type { IncomingHttpHeaders } from 'node:http';

/** A key's version is a signed 32-bit integer, which its tag shows as unsigned hexadecimal. */
export const tagOf = (version: number) => `"${(version >>> 0).toString(16)}"`;

/** Returns the version that If-Match names, or null if the headers contain any other condition. */
export function onlyVersionIn(headers: IncomingHttpHeaders): number | null {
  const { 'if-match': match = '', 'if-none-match': none } = headers;
  const digits = /^"([1-9a-f][0-9a-f]{0,7})"$/.exec(match)?.[1];
  return digits === undefined || none !== undefined ? null : Number.parseInt(digits, 16) | 0;
}

/** Checks If-Match. `version` is 0 if the key does not exist. */
export function isMatched(version: number, { 'if-match': given }: IncomingHttpHeaders): boolean {
  return given === undefined || names(given, version);
}

/**
 * Checks If-None-Match. Weak tags match too, because proxies that compress answers turn strong tags
 * into weak ones.
 */
export function isExcluded(version: number, headers: IncomingHttpHeaders): boolean {
  const given = headers['if-none-match'];
  return given !== undefined && names(given.replace(/W\/"/g, '"'), version);
}

/**
 * Returns whether the header names this version. The header is not split at commas, because a tag
 * may contain them.
 */
function names(given: string, version: number): boolean {
  if (version === 0) return false;
  const tags = given.matchAll(/(?:W\/)?"[^"]*"/g);
  return given.trim() === '*' || [...tags].some(([tag]) => tag === tagOf(version));
}
