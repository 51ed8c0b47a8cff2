/**
 * What the values of Lua count towards the memory of a script, in bytes (bytes/budget.ts). These
 * are about their sizes in V8. A number or a short string stays in memory only if something holds
 * it, so the size of each place includes one of them, and those that are not stored are free.
 */
import { Lexer, SyntaxFault } from './lexer.js';

export const sizes = {
  table: 112,
  /** An element of a list, a variable that a function captures, or a field of a constructor. */
  place: 48,
  /** A place without its value. */
  slot: 16,
  /** The spare places that V8 reserves when a short list first grows. */
  shortList: 128,
  /** A field that is added later, with its part of the index. */
  field: 144,
  /** A string beside its characters, or the link between two that were concatenated. */
  string: 32,
  function: 128,
  /** A coroutine, a function that can pause, or one that a library creates. */
  routine: 512,
  /** The peak for one token, and for one byte of a source, while it is compiled. */
  token: 600,
  sourceByte: 16,
} as const;

const shortStringMax = 12;

export function sizeOfString(length: number): number {
  return length > shortStringMax ? sizes.string + length : 0;
}

/** Returns the memory that it takes to compile a source, or to find its first wrong token. */
export function sizeOfSource(source: string): number {
  const lexer = new Lexer(source);
  let tokens = 0;
  try {
    while (lexer.next().kind !== 'end') tokens++;
  } catch (error) {
    // The compiler reports this fault.
    if (!(error instanceof SyntaxFault)) throw error;
  }
  return tokens * sizes.token + source.length * sizes.sourceByte;
}
