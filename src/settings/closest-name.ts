/** Suggests the correct name for a misspelled one. */

/** Returns the candidate that is most similar to `name`, or null if none is similar enough. */
export function closestName(name: string, candidates: readonly string[]): string | null {
  const wanted = plain(name);
  const distances = candidates.map((each) => distance(wanted, plain(each)));
  const least = Math.min(...distances);
  return least <= Math.min(2, Math.floor(wanted.length / 3))
    ? candidates[distances.indexOf(least)]!
    : null;
}

/** Removes differences in case and separators, which are the most common mistakes. */
function plain(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9]/g, '');
}

/**
 * Returns the Damerau-Levenshtein distance (optimal string alignment): the number of insertions,
 * deletions, substitutions and swaps of adjacent letters that turn `a` into `b`.
 */
function distance(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, at) => at)];
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1] ? 0 : 1;
      row[j] = Math.min(rows[i - 1]![j]! + 1, row[j - 1]! + 1, rows[i - 1]![j - 1]! + same);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (isSwap) row[j] = Math.min(row[j]!, rows[i - 2]![j - 2]! + 1);
    }
    rows.push(row);
  }
  return rows[a.length]![b.length]!;
}
