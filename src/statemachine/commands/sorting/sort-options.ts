/** Parses the options of SORT and SORT_RO. */
import type { Args } from '../../../resp/args.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { notAnInteger, syntaxError } from '../../specs/spec-helpers.js';
import { hasWildcard } from './key-pattern.js';

export interface SortOptions {
  /** Position of the pattern of BY; 0 if the elements themselves are compared. */
  by: number;
  /** False if the BY pattern has no `*`, which tells SORT not to sort. */
  isSorted: boolean;
  /** Positions of the patterns of GET. */
  readonly gets: number[];
  isDescending: boolean;
  /** True if the elements are compared as strings instead of numbers. */
  isAlpha: boolean;
  start: number;
  /** Negative for all elements. */
  count: number;
  /** The index of the STORE destination's argument, or 0 if the result goes to the client. */
  storeAt: number;
  /** The index of the first BY or GET pattern that may read other keys, or 0 if there is none. */
  patternAt: number;
}

/** Returns an error text if the options are invalid. */
export function sortOptions(args: Args, command: 'sort' | 'sort_ro'): SortOptions | string {
  const found: SortOptions = {
    by: 0,
    isSorted: true,
    gets: [],
    isDescending: false,
    isAlpha: false,
    start: 0,
    count: -1,
    storeAt: 0,
    patternAt: 0,
  };
  for (let at = 2; at < args.count; at++) {
    const left = args.count - at - 1;
    if (args.is(at, 'ASC')) found.isDescending = false;
    else if (args.is(at, 'DESC')) found.isDescending = true;
    else if (args.is(at, 'ALPHA')) found.isAlpha = true;
    else if (args.is(at, 'LIMIT') && left >= 2) {
      const limits = [++at, ++at].map((index) =>
        parseInt64(args.bytes, args.start(index), args.end(index)),
      );
      if (limits.includes(null)) return notAnInteger;
      [found.start, found.count] = limits.map(Number) as [number, number];
    } else if (command === 'sort' && args.is(at, 'STORE') && left >= 1) found.storeAt = ++at;
    else if (args.is(at, 'BY') && left >= 1) useBy(found, args, ++at);
    else if (args.is(at, 'GET') && left >= 1) {
      found.gets.push(++at);
      found.patternAt ||= at;
    } else return syntaxError;
  }
  return found;
}

function useBy(found: SortOptions, args: Args, at: number): void {
  found.by = at;
  // As in Redis, a later BY pattern with a `*` doesn't turn sorting back on.
  if (hasWildcard(args.view(at))) found.patternAt ||= at;
  else found.isSorted = false;
}

export function storedAt(args: Args): number {
  const options = sortOptions(args, 'sort');
  return typeof options === 'string' ? 0 : options.storeAt;
}

export function patternAt(args: Args): number {
  const options = sortOptions(args, 'sort');
  return typeof options === 'string' ? 0 : options.patternAt;
}
