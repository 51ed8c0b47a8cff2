/**
 * Encodes the IDs of feed entries (XREAD). An ID holds a log position and how far the scan of the
 * existing keys has got. Both mean the same on every node, so a reader can resume anywhere.
 *
 * The first number is the index of a log entry. The second concatenates up to three decimal fields:
 * the scan's progress, the position within the entry (seven digits), and three digits that identify
 * the log, because a new cluster's log starts at 1 again. Here the log is 417:
 *
 *   48309018-3417            after the entry's third change
 *   48309018-5000000417      a mark after the whole entry; each further mark adds 1 to the position
 *   48309018-185000000417    after the whole entry, and records 0 to 16 have been scanned
 *
 * A reader that resumes receives the changes after that position, and then the keys in the
 * remaining records.
 */
import { logs } from '../../group/log-number.js';
import type { Position } from './change.js';

/** A decoded feed ID. */
export interface FeedPosition {
  readonly index: number;
  /** Number of changes of the entry that were sent; `behindAll` or more means all of them. */
  readonly ordinal: number;
  /** The next record to scan, plus 1. It is 0 or `allGiven` once the scan is complete. */
  readonly scanCursor: number;
}

/**
 * The `ordinal` that means "after all of the entry's changes". It is larger than the number of one
 * entry's changes that a ring can hold.
 */
export const behindAll = 5_000_000;
const ordinalMax = 9_999_999;
/**
 * The value of `scanCursor` for a complete scan, in IDs with the same log index as the scan's last
 * keys. Going back to 0 would make those IDs smaller than the previous ones. This exceeds every
 * record number, so IDs keep increasing.
 */
const allGiven = 920_000_000;
/** Number of digits of the second number after the part for `scanCursor`. */
const lowDigits = 10;

/** The ID 0, with which a new reader asks for all existing keys. */
export const fromBegin: FeedPosition = { index: 0, ordinal: 0, scanCursor: 1 };

export function feedId({ index, ordinal, scanCursor }: FeedPosition, log: number): string {
  const low = String(ordinal * logs + log);
  return `${index}-${scanCursor === 0 ? low : scanCursor + low.padStart(lowDigits, '0')}`;
}

/** Returns null if the text is not an ID, and `too-old` if it belongs to another log. */
export function parseFeedId(text: string, log: number): FeedPosition | 'too-old' | null {
  const [, index, second] = /^(\d{1,15})(?:-(\d{1,19}))?$/.exec(text) ?? [];
  if (index === undefined) return null;
  const isBare = Number(second ?? 0) === 0;
  if (Number(index) === 0 && isBare) return fromBegin;
  // This is the log position that TGCACHE GET returns. It stands for the end of the entry.
  if (second === undefined) return { index: Number(index), ordinal: behindAll, scanCursor: 0 };
  const low = Number(second.slice(-lowDigits));
  if (!isBare && low % logs !== log) return 'too-old';
  const scanCursor = Number(second.slice(0, -lowDigits));
  return { index: Number(index), ordinal: Math.floor(low / logs), scanCursor };
}

/** Returns whether existing keys remain to be sent. */
export function isLoading({ scanCursor }: FeedPosition): boolean {
  return scanCursor !== 0 && scanCursor !== allGiven;
}

export function positionOf({ index, ordinal }: FeedPosition): Position {
  return { index, ordinal: ordinal >= behindAll ? Number.POSITIVE_INFINITY : ordinal };
}

/** Returns the position for a mark after the whole entry. It is always greater than `last`. */
export function markBehind(last: FeedPosition, index: number): FeedPosition {
  if (index > last.index) return { index, ordinal: behindAll, scanCursor: 0 };
  const next = last.ordinal < behindAll ? behindAll : Math.min(last.ordinal + 1, ordinalMax);
  return { index, ordinal: next, scanCursor: last.scanCursor === 0 ? 0 : allGiven };
}
