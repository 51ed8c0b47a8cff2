/** Computes TTLs for responses that don't come from a keyspace command, such as key listings. */
import type { Group } from '../group/group.js';

/**
 * Returns the remaining TTL of a keyspace record, or null if it has none. The result is at least 1
 * ms, because programs may write it back, and 0 would then mean no TTL.
 */
export function remainingTtlMs(
  group: Pick<Group, 'keyspace' | 'clockMs'>,
  record: number,
): number | null {
  const dueMs = group.keyspace().dueMs(record);
  return dueMs === 0 ? null : Math.max(1, Math.round(dueMs - group.clockMs));
}
