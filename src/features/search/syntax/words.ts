/** Splits texts into words and tags, in the same way for keys and for queries. */
import { isUtf8 } from 'node:buffer';
import { stem } from 'porter2';

export type StopWords = Pick<ReadonlySet<string>, 'has'>;

export const defaultStopWords: ReadonlySet<string> = new Set(
  (
    'a an and are as at be but by for if in into is it no not of on or such that the their then ' +
    'there these they this to was will with'
  ).split(' '),
);

/** Only words of these lengths are stemmed. The minimum is Redis's MINSTEMLEN. */
const [STEMMED_BYTES_MIN, STEMMED_BYTES_MAX] = [4, 64];
const BACKSLASH = 92;
const beyondAscii = /[\x80-\xff]/;
/** SPECIAL includes PLAIN's bit, so ORing a word's bytes only gives PLAIN if all of them are. */
const [SEPARATOR, PLAIN, SPECIAL] = [0, 1, 3];
/** Classifies each byte. A word of only PLAIN bytes needs no lowercasing or unescaping. */
const kinds = Uint8Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  if (/[a-z\d_]/.test(char)) return PLAIN;
  return /[A-Z\\\x80-\xff]/.test(char) ? SPECIAL : SEPARATOR;
});

/** Lowercases ASCII or UTF-8 text. Text that isn't valid UTF-8 is returned unchanged. */
export function lowerCase(text: string): string {
  if (!beyondAscii.test(text)) return text.toLowerCase();
  const bytes = Buffer.from(text, 'latin1');
  return isUtf8(bytes) ? Buffer.from(bytes.toString().toLowerCase()).toString('latin1') : text;
}

export function unescaped(text: string): string {
  if (!text.includes('\\')) return text;
  const bytes = Buffer.from(text, 'latin1');
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] === BACKSLASH && at + 1 < bytes.length) at++;
    bytes[length++] = bytes[at]!;
  }
  return bytes.toString('latin1', 0, length);
}

/** Unescapes a literal. As in Redis, a backslash is kept unless punctuation or a space follows. */
export function literalOf(text: string): string {
  return text.replace(/\\([\t-\r -/:-@[-`{-~])/g, '$1');
}

export function stemOf(word: string): string {
  if (word.length < STEMMED_BYTES_MIN || word.length > STEMMED_BYTES_MAX) return word;
  // The stem must not be empty, or its term would be the bare `secondMark`.
  return stem(word) || word;
}

/** Trims a tag and normalizes its case. String.trim() would also remove some UTF-8 bytes. */
export function tagOf(text: string, isCaseSensitive: boolean): string {
  const isSpace = (at: number) => ' \t\n\v\f\r'.includes(text[at]!);
  let [start, end] = [0, text.length];
  while (start < end && isSpace(start)) start++;
  while (start < end && isSpace(end - 1)) end--;
  return isCaseSensitive ? text.slice(start, end) : lowerCase(text.slice(start, end));
}

export const isSeparator = (byte: number) => kinds[byte] === SEPARATOR;

/** Reads the words of a text in lower case. A backslash makes the next byte a part of the word. */
export class Words {
  at = 0;
  /** True if the word that scan() has found needs no conversion. */
  private isPlain = true;

  constructor(
    private readonly text: string,
    private readonly stopWords: StopWords,
  ) {}

  get hasMore(): boolean {
    return this.at < this.text.length;
  }

  /** Moves past the next occurrence of `word`. Returns false if there is none within `bytes`. */
  skipPast(word: string, bytes: number): boolean {
    const { text } = this;
    for (const end = Math.min(text.length, this.at + bytes); this.at < end; ) {
      const start = this.scan();
      const isFound = this.isPlain
        ? this.at - start === word.length && text.startsWith(word, start)
        : this.wordFrom(start) === word;
      if (isFound) return true;
    }
    return false;
  }

  /** Reads up to `most` words, and returns the ones that aren't stop words. */
  next(most = 256): string[] {
    const words: string[] = [];
    for (let left = most; left > 0 && this.hasMore; left--) {
      const word = this.nextWord();
      if (word !== null) words.push(word);
    }
    return words;
  }

  /** Returns null for a stop word, and at the end. */
  nextWord(): string | null {
    const word = this.wordFrom(this.scan());
    return word === '' || this.stopWords.has(word) ? null : word;
  }

  private wordFrom(start: number): string {
    const given = this.text.slice(start, this.at);
    return this.isPlain ? given : lowerCase(unescaped(given));
  }

  /**
   * Moves to the end of the next word and returns its start, which equals `at` if there is none.
   */
  private scan(): number {
    const { text } = this;
    let { at } = this;
    while (at < text.length && kinds[text.charCodeAt(at)] === SEPARATOR) at++;
    const start = at;
    let kind = PLAIN;
    while (at < text.length) {
      const byte = text.charCodeAt(at);
      if (kinds[byte] === SEPARATOR) break;
      kind |= kinds[byte]!;
      at += byte === BACKSLASH ? 2 : 1;
    }
    this.at = at;
    this.isPlain = kind === PLAIN;
    return start;
  }
}
