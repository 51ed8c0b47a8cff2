/** Parses the cursor and options of SCAN, HSCAN, SSCAN and ZSCAN. */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import { parseInt64 } from '../bytes/numbers.js';
import { notAnInteger, syntaxError } from '../specs/spec-helpers.js';

export const invalidCursor = 'ERR invalid cursor';

/** Parses a cursor like strtoul in Redis: an empty one is 0, and a zero byte ends the number. */
export function parseCursor(text: string): number | null {
  const parts = /^(?:([+-]?)0*(\d*))(?:\0|$)/.exec(text);
  if (parts === null || /^[+-](\0|$)/.test(text)) return null;
  const [, sign, digits = ''] = parts;
  if (digits.length > 20 || BigInt(digits) >= 2n ** 64n) return null;
  // In Redis a negative cursor wraps around to a huge one, which lies past the end.
  return sign === '-' && digits !== '' ? Number.MAX_SAFE_INTEGER : Number(digits);
}

/** Returns how many bytes of names and values one call may visit before it stops. */
export function scanBytesMax(level: number): number {
  return level < Level.scanByteLimit ? Number.POSITIVE_INFINITY : agreedLimits.scanBytesMax;
}

export interface ScanOptions {
  count: number;
  pattern: Uint8Array | null;
  type: string | null;
  /** False with NOVALUES or NOSCORES. */
  hasValues: boolean;
}

/**
 * Parses the options from argument `first` onward, or returns an error text. TYPE is only valid for
 * keys, NOVALUES for fields, and NOSCORES for scores.
 */
export function scanOptions(
  args: Args,
  first: number,
  elementKind: 'keys' | 'members' | 'fields' | 'scores',
): ScanOptions | string {
  const found: ScanOptions = { count: 10, pattern: null, type: null, hasValues: true };
  for (let at = first; at < args.count; at += 2) {
    if (
      (elementKind === 'fields' && args.is(at, 'NOVALUES')) ||
      (elementKind === 'scores' && args.is(at, 'NOSCORES'))
    ) {
      found.hasValues = false;
      at--;
      continue;
    }
    if (at + 1 >= args.count) return syntaxError;
    if (args.is(at, 'MATCH')) found.pattern = args.view(at + 1);
    else if (elementKind === 'keys' && args.is(at, 'TYPE')) found.type = args.text(at + 1);
    else if (args.is(at, 'COUNT')) {
      const count = parseInt64(args.bytes, args.start(at + 1), args.end(at + 1));
      if (count === null) return notAnInteger;
      if (count < 1) return syntaxError;
      found.count = Math.min(Number(count), agreedLimits.scanRecordsMax);
    } else return syntaxError;
  }
  return found;
}
