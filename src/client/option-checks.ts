/**
 * Checks options, because a misspelt one would otherwise be silently ignored. With a misspelt
 * `ttl`, a value would never expire. With a misspelt `prefix`, a cache would cover all of the
 * cluster's keys.
 */

/** Other libraries' option names, each with its equivalent here. */
const synonyms: readonly (readonly [RegExp, string])[] = [
  [/^(ex|px|expir\w*|max-?age)$/i, 'ttl'],
  [/^grace/i, 'staleFor'],
  [/^(loader|factory)timeout$/i, 'hardTimeout'],
  [/^timeout$/, 'commandOptions'],
];

/** Throws if an option is unknown, and suggests the right name. */
export function refuseUnknown(options: object, known: ReadonlySet<string>, caller: string): void {
  if (typeof options !== 'object' || options === null) {
    const ttl = typeof options === 'number' && known.has('ttl') ? `: use { ttl: ${options} }` : '';
    throw new TypeError(`${caller}(): the options must be an object${ttl}`);
  }
  const unknown = Object.keys(options).find((name) => !known.has(name));
  if (unknown === undefined) return;
  const right = suggestionFor(unknown, [...known]);
  const advice = right === null ? `the options are ${[...known].join(', ')}` : `use ${right}`;
  throw new TypeError(`${caller}(): unknown option ${unknown}: ${advice}`);
}

/**
 * Throws if an unknown option looks like a misspelling of a known one. Other unknown options are
 * accepted, because `known` may be incomplete.
 */
export function refuseMisspelt(options: object, known: readonly string[], caller: string): void {
  for (const name of Object.keys(options)) {
    const right = known.includes(name) ? null : suggestionFor(name, known);
    if (right !== null) throw new TypeError(`${caller}(): unknown option ${name}: use ${right}`);
  }
}

/** Returns the known name that was probably meant, or null if none is similar. */
function suggestionFor(name: string, known: readonly string[]): string | null {
  const same = synonyms.find(([pattern, right]) => pattern.test(name) && known.includes(right));
  if (same !== undefined) return same[1];
  const differences = known.map((each) => difference(name.toLowerCase(), each.toLowerCase()));
  const least = Math.min(...differences);
  return least <= Math.min(2, name.length / 3) ? known[differences.indexOf(least)]! : null;
}

/** Returns the Levenshtein distance between two strings. */
function difference(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1];
    for (const [j, other] of [...b].entries()) {
      const replaced = row[j]! + (letter === other ? 0 : 1);
      next.push(Math.min(replaced, row[j + 1]! + 1, next[j]! + 1));
    }
    row = next;
  }
  return row.at(-1)!;
}

/** Throws unless an option has one of the `allowed` values. */
export function refuseOther(value: unknown, allowed: readonly string[], name: string): void {
  if (allowed.some((each) => each === value)) return;
  const shown = allowed.map((each) => `'${each}'`).join(' or ');
  throw new TypeError(`${name} must be ${shown}: ${JSON.stringify(value) ?? typeof value}`);
}

export function atLeast1(count: number, name: string): number {
  if (Number.isFinite(count) && count >= 1) return Math.floor(count);
  throw new RangeError(`${name} must be a number of at least 1: ${count}`);
}

export function checkBoolean(value: boolean, name: string): boolean {
  if (typeof value === 'boolean') return value;
  throw new TypeError(`${name} must be true or false: ${String(value)}`);
}
