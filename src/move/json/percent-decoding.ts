/**
 * Decodes the percent-encoded keys in exports and URLs. Unlike decodeURIComponent(), it accepts
 * bytes that aren't valid UTF-8.
 */

/** `text` must be a latin1 string, with one character per byte. Throws on an invalid escape. */
export function decodePercent(text: string): Buffer {
  if (/%(?![0-9a-f]{2})/i.test(text)) {
    throw new Error(`'${text.slice(0, 100)}' contains an invalid escape: write % as %25`);
  }
  const byteOf = (escaped: string) => String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
  return Buffer.from(text.replace(/%../g, byteOf), 'latin1');
}
