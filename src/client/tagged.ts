/**
 * The format of stored values: the bytes of the codec, followed by the tags if there are any, so
 * that other clients read values without tags unchanged. Each tag has a key of its own with a
 * random version. A value names the versions of its tags, and it is valid while these keys still
 * hold the same versions. So deleting one key invalidates all values with the tag, whoever wrote
 * them. When the cluster evicts that key, the values with the tag become invalid too, and are never
 * kept by mistake.
 *
 *
 *     {"name":"Ada"} NUL {"users":"Jx0cM2kPq1aB"} NUL tags NUL
 */
import { checkName } from './names.js';

const separator = 0;
const ending = Buffer.from('\0tags\0');

/** Keys that begin with this after the prefix belong to the library and not to the application. */
const ownKeys = '\0';

export type Versions = ReadonlyMap<string, string>;

export interface Stored {
  readonly value: Buffer;
  /** Each tag with the version that it had when the value was written. */
  readonly tags: Versions;
}

export const noTags: Versions = new Map();

const tagKeys = `${ownKeys}tag:`;
const loadKeys = `${ownKeys}load:`;
const missKeys = `${ownKeys}miss:`;
/**
 * Keys that begin with this hold a random version, as those of tags do. A loaded value is stored
 * only while that is the same, so deleting all keys under the prefix stops the running loads.
 */
export const guardKeys = `${ownKeys}fills`;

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

export function isOwnKey(key: string): boolean {
  return key.startsWith(ownKeys);
}

export function withTags(value: Buffer, tags: Versions): Buffer {
  // A value without tags that happens to end like one with tags gets an empty list of tags.
  if (tags.size === 0 && !value.subarray(-ending.length).equals(ending)) return value;
  const notes = Buffer.from(JSON.stringify(Object.fromEntries(tags)));
  return Buffer.concat([value, Buffer.from([separator]), notes, ending]);
}

export function parseStored(bytes: Buffer): Stored {
  const notesEnd = bytes.length - ending.length;
  const plain = { value: bytes, tags: noTags };
  if (notesEnd <= 0 || bytes.at(-1) !== separator || !bytes.subarray(notesEnd).equals(ending)) {
    return plain;
  }
  // The JSON of the tags contains no NUL.
  const valueEnd = bytes.lastIndexOf(separator, notesEnd - 1);
  const tags = valueEnd < 0 ? null : parseTags(bytes.toString('utf8', valueEnd + 1, notesEnd));
  return tags === null ? plain : { value: bytes.subarray(0, valueEnd), tags };
}

/**
 * Parses the tags. Returns null if another program wrote a value that only ends like one with tags.
 */
function parseTags(notes: string): Versions | null {
  try {
    const versions: unknown = JSON.parse(notes);
    if (typeof versions !== 'object' || versions === null) return null;
    const tags = Object.entries(versions);
    return tags.every(([, version]) => typeof version === 'string') ? new Map(tags) : null;
  } catch {
    return null;
  }
}
