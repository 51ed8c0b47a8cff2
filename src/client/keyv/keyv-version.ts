/** Finds out which version of Keyv 5 is calling the store. Keyv itself doesn't reveal that. */
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

/** There is one entry for each copy of Keyv that the process has loaded. */
const versionsByFile = new Map<string, string | null>();

/** Takes the path or URL of a call site. Returns null unless it is in an installed Keyv package. */
export function keyvVersionOf(file: string | null | undefined): string | null {
  if (!file || !/[\\/]dist[\\/]index\.c?js$/.test(file)) return null;
  if (!versionsByFile.has(file)) versionsByFile.set(file, readVersion(file));
  return versionsByFile.get(file) ?? null;
}

function readVersion(file: string): string | null {
  try {
    const url = new URL('../package.json', file.startsWith('file:') ? file : pathToFileURL(file));
    const { name, version } = JSON.parse(readFileSync(url, 'utf8'));
    return name === 'keyv' ? String(version) : null;
  } catch {
    // A bundle may have the same file name, without a package around it.
    return null;
  }
}

/** If their store lacks `hasMany`, Keyv 5.3.0 to 5.5.1 add the namespace to each key twice. */
export function hasBrokenHasMany(version: string | null): boolean {
  return version !== null && /^5\.([34]\.\d+|5\.[01])$/.test(version);
}
