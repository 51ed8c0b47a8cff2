/** Decodes percent-encoded bytes, which need not be UTF-8. Exports and URLs name keys this way. */

/** Takes a text with one character for each byte. Throws an Error if the encoding is invalid. */
export function decodePercent(text: string): Buffer {
  if (/%(?![0-9a-f]{2})/i.test(text)) {
    throw new Error(`'${text.slice(0, 100)}' contains an invalid escape: write % as %25`);
  }
  const byteOf = (escaped: string) => String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
  return Buffer.from(text.replace(/%../g, byteOf), 'latin1');
}
