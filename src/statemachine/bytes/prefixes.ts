/** Prefixes of keys, and how settings and messages write them. */
import { equalBytes } from './byte-ranges.js';
import { latin1Bytes } from './latin1.js';

/** Bytes that stay as they are in the text of a prefix. */
const plain = /^[\w.:/@*~!-]$/;

/**
 * Prefixes are written in settings and messages with `%` and two digits for all bytes except
 * letters, digits and some signs. So they contain no spaces, commas or line ends.
 */
export function encodePrefix(prefix: Uint8Array): string {
  let text = '';
  for (const byte of prefix) {
    const char = String.fromCharCode(byte);
    text += plain.test(char) ? char : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return text;
}

/** Returns the prefix of a text that encodePrefix() has made. */
export function decodePrefix(text: string): Uint8Array {
  return latin1Bytes(
    text.replace(/%([0-9A-F]{2})/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))),
  );
}

/** Returns whether encodePrefix() could have made the text. */
export function isPrefixText(found: unknown): found is string {
  return typeof found === 'string' && encodePrefix(decodePrefix(found)) === found;
}

export function startsWith(
  bytes: Uint8Array,
  start: number,
  end: number,
  prefix: Uint8Array,
): boolean {
  return end - start >= prefix.length && equalBytes(bytes, start, prefix, 0, prefix.length);
}
