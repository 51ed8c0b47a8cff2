/** What `npm test` and `npm run test:slow` do less of. All other runs leave nothing out. */
import { describe, it, type TestOptions } from 'vitest';

const isQuick = process.env.TESTS === 'quick' || process.env.TESTS === 'slow';

/** Returns a number of seeds, rounds or commands: `few` in `npm test`, and `usual` elsewhere. */
export function quickOr(few: number, usual: number): number {
  return isQuick ? few : usual;
}

/** Returns the first `count` cases of a table in `npm test`, and all of them elsewhere. */
export function firstInQuick<Case>(count: number, cases: readonly Case[]): Case[] {
  return cases.slice(0, quickOr(count, cases.length));
}

interface It extends Pick<typeof it, 'each'> {
  (title: string, run: () => unknown, timeoutMs?: number): void;
  (title: string, options: TestOptions, run: () => unknown): void;
}

const leftOut = Object.assign(() => {}, { each: () => () => {} });

/**
 * Defines a test that `npm test` leaves out, because it shows nothing unless it has much data, many
 * steps or real time. No other test may depend on it.
 */
export const itLong: It = isQuick ? leftOut : it;

/** Defines a group in which all tests are long. A group without any test would fail. */
export const describeLong: (title: string, define: () => void) => void = isQuick
  ? leftOut
  : describe;
