/** Matches key prefixes, and encodes them as text for settings and messages. */
import { equalBytes } from './byte-ranges.js';
import { latin1Bytes } from './latin1.js';

/** Bytes that stay as they are in the text of a prefix. */
const plain = /^[\w.:/@*~!-]$/;

/**
 * Percent-encodes all bytes except letters, digits and some punctuation, so that the text has no
 * spaces, commas or line breaks. For example, `a b:` becomes `a%20b:`.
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
