/**
 * Escapes bytes for display, or for protocols that only allow certain characters. It uses a lookup
 * table instead of strings, so that a key or value of several megabytes doesn't block the node.
 */

/** Maximum length of the text for one byte. */
const TEXT_BYTES_MAX = 4;

export class Escapes {
  private readonly texts = new Uint8Array(256 * TEXT_BYTES_MAX);
  private readonly lengths = new Uint8Array(256);

  /** `textOf` returns the ASCII text for a byte. Most bytes should stay as they are. */
  constructor(textOf: (byte: number) => string) {
    for (let byte = 0; byte < 256; byte++) {
      const text = textOf(byte);
      this.lengths[byte] = text.length;
      for (let at = 0; at < text.length; at++) {
        this.texts[byte * TEXT_BYTES_MAX + at] = text.charCodeAt(at);
      }
    }
  }

  /** Returns the escaped bytes: the same array if none needs it. */
  escape(bytes: Uint8Array): Uint8Array {
    const { lengths, texts } = this;
    let total = 0;
    for (let from = 0; from < bytes.length; from++) total += lengths[bytes[from]!]!;
    if (total === bytes.length) return bytes;
    const escaped = new Uint8Array(total);
    let at = 0;
    for (let from = 0; from < bytes.length; from++) {
      const byte = bytes[from]!;
      const first = byte * TEXT_BYTES_MAX;
      const length = lengths[byte]!;
      escaped[at] = texts[first]!;
      for (let next = 1; next < length; next++) escaped[at + next] = texts[first + next]!;
      at += length;
    }
    return escaped;
  }
}
