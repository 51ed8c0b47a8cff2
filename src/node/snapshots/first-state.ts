/** Helpers for starting a new cluster from another cluster's state, such as a restored backup. */
import { storageFault } from '../../errors.js';
import type { SnapshotStore } from '../../ports.js';
import type { LogWrite } from '../../raft/effects.js';
import type { LogIndex, SnapshotMeta } from '../../raft/types.js';
import { jsonIn, linkPrefix } from '../../statemachine/api/links.js';
import type { StateMachine } from '../../statemachine/state-machine.js';

/** An upper bound on the entries that a log gains per ms, averaged over its lifetime. */
const entriesPerMs = 100;
/** The new log begins at least this many entries after the old one, in case the clock is wrong. */
const distanceMin = 1e9;

/**
 * Returns the index after which the log of a new cluster begins. It grows with time, so it is also
 * after the logs of earlier restores of the same backup.
 */
export function newLogStartIndex(last: LogIndex, nowMs: number): LogIndex {
  return Math.max(last + distanceMin, Math.floor(nowMs) * entriesPerMs);
}

/**
 * Pauses the links from other clusters, and returns their names. The restored cluster may only be a
 * test copy. Its links would otherwise connect to the production clusters instead of the original,
 * and could change which cluster is a key's home there.
 */
export function pauseLinks(machine: StateMachine): readonly string[] {
  return machine.clusterSettings(linkPrefix).flatMap(([setting, text]) => {
    const link = jsonIn(text);
    if (link === null) return [];
    machine.links.set(setting, JSON.stringify({ ...link, isPaused: true }));
    return [setting.slice(linkPrefix.length)];
  });
}

/** Returns the write that stores the term of the first snapshot, in which no node has voted. */
export function firstTerm(meta: SnapshotMeta): LogWrite {
  const hardState = { term: meta.lastIncludedTerm, votedFor: null, commit: meta.lastIncludedIndex };
  const write = { seq: 0, hardState, truncateFrom: null, entries: [], sync: true };
  return { ...write, appends: false, afterwards: [] };
}

/** Stores a snapshot of the state. If `isWanted` becomes false, it aborts and returns false. */
export async function writeState(
  snapshots: SnapshotStore,
  meta: SnapshotMeta,
  machine: StateMachine,
  isWanted = () => true,
): Promise<boolean> {
  const view = machine.openSnapshot();
  try {
    const writer = await snapshots.stage(meta, machine.keyspace.usedBytes);
    while (isWanted()) {
      const chunk = view.next();
      if (chunk === null) {
        await writer.commit();
        return true;
      }
      await writer.write(chunk);
    }
    await writer.abort();
    return false;
  } catch (error) {
    throw storageFault(error, 'the state could not be written');
  } finally {
    view.close();
  }
}
