/** Chooses which parts of long names are shown, so that names that differ never look the same. */
import { cutAt } from '../data/bytes.js';

/** Number of characters at the end of a name that are always shown. */
export const tailChars = 12;
/** Number of characters at the beginning that are shown if the difference is further behind. */
const headChars = 6;

function split(text: string, ...cuts: readonly number[]): readonly string[] {
  const ends = [0, ...cuts.map((cut) => cutAt(text, cut)), text.length];
  return ends.slice(1).map((end, at) => text.slice(ends[at], end));
}

/**
 * Returns the parts of a name. Those at odd positions are replaced by an ellipsis. `fits` is the
 * number of characters that fit. `differsAt` is the position of the character that distinguishes
 * the name from similar ones.
 */
export function nameParts(text: string, fits: number, differsAt = 0): readonly string[] {
  const { length } = text;
  if (length <= fits) return [text];
  const tail = Math.min(tailChars, Math.floor(fits / 3));
  const head = Math.min(headChars, Math.floor(fits / 5));
  const most = fits - tail - 1;
  if (differsAt < most) return split(text, most, length - tail);
  // The difference is not at the beginning, so the part around it is shown too.
  const from = Math.min(differsAt - 2, length - tail);
  const isNearEnd = length - from < fits - head;
  if (isNearEnd) return split(text, fits - 1 - (length - from), from);
  return split(text, head, from, from + fits - head - tail - 2, length - tail);
}

function equalChars(one: string, other: string): number {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at++;
  return at;
}

/** Returns the position at which each name differs from the most similar one. */
export function differences(names: readonly string[]): ReadonlyMap<string, number> {
  const sorted = [...new Set(names)].sort();
  const withNext = sorted.map((name, at) => equalChars(name, sorted[at + 1] ?? ''));
  return new Map(sorted.map((name, at) => [name, Math.max(withNext[at - 1] ?? 0, withNext[at]!)]));
}

/** Number of characters of a name that is shown in several lines. */
const wrappedChars = 60;

/**
 * Returns a function that shortens these names for cells that wrap, such as those of consumers.
 * What distinguishes a name from the others stays.
 */
export function distinctTitles(names: readonly string[]): (name: string) => string {
  const differsAt = differences(names.filter(({ length }) => length > wrappedChars));
  return (name) =>
    nameParts(name, wrappedChars, differsAt.get(name))
      .map((part, at) => (at % 2 === 0 ? part : '…'))
      .join('');
}
