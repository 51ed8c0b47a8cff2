/**
 * Implements the KEEPREF, DELREF and ACKED options for deleting stream entries. A consumer group
 * "references" an entry until it has delivered the entry and received an acknowledgement.
 */
import type { Args } from '../../../resp/args.js';
import type { Budget } from '../../bytes/budget.js';
import type { DropNodes } from '../../keyspace/trees/item-tree.js';
import type { Group } from '../../keyspace/trees/stream-groups.js';
import type { StreamId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems, Trim } from '../../keyspace/trees/stream-items.js';
import { entriesMax } from './group-values.js';

/**
 * Deleting an entry either keeps its references (KEEPREF), removes them too (DELREF), or is skipped
 * while any exist (ACKED).
 */
export type References = 'keep' | 'delete' | 'acked';

/** Returns null if the argument is another word. */
export function referencesAt(args: Args, index: number): References | null {
  if (args.is(index, 'KEEPREF')) return 'keep';
  if (args.is(index, 'DELREF')) return 'delete';
  return args.is(index, 'ACKED') ? 'acked' : null;
}

/** Steps for finding an entry, and for looking it up in one group. */
const entrySteps = 60;
export const groupSteps = 20;

function isReferenced({ groups }: StreamItems, all: readonly Group[], id: StreamId): boolean {
  return all.some((group) => id > group.lastId || groups.findPending(group, id) !== null);
}

/**
 * Removes a pending entry. Returns false if there is none with this ID. The caller stores the
 * group.
 */
export function acknowledge({ groups }: StreamItems, group: Group, id: StreamId): boolean {
  const pending = groups.findPending(group, id);
  if (pending !== null) groups.removePending(group, pending);
  return pending !== null;
}

/** Deletes an entry, unless there is none with this ID or it is still referenced. */
export function deleteEntry(
  stream: StreamItems,
  all: readonly Group[],
  id: StreamId,
  references: References,
): 'deleted' | 'none' | 'referenced' {
  if (references === 'acked' && stream.has(id) && isReferenced(stream, all, id))
    return 'referenced';
  for (const group of references === 'delete' ? all : []) {
    if (acknowledge(stream, group, id)) stream.groups.save(group);
  }
  if (!stream.delete(id)) return 'none';
  if (id > stream.deletedId) stream.deletedId = id;
  return 'deleted';
}

/** Removes the references to all entries from `first` to before `end`. */
export function forgetBetween(
  stream: StreamItems,
  first: StreamId,
  end: StreamId,
  drop: DropNodes,
): void {
  const { groups } = stream;
  for (const group of groups.all()) {
    stream.reportPendingBetween(group, first, end);
    groups.removePendingBetween(group, first, end, drop);
    groups.save(group);
  }
}

/**
 * Removes the oldest entries as XTRIM does, but skips those that are still referenced. Returns how
 * many it removed. Beyond the first referenced entry it has to delete one by one, which is slow, so
 * it removes at most `entriesMax` that way.
 */
export function trimAcknowledged(
  stream: StreamItems,
  options: Trim,
  drop: DropNodes,
  budget: Budget,
): number {
  const { minId, maxLength = 0, most } = options;
  const { groups } = stream;
  const all = groups.all();
  let end = minId ?? stream.lastId + 1n;
  // Stop at the slowest group, because later entries haven't been delivered to every group.
  for (const { lastId } of all) if (lastId < end) end = lastId + 1n;
  const wanted = Math.min(most, minId === undefined ? stream.count - maxLength : stream.count);
  let removed = 0;
  if (most === Number.POSITIVE_INFINITY && wanted > 0) {
    // No group references the entries before `free`, so they can be trimmed all at once.
    let free = end;
    for (const group of all) {
      const [pending] = groups.pendingFrom(group, 0n, 1);
      if (pending !== undefined && pending.id < free) free = pending.id;
    }
    const isByLength = minId === undefined && stream.countBefore(free) > wanted;
    const first = { isCoarse: false, most, ...(isByLength ? { maxLength } : { minId: free }) };
    removed = stream.trim(first, drop);
  }
  const removedMax = Math.min(wanted, removed + entriesMax);
  for (let id = stream.firstId; removed < removedMax && id > 0n && id < end; ) {
    budget.visited(entrySteps + groupSteps * all.length);
    const [next = 0n] = stream.ids(id + 1n, 1);
    if (!isReferenced(stream, all, id)) {
      stream.delete(id);
      removed++;
    }
    id = next;
  }
  return removed;
}
