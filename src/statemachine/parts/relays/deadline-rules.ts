/** The changes to the relayed prefixes' deadlines that several commands share. */
import { slotOfPrefix } from '../../bytes/hash-slot.js';
import type { KeyProtection, StreamedView } from '../../keyspace/keyspace-view.js';
import type { RelayDeadline } from '../../keyspace/state/relay-deadlines.js';

type RelayedKeyspace = Pick<StreamedView, 'relayed' | 'nowMs'> & Pick<KeyProtection, 'setRelayed'>;

/** A deadline that travels with migrating slots. Its time is already in the target's log time. */
export type MovedDeadline = Pick<RelayDeadline, 'database' | 'prefix' | 'untilMs'>;

/** Returns the state of a prefix for which no relay has proven anything. */
export function unproven({ database, prefix }: Omit<MovedDeadline, 'untilMs'>): RelayDeadline {
  return { database, prefix, untilMs: 0, passesFromMs: null, reportedMs: 0, cause: '' };
}

/** Adds a deadline, or replaces the one for the same database and prefix. */
export function putDeadline(keyspace: RelayedKeyspace, deadline: RelayDeadline): void {
  const { relayed } = keyspace;
  const old = relayed.find(deadline.database, deadline.prefix);
  keyspace.setRelayed(
    old === undefined
      ? [...relayed.all, deadline]
      : relayed.all.map((each) => (each === old ? deadline : each)),
  );
}

/** Returns the deadlines of the prefixes that can have keys in the slots that `isMoving` marks. */
export function movedDeadlines(
  { relayed }: Pick<StreamedView, 'relayed'>,
  isMoving: Uint8Array,
  shiftMs: number,
): MovedDeadline[] {
  return relayed.all.flatMap(({ database, prefix, untilMs }) => {
    const slot = slotOfPrefix(prefix);
    if (slot !== null && isMoving[slot] === 0) return [];
    return { database, prefix, untilMs: untilMs === 0 ? 0 : untilMs + shiftMs };
  });
}

/**
 * Applies the deadlines of slots that have just arrived. Their keys may be staler than ours, so the
 * earlier deadline wins, and only a pass that begins from now on can move it.
 */
export function takeDeadlines(keyspace: RelayedKeyspace, moved: readonly MovedDeadline[]): void {
  for (const each of moved) {
    const own = keyspace.relayed.find(each.database, each.prefix);
    const untilMs = Math.min(each.untilMs, own?.untilMs ?? each.untilMs);
    putDeadline(keyspace, { ...(own ?? unproven(each)), untilMs, passesFromMs: keyspace.nowMs });
  }
}
