/** Finds in bytes where a phrase begins at the earliest, much faster than Words can read them. */
import { isSeparator, type StopWords } from './words.js';

/** A word of ASCII has other spellings only with a backslash, or with the sign for kelvin. */
const [BACKSLASH, IN_KELVIN] = [0x5c, 0x84];
const [SPACE, OTHER] = [32, 0];
/** Each byte in lower case, with one value for separators, and one for escapes and UTF-8. */
const folded = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (isSeparator(byte)) return SPACE;
  if (byte === BACKSLASH || byte > 127) return OTHER;
  return String.fromCharCode(byte).toLowerCase().charCodeAt(0);
});
/** After this many occurrences, or bytes of a next word, Words takes over, which works in steps. */
const LOOKS_MAX = 64;
const views = new WeakMap<ArrayBufferLike, DataView>();

export class PhraseStart {
  /** The first word, or nothing unless that is a plain one and another follows. */
  private readonly first: string;

  constructor(
    private readonly phrase: readonly string[],
    private readonly skipped: StopWords,
  ) {
    this.first = phrase.length > 1 && /^\w+$/.test(phrase[0]!) ? phrase[0]! : '';
  }

  /** Returns the start of the text or of a word, or `end` if the text lacks the phrase. */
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

  /** Returns false only if the next word is neither the second one nor skipped. */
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
 * Skips bytes, four at a time, that are neither BACKSLASH nor IN_KELVIN and do not begin the first
 * two letters of the word in any case. It never skips the last byte.
 */
function skip(view: DataView, start: number, end: number, word: string): number {
  const gap = word.length > 1 ? 1 : 0;
  const first = Math.imul(word.charCodeAt(0), 0x01010101);
  const second = Math.imul(word.charCodeAt(gap), 0x01010101);
  let at = start >>> 0;
  for (const last = end - 5; at <= last; at += 4) {
    const four = view.getInt32(at, true);
    const letters = ((four ^ first) | (view.getInt32(at + gap, true) ^ second)) & 0xdfdfdfdf;
    const found = zerosIn(letters) | zerosIn(four ^ 0x5c5c5c5c) | zerosIn(four ^ 0x84848484);
    if (found !== 0) return at + ((31 - Math.clz32(found & -found)) >>> 3);
  }
  return at;
}

/** The lowest bit that is set in the result lies in the lowest byte that is zero. */
const zerosIn = (four: number) => (four - 0x01010101) & ~four & 0x80808080;
