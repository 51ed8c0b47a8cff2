/**
 * The texts that links store in shared settings. Snapshots contain each setting as a line with the
 * name, `=` and the value, and one byte per character. So other texts are refused, and a text that
 * cannot be read counts as missing: an entry of the log must have an effect on every node, and
 * never an error.
 */

const namePattern = /^[\w.-]{1,64}$/;

/** Returns whether a cluster may have this name. */
export function isName(found: unknown): found is string {
  return typeof found === 'string' && namePattern.test(found);
}

/** Returns the value as JSON of ASCII characters. */
export function jsonText(value: unknown): string {
  return JSON.stringify(value).replace(
    /[^\0-\x7f]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Returns the object that a JSON text describes, or null if it describes none. */
export function jsonIn(text: string): object | null {
  try {
    const found: unknown = JSON.parse(text);
    return typeof found === 'object' ? found : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns whether a snapshot can contain the setting. */
export function isStorable(name: string, value: string): boolean {
  return /^[^=\n]+$/.test(name) && !/[^\0-\xff]|\n/.test(name + value);
}
