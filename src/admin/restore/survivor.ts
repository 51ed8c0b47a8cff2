/**
 * Implements `recover`, which makes a new cluster from one node's data directory after the other
 * nodes have been lost. It keeps every entry in the node's log, because any of them may have been
 * acknowledged.
 */

import { configuredPasswordSetting } from '../../group/shared-values.js';
import { entryFailure } from '../../node/consensus/entry-failure.js';
import { Loading } from '../../node/consensus/loading.js';
import { inspect } from '../../node/snapshots/recovery.js';
import { readLog } from '../../node/snapshots/stored-log.js';
import type { LogStore, SnapshotStore } from '../../ports.js';
import type { Entry, LogIndex, Member, RestoredLog } from '../../raft/types.js';
import { nullSink } from '../../resp/reply-sink.js';
import type { ScriptHost } from '../../statemachine/api/scripts.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { Rebuild } from '../../storage/rebuild.js';
import { type FirstState, type OpenStores, writeNewCluster } from './new-cluster.js';

export interface Survivor extends Pick<FirstState, 'machine' | 'term'> {
  /** All members in the newest configuration of the log, this node included. */
  readonly members: readonly Member[];
}

/** Loads a stopped node's snapshot and applies its whole log in memory. Nothing is written. */
export async function readSurvivor(
  log: LogStore,
  snapshots: SnapshotStore,
  host: ScriptHost,
): Promise<Survivor> {
  const loading = new Loading(Date.now());
  const { log: restored, machine, replacing } = await inspect(log, snapshots, loading);
  const { term } = restored.hardState;
  if (replacing !== null) return { machine, term, members: replacing.configuration.members };
  await applyLog(machine, log, restored.beforeIndex + restored.entries.length, host);
  return { machine, term, members: newestMembers(restored) };
}

/** Applies the entries of a log up to an index. */
export async function applyLog(
  machine: StateMachine,
  log: Pick<LogStore, 'read'>,
  through: LogIndex,
  host: ScriptHost,
): Promise<void> {
  for await (const entries of readLog(log, machine.appliedIndex + 1, through)) {
    for (const entry of entries) applyEntry(machine, entry, host);
  }
}

/**
 * Applies an entry in the same way as a running node. `host` must enforce the same script
 * permissions as a node would (assembly/replay-host.ts). @throws EntryError
 */
export function applyEntry(
  machine: StateMachine,
  { index, kind, data }: Entry,
  host: ScriptHost,
): void {
  if (kind !== 'command') return machine.skipEntry(index);
  machine.scripts.host = host;
  try {
    const commands = machine.beginEntry(index, data);
    for (let nth = 0; nth < commands; nth++) machine.applyNext(nullSink);
    machine.endEntry();
  } catch (error) {
    throw entryFailure(index, machine, error);
  }
}

function newestMembers({ configurations, snapshot }: RestoredLog): readonly Member[] {
  const newest = configurations.at(-1)?.configuration ?? snapshot?.configuration;
  return newest?.members ?? [];
}

/** Sets and clears the marker that stops nodes from starting mid-recovery (storage/rebuild.ts). */
export interface RecoveredDirectory {
  /** Rejects before anything is changed if the disk has no space for `stateBytes`. */
  begin(rebuild: Rebuild, stateBytes: number): Promise<void>;
  end(): Promise<void>;
}

/**
 * Converts the directory to a new cluster. After a crash, it has either its old or its new state,
 * or else nodes refuse to start on it until the recovery is repeated. No data is deleted until the
 * new state is complete.
 */
export async function recoverIn(
  marks: RecoveredDirectory,
  stores: OpenStores,
  survivor: Survivor,
  peerAddress: string,
): Promise<void> {
  const { machine, term, members } = survivor;
  const { clusterId } = stores.directory.identity;
  await marks.begin({ by: 'recover', members }, machine.keyspace.usedBytes);
  // Unlike a backup, a survivor's log is at least as recent as its files, so its password stays.
  machine.removeSetting(configuredPasswordSetting);
  await writeNewCluster(stores, { machine, term, clusterId, peerAddress });
  await marks.end();
}
