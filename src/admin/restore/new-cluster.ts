/**
 * Writes a state to a data directory as the initial state of a new cluster, with this node as its
 * only member. The cluster gets a new ID, and its log starts far beyond the end of the old one. So
 * the old cluster's nodes are rejected, and clients can tell that their log positions are no longer
 * valid and that changes may have been lost (group/log-number.ts).
 */
import { randomBytes } from 'node:crypto';
import { logNumber } from '../../group/log-number.js';
import { nodeLimits } from '../../node/limits.js';
import { firstConfiguration } from '../../node/members/formation.js';
import { firstTerm, newLogStartIndex, writeState } from '../../node/snapshots/first-state.js';
import type { LogStore, SnapshotStore } from '../../ports.js';
import type { SnapshotMeta, Term } from '../../raft/types.js';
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

/**
 * Returns a random ID whose log number differs from the old cluster's, so that clients can't
 * confuse the two clusters' positions in the change feed.
 */
export function newClusterId(old: string | null): string {
  for (;;) {
    const id = randomBytes(16).toString('hex');
    if (logNumber(id) !== logNumber(old)) return id;
  }
}

/**
 * Resolves when everything is on disk. First call beginRebuild() in storage/rebuild.ts, which
 * writes a marker that keeps nodes from starting on the directory. After an interruption, this
 * function can be called again with the same state.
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
  machine.beginLog(newLogStartIndex(machine.appliedIndex, nowMs));
  const term = state.term + 1;
  const meta: SnapshotMeta = {
    lastIncludedIndex: machine.appliedIndex,
    lastIncludedTerm: term,
    configuration: firstConfiguration([{ id, peerAddress, incarnation }]),
  };
  await writeState(snapshots, meta, machine);
  await log.load(nodeLimits.logWindowBytesMax);
  await log.write(firstTerm(meta));
  await log.reset(meta);
}
