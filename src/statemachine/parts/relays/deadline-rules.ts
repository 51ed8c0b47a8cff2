/** The changes to the relayed prefixes' deadlines that several commands share. */
import { slotOfPrefix } from '../../bytes/hash-slot.js';
import type { KeyspaceControls, StreamedView } from '../../keyspace/keyspace-view.js';
import {
  isTentative,
  type Pairing,
  type RelayDeadline,
} from '../../keyspace/state/relay-deadlines.js';

type RelayedKeyspace = Pick<StreamedView, 'relayed' | 'nowMs'> &
  Pick<KeyspaceControls, 'protections'>;

/** A deadline that travels with migrating slots. Its times are already in the target's log time. */
export type MovedDeadline = Pick<RelayDeadline, 'database' | 'prefix' | 'untilMs' | 'pairing'>;

/** Returns the state of a prefix for which no relay has proven anything. */
export function unproven({
  database,
  prefix,
  pairing,
}: Omit<MovedDeadline, 'untilMs'>): RelayDeadline {
  const deadline = { database, prefix, untilMs: 0, passesFromMs: null, reportedMs: 0, cause: '' };
  return pairing === undefined ? deadline : { ...deadline, pairing };
}

/** Adds a deadline, or replaces the one for the same database and prefix. */
export function putDeadline(keyspace: RelayedKeyspace, deadline: RelayDeadline): void {
  const { relayed } = keyspace;
  const old = relayed.find(deadline.database, deadline.prefix);
  keyspace.protections.setRelayed(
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
  const shifted = (ms: number) => (ms === 0 ? 0 : ms + shiftMs);
  return relayed.all.flatMap(({ database, prefix, untilMs, pairing }) => {
    const slot = slotOfPrefix(prefix);
    if (slot !== null && isMoving[slot] === 0) return [];
    const moved = { database, prefix, untilMs: shifted(untilMs) };
    if (pairing === undefined) return moved;
    const lapsesAtMs = pairing.lapsesAtMs === null ? null : shifted(pairing.lapsesAtMs);
    return {
      ...moved,
      pairing: { ...pairing, lapsesAtMs, newUntilMs: shifted(pairing.newUntilMs) },
    };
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
    const { pairing: _replaced, ...rest } = own ?? unproven(each);
    const pairing = own === undefined ? each.pairing : mergedPairing(own, each);
    const passesFromMs = keyspace.nowMs;
    putDeadline(keyspace, { ...rest, untilMs, passesFromMs, ...(pairing && { pairing }) });
  }
}

/**
 * The source's pairing wins, because ours may be left over from when we last had such keys. The
 * result only lapses if both would have, because a lapse exposes the prefix's values.
 */
function mergedPairing(own: RelayDeadline, moved: MovedDeadline): Pairing | undefined {
  if (isTentative(moved)) return own.pairing;
  return moved.pairing ?? (isTentative(own) ? undefined : own.pairing);
}
