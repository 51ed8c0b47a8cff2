/** Implements `restore`, which turns a backup into the data directory of a new cluster. */

import { TgError } from '../../errors.js';
import { pauseLinks } from '../../node/snapshots/first-state.js';
import { finishRestore } from '../../node/snapshots/recovery.js';
import { StateMachineRestorer } from '../../statemachine/state-machine.js';
import { type BackupHead, BackupReader } from '../../storage/backup-format.js';
import type { DataDirectory } from '../../storage/data-directory.js';
import type { Rebuild } from '../../storage/rebuild.js';
import { gunzipped } from './gunzipped.js';
import { type FirstState, writeNewCluster } from './new-cluster.js';

export interface ReadBackup {
  readonly head: BackupHead;
  /** The digest of the state, as `DEBUG DIGEST` returns it. */
  readonly digest: string;
  readonly machine: FirstState['machine'];
}

/**
 * The directory to restore. `begin` writes a marker that keeps nodes from starting on it, and `end`
 * removes the marker. `stateBytes` is the size of the state, for which the disk must have space.
 */
export interface RestoredDirectory {
  begin(rebuild: Rebuild, stateBytes: number): Promise<void>;
  deleteContents(): Promise<void>;
  open(): Promise<
    Pick<DataDirectory, 'identity' | 'beginCluster' | 'logStore' | 'snapshotStore' | 'close'>
  >;
  end(): Promise<void>;
}

/** The ID of a node's only Raft group. */
export const groupId = 1;

/**
 * Reads and verifies a whole backup. `name` is used in errors, and `onProgress` receives the number
 * of bytes read so far. @throws TgError CORRUPT or UNKNOWN_FORMAT
 */
export async function readBackup(
  name: string,
  source: AsyncIterable<Uint8Array>,
  onProgress: (head: BackupHead, readBytes: number) => void = () => {},
): Promise<ReadBackup> {
  const reader = new BackupReader(name, gunzipped(name, source));
  const head = await reader.head();
  const restorer = new StateMachineRestorer();
  for await (const chunk of reader.chunks()) {
    restorer.chunk(chunk);
    onProgress(head, reader.position);
  }
  const { index: lastIncludedIndex, term: lastIncludedTerm } = head;
  // The Raft membership is a placeholder, because finishRestore() only checks the index.
  const configuration = { voters: [], outgoing: [], learners: [], members: [] };
  const meta = { lastIncludedIndex, lastIncludedTerm, configuration };
  return { head, digest: reader.digest, machine: finishRestore(restorer, meta) };
}

/**
 * Replaces the secret with which shards authenticate each other. The restored shards get a new one,
 * so that they and the original shards, which may still be running, don't trust each other.
 */
export function replaceShardKey({ machine: { shards } }: ReadBackup, key: string): void {
  shards.use({ ...shards.state!, key });
}

/**
 * Replaces the directory's contents with the backup. After a crash, the directory has either its
 * old or its new contents, or else nodes refuse to start on it until the restore is repeated. Links
 * to other clusters are paused, and their names are returned.
 */
export async function restoreInto(
  directory: RestoredDirectory,
  { head, machine }: Pick<ReadBackup, 'head' | 'machine'>,
  peerAddress: string,
): Promise<readonly string[]> {
  if (machine.appliedIndex !== head.index) {
    throw new TgError('INVARIANT', 'the state of a backup was changed before it was restored');
  }
  const paused = pauseLinks(machine);
  await directory.begin({ by: 'restore', members: [] }, machine.keyspace.usedBytes);
  await directory.deleteContents();
  const opened = await directory.open();
  try {
    const log = opened.logStore(groupId);
    const snapshots = await opened.snapshotStore(groupId);
    const { term, clusterId } = head;
    const state = { machine, term, clusterId, peerAddress };
    await writeNewCluster({ directory: opened, log, snapshots }, state);
  } finally {
    await opened.close();
  }
  await directory.end();
  return paused;
}
