/** Reads the changes of one database: the answers to XREAD on `tgcache:changes:`. */
import { type FeedEntry, parseFeedEntries } from '../../client/feed-entries.js';
import type { Reply } from '../../resp/reply.js';

export interface Changes {
  /** The ID after which reading continues. */
  readonly id: string;
  /** Whether this is all that was acknowledged before the request. */
  readonly isComplete: boolean;
  /** Each key is there once, in the order of the last changes. */
  readonly changes: readonly FeedEntry[];
}

export function readChanges(reply: Reply): Changes {
  const newest = new Map<string, FeedEntry>();
  const entries = parseFeedEntries(reply);
  for (const entry of entries) {
    const { event, key } = entry;
    if (event === 'mark' || event === 'place') continue;
    // After the deletion of all keys, it does not matter what was before.
    if (key === null) newest.clear();
    const name = key === null ? '' : `:${key.toString('latin1')}`;
    newest.delete(name);
    newest.set(name, entry);
  }
  const { id, event } = entries.at(-1)!;
  return { id, isComplete: event === 'mark', changes: [...newest.values()] };
}
