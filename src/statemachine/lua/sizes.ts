/**
 * How many bytes each Lua value counts toward a script's memory (bytes/budget.ts), which is roughly
 * its size in V8. A number or short string only stays in memory while something refers to it. So
 * creating one is free, and each variable or table element that can store a value includes the size
 * of one.
 */
import { Lexer, SyntaxFault } from './lexer.js';

export const sizes = {
  table: 112,
  /** An element of a list, a variable that a function captures, or a field of a constructor. */
  filledSlot: 48,
  /** A variable or table element without its value. */
  slot: 16,
  /** The spare capacity that V8 reserves when a short list first grows. */
  shortList: 128,
  /** A field that is added later, with its part of the index. */
  field: 144,
  /**
   * A string's overhead apart from its characters, or the node that joins two concatenated ones.
   */
  string: 32,
  function: 128,
  /** A coroutine, a function that can pause, or one that a library creates. */
  routine: 512,
  /** The peak memory during compilation, per token and per byte of source. */
  token: 600,
  sourceByte: 16,
} as const;

/** Strings up to this length cost nothing beyond the slot that stores them. */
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
    // Ignore a syntax error here, because the compiler reports it.
    if (!(error instanceof SyntaxFault)) throw error;
  }
  return tokens * sizes.token + source.length * sizes.sourceByte;
}
