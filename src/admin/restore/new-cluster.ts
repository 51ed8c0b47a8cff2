/**
 * Writes a state to a data directory as the first one of a new cluster, whose only member is this
 * node. The cluster has a new id, and its log begins far after the old one. So nodes of the old
 * cluster are refused, and clients notice that the changes and positions that they know may be lost
 * (group/log-number.ts).
 */
import { randomBytes } from 'node:crypto';
import { logNumber } from '../../group/log-number.js';
import { nodeLimits } from '../../node/limits.js';
import { firstConfiguration } from '../../node/members/formation.js';
import { beginOfLog, firstTerm, writeState } from '../../node/snapshots/first-state.js';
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
  await writeState(snapshots, meta, machine);
  await log.load(nodeLimits.logWindowBytesMax);
  await log.write(firstTerm(meta));
  await log.reset(meta);
}
