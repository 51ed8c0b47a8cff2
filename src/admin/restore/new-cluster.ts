/**
 * Writes a state to a data directory as the first one of a new cluster, whose only member is this
 * node. The cluster has a new id, and its log begins far after the old one. So nodes of the old
 * cluster are refused, and clients notice that the changes and positions that they know may be lost
 * (group/log-number.ts).
 */
import { randomBytes } from 'node:crypto';
import { storageFault } from '../../errors.js';
import { logNumber } from '../../group/log-number.js';
import { nodeLimits } from '../../node/limits.js';
import { firstConfiguration } from '../../node/members/formation.js';
import type { LogStore, SnapshotStore } from '../../ports.js';
import type { LogIndex, SnapshotMeta, Term } from '../../raft/types.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { DataDirectory } from '../../storage/data-directory.js';

/** An open data directory with its stores. */
export interface OpenStores {
  readonly directory: Pick<DataDirectory, 'identity' | 'beginCluster'>;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

export interface FirstState {
  readonly machine: StateMachine;
  /** The newest term of the old log. */
  readonly term: Term;
  /** The id of the old cluster, or null if it is not known. */
  readonly clusterId: string | null;
  /** The address at which other nodes can reach this one. */
  readonly peerAddress: string;
}

/** No log grows by more entries in a ms, on average over its life. */
const entriesPerMs = 100;
/** Minimum distance to the old log, for machines whose clock is wrong. */
const distanceMin = 1e9;

/**
 * Returns the index after which the log of a new cluster begins. It grows with time, so it is also
 * after the logs of earlier restores of the same backup.
 */
export function beginOfLog(last: LogIndex, nowMs: number): LogIndex {
  return Math.max(last + distanceMin, Math.floor(nowMs) * entriesPerMs);
}

/** Returns an id whose feed positions differ from those of the old cluster. */
export function newClusterId(old: string | null): string {
  for (;;) {
    const id = randomBytes(16).toString('hex');
    if (logNumber(id) !== logNumber(old)) return id;
  }
}

/**
 * Resolves when everything is on the disk. Until then the directory must not be used: call
 * beginRebuild() before. If it was interrupted, it can be repeated with the same state.
 */
export async function writeNewCluster(
  stores: OpenStores,
  state: FirstState,
  newId = newClusterId(state.clusterId),
  nowMs = Date.now(),
): Promise<void> {
  const { directory, log, snapshots } = stores;
  const { machine, peerAddress } = state;
  await directory.beginCluster(newId);
  const { nodeId: id, incarnation } = directory.identity;
  machine.beginLog(beginOfLog(machine.appliedIndex, nowMs));
  const term = state.term + 1;
  const meta: SnapshotMeta = {
    lastIncludedIndex: machine.appliedIndex,
    lastIncludedTerm: term,
    configuration: firstConfiguration([{ id, peerAddress, incarnation }]),
  };
  await writeSnapshot(snapshots, meta, machine);
  const hardState = { term, votedFor: null, commit: meta.lastIncludedIndex };
  const vote = { seq: 0, hardState, truncateFrom: null, entries: [], sync: true };
  await log.load(nodeLimits.logWindowBytesMax);
  await log.write({ ...vote, appends: false, afterwards: [] });
  await log.reset(meta);
}

async function writeSnapshot(
  snapshots: SnapshotStore,
  meta: SnapshotMeta,
  machine: StateMachine,
): Promise<void> {
  const view = machine.openSnapshot();
  try {
    const writer = await snapshots.stage(meta, machine.keyspace.usedBytes, machine.level);
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) await writer.write(chunk);
    await writer.commit();
  } catch (error) {
    throw storageFault(error, 'the state could not be written');
  } finally {
    view.close();
  }
}
