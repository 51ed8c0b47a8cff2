/** The names of the keys that the library stores next to the values of the application. */
import { checkName } from './names.js';

/** Keys that begin with this after the prefix belong to the library and not to the application. */
const libraryKeys = '\0';

const tagKeys = `${libraryKeys}tag:`;
const loadKeys = `${libraryKeys}load:`;
const missKeys = `${libraryKeys}miss:`;
/**
 * Keys that begin with this hold a random version, like a tag's key. A loaded value is only stored
 * if that version is unchanged, so deleting all keys under the prefix stops running loads from
 * storing their values.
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

/** Reverses tagKey(). Returns null for other keys. */
export function tagOf(key: string): string | null {
  return key.startsWith(tagKeys) ? key.slice(tagKeys.length) : null;
}

/**
 * Returns the name of the key that holds either the lease for loading `key`, or a note that its
 * loader found no value.
 */
export function loadKey(key: string): string {
  return loadKeys + key;
}

/**
 * Returns the name of the key that holds such a note's tags. They are stored separately because
 * processes recognize a note by its exact text, and take any other text for a lease.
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
