/**
 * Helpers for the strings that links store in shared settings. A snapshot stores each setting as a
 * `name=value` line with one byte per character, so strings that don't fit that format are refused.
 * A stored string that can't be parsed counts as missing, because applying a log entry must never
 * throw.
 */

const namePattern = /^[\w.-]{1,64}$/;

/** Returns whether a cluster may have this name. */
export function isName(found: unknown): found is string {
  return typeof found === 'string' && namePattern.test(found);
}

/** Serializes a value as JSON, escaping all non-ASCII characters. */
export function jsonText(value: unknown): string {
  return JSON.stringify(value).replace(
    /[^\0-\x7f]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Parses a JSON object. Returns null if the string is invalid or isn't an object. */
export function jsonIn(text: string): object | null {
  try {
    const found: unknown = JSON.parse(text);
    return typeof found === 'object' ? found : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns true if a snapshot can store the setting. */
export function isStorable(name: string, value: string): boolean {
  return /^[^=\n]+$/.test(name) && !/[^\0-\xff]|\n/.test(name + value);
}
