/** Builds commands from strings and bytes, as RESP or as Args, for code that issues its own. */
import { Args } from './args.js';

export type Word = string | Uint8Array;

/**
 * The space between arguments. The code that builds a log entry (BatchWriter) can put each
 * argument's length there, without moving the arguments.
 */
export const gapBytes = 8;

export function bytesOf(word: Word): Uint8Array {
  return typeof word === 'string' ? Buffer.from(word) : word;
}

/** The most bytes that RESP's framing adds to an argument or a command. */
const headBytesMax = 24;
/** A character takes at most this many bytes in UTF-8 for each of its UTF-16 units. */
const charBytesMax = 3;
const STAR = 42;
const DOLLAR = 36;
const ZERO = 48;
const CR = 13;
const LF = 10;

export function encodeCommand(words: readonly Word[]): Buffer {
  return encodeCommands([words]);
}

/**
 * Encodes commands as RESP in one buffer. Most commands have many short arguments, for which plain
 * loops are faster than Buffer's methods.
 */
export function encodeCommands(commands: readonly (readonly Word[])[]): Buffer {
  let length = 0;
  for (const words of commands) {
    length += headBytesMax;
    for (const word of words) {
      length += headBytesMax + word.length * (typeof word === 'string' ? charBytesMax : 1);
    }
  }
  const bytes = Buffer.allocUnsafe(length);
  let at = 0;
  for (const words of commands) {
    at = putHead(bytes, at, STAR, words.length);
    for (const word of words) at = putWord(bytes, at, word);
  }
  return bytes.subarray(0, at);
}

function putWord(bytes: Buffer, from: number, word: Word): number {
  let at = putHead(bytes, from, DOLLAR, word.length);
  if (typeof word === 'string') {
    for (let index = 0; index < word.length; index++) {
      const code = word.charCodeAt(index);
      if (code > 127) return putWord(bytes, from, Buffer.from(word));
      bytes[at++] = code;
    }
  } else {
    bytes.set(word, at);
    at += word.length;
  }
  bytes[at++] = CR;
  bytes[at++] = LF;
  return at;
}

/** Writes a RESP header such as `$5\r\n`, and returns the offset after it. */
function putHead(bytes: Buffer, from: number, type: number, value: number): number {
  let digits = 1;
  for (let rest = value; rest >= 10; rest = Math.floor(rest / 10)) digits++;
  const end = from + 1 + digits;
  bytes[from] = type;
  for (let at = end - 1, rest = value; at > from; at--) {
    bytes[at] = ZERO + (rest % 10);
    rest = Math.floor(rest / 10);
  }
  bytes[end] = CR;
  bytes[end + 1] = LF;
  return end + 2;
}

export function commandOf(...words: readonly Word[]): Args {
  return commandOfAll(words);
}

/** Takes an array, because a command can have more arguments than a function call. */
export function commandOfAll(words: readonly Word[]): Args {
  const parts = words.map(bytesOf);
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, part) => sum + part.length + gapBytes, 0));
  const args = new Args(words.length);
  args.reset(bytes);
  putAll(args, bytes, 0, parts);
  return args;
}

/** Like commandOfAll(), for words with one character per byte. It can reuse `args`. */
export function commandOfLatin1(words: readonly string[], args = new Args(words.length)): Args {
  const bytes = Buffer.allocUnsafe(words.reduce((sum, word) => sum + word.length + gapBytes, 0));
  args.reset(bytes);
  let at = 0;
  for (const word of words) {
    args.push(at, at + word.length);
    for (let index = 0; index < word.length; index++) bytes[at++] = word.charCodeAt(index);
    at += gapBytes;
  }
  return args;
}

/** Copies the parts into `bytes` at `from`, adds them to `args`, and returns the next offset. */
export function putAll(
  args: Args,
  bytes: Buffer,
  from: number,
  parts: readonly Uint8Array[],
): number {
  let at = from;
  for (const part of parts) {
    bytes.set(part, at);
    args.push(at, at + part.length);
    at += part.length + gapBytes;
  }
  return at;
}
