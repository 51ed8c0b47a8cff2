/** Implements negative caching (`missTtl`), by writing a note that the loader found no value. */
import { loadKey, missKey, noValueMarker } from '../../library-keys.js';
import { withTags } from '../../tagged.js';
import { expiryArguments } from '../../writes.js';
import type { KeyRead } from './key-read.js';

/**
 * Writes the note, along with the `versions` that its tags had when the key was read. `conditions`
 * has extra SET arguments for each of the two keys, such as `IFEQ` and a lease's token. Returns
 * false if the note wasn't stored because its condition failed.
 */
export async function writeMissNote<T>(
  { target, versions }: KeyRead<T>,
  ttlMs: number,
  conditions: { readonly ofNote: readonly string[]; readonly ofTags: readonly string[] },
): Promise<boolean> {
  const { write, fullKey } = target.store.keyspace;
  const tags = withTags(Buffer.from(noValueMarker), versions);
  const expiry = expiryArguments(ttlMs);
  const [, reply] = await Promise.all([
    write(['SET', fullKey(missKey(target.key)), tags, ...expiry, ...conditions.ofTags]),
    write(['SET', fullKey(loadKey(target.key)), noValueMarker, ...expiry, ...conditions.ofNote]),
  ]);
  return reply !== null;
}
