/** Catches lists of key prefixes that were written as patterns. */

const prefixLists = ['keep-prefixes', 'evict-prefixes'];

/**
 * Returns an error text to follow the setting's name, or null. This check isn't in the schemas,
 * because older releases accepted such lists, and a node with one in its file must still start.
 */
export function mistakeIn(name: string, text: string): string | null {
  if (!prefixLists.includes(name) || !text.includes('*')) return null;
  const remedy = 'remove each *, or write %2A for a literal one';
  return `must be prefixes and not patterns, as in 'lock: sess:': ${remedy}`;
}

/** Escapes each `*` that an older release has stored, so that CONFIG SET accepts the value. */
export function withEscapedStars(name: string, value: string): string {
  return prefixLists.includes(name) ? value.replaceAll('*', '%2A') : value;
}

/** The inverse of withEscapedStars(), for comparisons with an older release's values. */
export function withLiteralStars(name: string, value: string): string {
  return prefixLists.includes(name) ? value.replaceAll('%2A', '*') : value;
}
