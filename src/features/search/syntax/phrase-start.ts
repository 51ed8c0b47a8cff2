/**
 * A fast prefilter for phrase queries. It scans raw bytes for the first offset at which the phrase
 * could start, which is much faster than splitting the text with Words (words.ts).
 */
import { isSeparator, type StopWords } from './words.js';

/**
 * An ASCII word can only be spelled differently with a backslash escape or with the Kelvin sign,
 * which lowercases to `k`. 0x84 is the middle byte of that sign in UTF-8.
 */
const [BACKSLASH, IN_KELVIN] = [0x5c, 0x84];
const [SPACE, OTHER] = [32, 0];
/** Maps each byte to lower case, separators to SPACE, and escapes and non-ASCII to OTHER. */
const folded = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (isSeparator(byte)) return SPACE;
  if (byte === BACKSLASH || byte > 127) return OTHER;
  return String.fromCharCode(byte).toLowerCase().charCodeAt(0);
});
/**
 * Limits both the candidates that we check and the bytes that we read of the next word. Beyond
 * that, we leave the text to Words, which can yield.
 */
const LOOKS_MAX = 64;
const views = new WeakMap<ArrayBufferLike, DataView>();

export class PhraseStart {
  /**
   * The phrase's first word. It is '' if that word isn't ASCII or the phrase has only one word,
   * which disables the filter.
   */
  private readonly first: string;

  constructor(
    private readonly phrase: readonly string[],
    private readonly skipped: StopWords,
  ) {
    this.first = phrase.length > 1 && /^\w+$/.test(phrase[0]!) ? phrase[0]! : '';
  }

  /** Returns a word boundary before which the phrase can't start, or `end` if it doesn't occur. */
  find(bytes: Uint8Array, start: number, end: number): number {
    const { first } = this;
    if (first === '') return start;
    const { buffer, byteOffset: base } = bytes;
    const view = views.get(buffer) ?? views.set(buffer, new DataView(buffer)).get(buffer)!;
    for (let at = start, looks = 0; at < end; at++) {
      at = skip(view, base + at, base + end, first) - base;
      if (bytes[at] === BACKSLASH || bytes[at] === IN_KELVIN) return start;
      if (at > start && folded[bytes[at - 1]!] !== SPACE) continue;
      if (!this.hasFirst(bytes, at, end)) continue;
      if (++looks > LOOKS_MAX || this.mayGoOn(bytes, at + first.length, end)) return at;
    }
    return end;
  }

  private hasFirst(bytes: Uint8Array, at: number, end: number): boolean {
    const { first } = this;
    if (at + first.length >= end || folded[bytes[at + first.length]!] !== SPACE) return false;
    for (let nth = 0; nth < first.length; nth++) {
      if (folded[bytes[at + nth]!] !== first.charCodeAt(nth)) return false;
    }
    return true;
  }

  /** Returns true if the next word could be the phrase's second word or a skipped stop word. */
  private mayGoOn(bytes: Uint8Array, from: number, end: number): boolean {
    let word = '';
    for (let at = from; at < end; at++) {
      const byte = folded[bytes[at]!]!;
      if (byte === OTHER || at - from > LOOKS_MAX) return true;
      if (byte !== SPACE) word += String.fromCharCode(byte);
      else if (word !== '') break;
    }
    return word === this.phrase[1] || this.skipped.has(word);
  }
}

/**
 * Skips ahead to the first two letters of `word` in either case, or to a BACKSLASH or IN_KELVIN. It
 * tests four bytes at a time (SWAR), and never skips the last byte.
 */
function skip(view: DataView, start: number, end: number, word: string): number {
  const gap = word.length > 1 ? 1 : 0;
  const first = Math.imul(word.charCodeAt(0), 0x01010101);
  const second = Math.imul(word.charCodeAt(gap), 0x01010101);
  let at = start >>> 0;
  for (const last = end - 5; at <= last; at += 4) {
    const four = view.getInt32(at, true);
    // A byte is zero where both letters match. The mask drops bit 0x20, which is a letter's case.
    const letters = ((four ^ first) | (view.getInt32(at + gap, true) ^ second)) & 0xdfdfdfdf;
    const found = zerosIn(letters) | zerosIn(four ^ 0x5c5c5c5c) | zerosIn(four ^ 0x84848484);
    if (found !== 0) return at + ((31 - Math.clz32(found & -found)) >>> 3);
  }
  return at;
}

/** The classic zero-byte test. The result's lowest set bit is in the lowest zero byte. */
const zerosIn = (four: number) => (four - 0x01010101) & ~four & 0x80808080;
