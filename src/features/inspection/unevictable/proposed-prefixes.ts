/** Predicts which keys could be evicted if `evict-prefixes` and `keep-prefixes` were changed. */
import { decodePrefix, startsWith } from '../../../statemachine/api/bytes.js';
import { Protection, type StreamedView } from '../../../statemachine/api/keys.js';

/** Both settings, in their normalized form. */
export interface PrefixLists {
  readonly evict: string;
  readonly keep: string;
}

function matcherOf(list: string): (bytes: Uint8Array, start: number, end: number) => boolean {
  const prefixes = list === '' ? [] : list.split(' ').map(decodePrefix);
  return (bytes, start, end) => prefixes.some((prefix) => startsWith(bytes, start, end, prefix));
}

/**
 * Returns the counterpart of `isEvictable` under the proposed lists. It's an estimate, because a
 * key under a current prefix may have a second reason to be protected or reloadable.
 */
export function evictableUnder(proposed: PrefixLists, current: PrefixLists) {
  const isKept = matcherOf(proposed.keep);
  const isListed = matcherOf(proposed.evict);
  const wasListed = matcherOf(current.evict);
  return (keyspace: StreamedView, record: number): boolean => {
    const { policy, names } = keyspace;
    const bytes = keyspace.keyBuffer(record);
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    const protection = keyspace.protections.reasonOf(record);
    const isProtected =
      protection === Protection.byPrefix
        ? names.isWaitedFor(bytes, start, end) || keyspace.protections.isBlessed(record)
        : protection !== Protection.none;
    if (policy === 'noeviction' || isProtected || isKept(bytes, start, end)) return false;
    if (policy.startsWith('volatile-')) return keyspace.deadline(record) !== 0;
    if (policy !== 'reloadable-tlru') return true;
    if (keyspace.isMarkedReloadable(record) || isListed(bytes, start, end)) return true;
    const database = keyspace.databaseOf(record);
    return !wasListed(bytes, start, end) && names.isReloadable(bytes, start, end, database);
  };
}
