/** Catches lists of key prefixes that were written as patterns, or with commas between them. */

const prefixLists = ['keep-prefixes', 'evict-prefixes'];

/**
 * Returns an error text to follow the setting's name, or null. These checks aren't in the schemas,
 * because older releases accepted such lists, and a node with one in its file must still start.
 */
export function mistakeIn(name: string, text: string): string | null {
  if (!prefixLists.includes(name)) return null;
  const example = "as in 'lock: sess:'";
  if (text.includes('*')) {
    const remedy = 'remove each *, or write %2A for a literal one';
    return `must be prefixes and not patterns, ${example}: ${remedy}`;
  }
  if (text.includes(','))
    return `must be prefixes separated by spaces, ${example}: write %2C for a literal comma`;
  return null;
}

/** Escapes each `*` that an older release has stored, so that CONFIG SET accepts the value. */
export function withEscapedStars(name: string, value: string): string {
  return prefixLists.includes(name) ? value.replaceAll('*', '%2A') : value;
}

/** The inverse of withEscapedStars(), for comparisons with an older release's values. */
export function withLiteralStars(name: string, value: string): string {
  return prefixLists.includes(name) ? value.replaceAll('%2A', '*') : value;
}
