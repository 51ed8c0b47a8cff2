/** The names of the keys that the library stores next to the values of the application. */
import { checkName } from './names.js';

/** Keys that begin with this after the prefix belong to the library and not to the application. */
const libraryKeys = '\0';

const tagKeys = `${libraryKeys}tag:`;
const loadKeys = `${libraryKeys}load:`;
const missKeys = `${libraryKeys}miss:`;
/**
 * Keys that begin with this hold a random version, as those of tags do. A loaded value is stored
 * only while that is the same, so deleting all keys under the prefix stops the running loads.
 */
export const guardKeys = `${libraryKeys}fills`;
/** Keys that begin with this hold the proofs of a `source`. `clear` leaves them alone. */
export const sourceKeys = `${libraryKeys}source:`;

/** Stored instead of a lease when the loader returned no value. */
export const noValueMarker = '-';

export function tagKey(tag: string): string {
  checkName(tag, 'tag');
  return tagKeys + tag;
}

/** Returns the tag of a key, or null if the key is not that of a tag. */
export function tagOf(key: string): string | null {
  return key.startsWith(tagKeys) ? key.slice(tagKeys.length) : null;
}

/**
 * Returns the name of the key that holds the lease for loading `key`, or the note that there is
 * nothing to load.
 */
export function loadKey(key: string): string {
  return loadKeys + key;
}

/**
 * Returns the name of the key that holds the tags of such a note. Older libraries would take a note
 * with tags for a lease.
 */
export function missKey(key: string): string {
  return missKeys + key;
}

/** Returns true for the keys of tags and of guards. */
export function isVersionKey(key: string): boolean {
  return key.startsWith(tagKeys) || key.startsWith(guardKeys);
}

/** Reverses loadKey() and missKey(). Returns null for other keys. */
export function loadedKeyOf(key: string): string | null {
  if (key.startsWith(missKeys)) return key.slice(missKeys.length);
  return key.startsWith(loadKeys) ? key.slice(loadKeys.length) : null;
}

export function isLibraryKey(key: string): boolean {
  return key.startsWith(libraryKeys);
}
