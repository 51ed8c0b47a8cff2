/**
 * Implements negative caching (`missTtl`), by writing a note that the loader found no value. The
 * note and its tags are stored in two separate keys.
 */
import { loadKey, missKey, noValueMarker } from '../../library-keys.js';
import { withTags } from '../../tagged.js';
import { expiryArguments } from '../../writes.js';
import type { KeyRead } from './key-read.js';

/**
 * `conditions` has extra SET arguments for the note's key and for its tags' key. Returns false if
 * the note's condition fails.
 */
export async function writeMissNote<T>(
  { target, versions }: KeyRead<T>,
  ttlMs: number,
  conditions: { readonly ofNote: readonly string[]; readonly ofTags: readonly string[] },
): Promise<boolean> {
  const { write, fullKey } = target.store.keyspace;
  const tags = withTags(Buffer.from(noValueMarker), versions);
  const expiry = expiryArguments(ttlMs);
  // missKey() names the key for the tags, and loadKey() the key for the note itself.
  const [, reply] = await Promise.all([
    write(['SET', fullKey(missKey(target.key)), tags, ...expiry, ...conditions.ofTags]),
    write(['SET', fullKey(loadKey(target.key)), noValueMarker, ...expiry, ...conditions.ofNote]),
  ]);
  return reply !== null;
}
