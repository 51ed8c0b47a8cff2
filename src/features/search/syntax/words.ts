/** Splits texts into words and tags, in the same way for keys and for queries. */
import { isUtf8 } from 'node:buffer';
import { stem } from 'porter2';

export const defaultStopWords: ReadonlySet<string> = new Set(
  (
    'a an and are as at be but by for if in into is it no not of on or such that the their then ' +
    'there these they this to was will with'
  ).split(' '),
);

/** The first number is MINSTEMLEN of Redis. */
const [STEMMED_BYTES_MIN, STEMMED_BYTES_MAX] = [4, 64];
const BACKSLASH = 92;
const beyondAscii = /[\x80-\xff]/;
const [SEPARATOR, PLAIN, SPECIAL] = [0, 1, 3];
/** A word of plain bytes is in lower case already, and has no escapes. */
const kinds = Uint8Array.from({ length: 256 }, (_, byte) => {
  const char = String.fromCharCode(byte);
  if (/[a-z\d_]/.test(char)) return PLAIN;
  return /[A-Z\\\x80-\xff]/.test(char) ? SPECIAL : SEPARATOR;
});

/** Bytes that are no UTF-8 stay as they are. */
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

export function stemOf(word: string): string {
  return word.length < STEMMED_BYTES_MIN || word.length > STEMMED_BYTES_MAX ? word : stem(word);
}

/** Removes the spaces around a tag. String.trim() would also remove bytes of UTF-8. */
export function tagOf(text: string, isCaseSensitive: boolean): string {
  const isSpace = (at: number) => ' \t\n\v\f\r'.includes(text[at]!);
  let [start, end] = [0, text.length];
  while (start < end && isSpace(start)) start++;
  while (start < end && isSpace(end - 1)) end--;
  return isCaseSensitive ? text.slice(start, end) : lowerCase(text.slice(start, end));
}

/** Reads the words of a text in lower case. A backslash makes the next byte a part of the word. */
export class Words {
  private at = 0;

  constructor(
    private readonly text: string,
    private readonly stopWords: ReadonlySet<string>,
  ) {}

  get hasMore(): boolean {
    return this.at < this.text.length;
  }

  /** Reads up to `most` words, and returns those that are no stop words. */
  next(most = 256): string[] {
    const { text } = this;
    const words: string[] = [];
    let { at } = this;
    for (let left = most; left > 0; left--) {
      while (at < text.length && kinds[text.charCodeAt(at)] === SEPARATOR) at++;
      if (at >= text.length) break;
      const start = at;
      let kind = PLAIN;
      while (at < text.length) {
        const byte = text.charCodeAt(at);
        if (kinds[byte] === SEPARATOR) break;
        kind |= kinds[byte]!;
        at += byte === BACKSLASH ? 2 : 1;
      }
      const given = text.slice(start, at);
      const word = kind === PLAIN ? given : lowerCase(unescaped(given));
      if (!this.stopWords.has(word)) words.push(word);
    }
    this.at = at;
    return words;
  }
}
