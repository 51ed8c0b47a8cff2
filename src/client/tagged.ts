/**
 * The format of stored values: the bytes of the codec, followed by the tags if there are any, so
 * that other clients read values without tags unchanged. Each tag has a key of its own with a
 * random version. A value names the versions of its tags, and it is valid while these keys still
 * hold the same versions. So deleting one key invalidates all values with the tag, whoever wrote
 * them. When the cluster evicts that key, the values with the tag become invalid too, and are never
 * kept by mistake.
 *
 * For example, this value has the tag `users`. The literal word `tags` marks the format:
 *
 *     {"name":"Ada"} NUL {"users":"Jx0cM2kPq1aB.5"} NUL tags NUL
 */

const separator = 0;
const ending = Buffer.from('\0tags\0');

export type Versions = ReadonlyMap<string, string>;

export interface Stored {
  readonly value: Buffer;
  /** Each tag with the version that it had when the value was written. */
  readonly tags: Versions;
}

export const noTags: Versions = new Map();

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
