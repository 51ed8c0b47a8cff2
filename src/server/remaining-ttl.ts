/** The remaining TTL of keys in answers that no command of the keyspace gives, such as lists. */
import type { Group } from '../group/group.js';

/**
 * Returns the TTL of the key in a slot in ms, or null if it has none. It is at least 1, because
 * programs set it again, and there 0 is no TTL.
 */
export function remainingTtlMs(
  group: Pick<Group, 'keyspace' | 'clockMs'>,
  slot: number,
): number | null {
  const dueMs = group.keyspace().dueMs(slot);
  return dueMs === 0 ? null : Math.max(1, Math.round(dueMs - group.clockMs));
}
