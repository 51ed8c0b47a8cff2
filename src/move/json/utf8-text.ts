/** Converts between strings and UTF-8 bytes without silently replacing invalid input. */

/** Returns the bytes as text, or null if they are not UTF-8, so that no byte is lost. */
export function utf8TextOf(bytes: Uint8Array): string | null {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = buffer.toString();
  return !text.includes('\ufffd') || Buffer.from(text).equals(buffer) ? text : null;
}

/** Returns the bytes as JSON that preserves all of them. */
export function wordJson(bytes: Uint8Array): string | { readonly base64: string } {
  return utf8TextOf(bytes) ?? { base64: Buffer.from(bytes).toString('base64') };
}

/** Encodes a string as UTF-8. Throws on an unpaired surrogate, which would become U+FFFD. */
export function bytesOfText(text: string): Buffer {
  if (text.isWellFormed()) return Buffer.from(text);
  throw new Error('it contains an unpaired surrogate, such as \\ud83d: use base64 for binary data');
}
