/**
 * Gives an empty initial member the first snapshot of a cluster that is being restored from a
 * backup. One node creates the snapshot from the backup, and the others receive it. A data
 * directory counts as empty until the snapshot is committed, and then it belongs to a voter of the
 * new cluster.
 */
import { storageFault } from '../../errors.js';
import { logNumber } from '../../group/log-number.js';
import type { Logger } from '../../log.js';
import type { Clock, SnapshotStore } from '../../ports.js';
import type { Configuration, SnapshotMeta } from '../../raft/types.js';
import { type StateMachine, StateMachineRestorer } from '../../statemachine/state-machine.js';
import type { BackupHead } from '../../storage/backup-format.js';
import type { AppliedState } from '../consensus/applied-state.js';
import { newLogStartIndex, pauseLinks, writeState } from '../snapshots/first-state.js';
import { finishRestore } from '../snapshots/recovery.js';
import { restoredIdOf } from './formation.js';

/**
 * Reads and checks the backup that `restore-from` specifies. Rejects with BAD_CONFIG if it is
 * unusable. `onProgress` can abort the load by throwing.
 */
export type BackupLoader = (
  onProgress: (head: BackupHead, readBytes: number) => void,
) => Promise<LoadedBackup>;

export interface LoadedBackup {
  readonly head: BackupHead;
  readonly machine: StateMachine;
  /** Makes later attempts to load this backup fail, until the operator allows them. */
  readonly markUsed?: () => Promise<void>;
}

export interface RestorerOptions {
  readonly loadBackup: BackupLoader;
  readonly snapshotStore: SnapshotStore;
  readonly state: Pick<AppliedState, 'loadingProgress' | 'onKeysReleased'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly isStopped: () => boolean;
}

export class Restorer {
  constructor(private readonly options: RestorerOptions) {}

  /**
   * Creates the first snapshot from the backup. Stores nothing and returns false if the node stops
   * or `isWanted` returns false first.
   */
  async restore(configuration: Configuration, isWanted: () => boolean): Promise<boolean> {
    const { loadBackup, snapshotStore, state, logger, isStopped } = this.options;
    const { head, machine, markUsed } = await loadBackup((_, readBytes) => {
      if (isStopped()) throw new Error('the node has stopped');
      state.loadingProgress.restoredBytes = readBytes;
    });
    const links = pauseLinks(machine);
    const meta = this.firstMeta(head, configuration);
    machine.beginLog(meta.lastIncludedIndex);
    const goesOn = () => !isStopped() && isWanted();
    const isStored = await writeState(snapshotStore, meta, machine, goesOn);
    // Free the restored keys. This node will load the snapshot like any other member, and there may
    // not be enough memory for two copies.
    const { allocatedBytes } = machine.keyspace.stats;
    machine.keyspace.releaseKeys();
    state.loadingProgress.restoredBytes = 0;
    state.onKeysReleased?.(allocatedBytes);
    if (!isStored) return false;
    // Backups are often on read-only storage, which must not prevent a restore.
    await markUsed?.().catch((error: unknown) =>
      logger.warn(
        { error: String(error) },
        "can't mark the backup as used: remove restore-from once the cluster has a leader",
      ),
    );
    const takenAt = new Date(head.takenAtMs).toISOString();
    logger.info({ takenAt, index: head.index, bytes: head.bytes }, 'restored the backup');
    if (links.length > 0) {
      logger.warn(
        `the links from ${links.join(', ')} are paused: if this cluster replaces the old one, ` +
          "run 'tgcache-node link resume NAME' for each",
      );
    }
    return true;
  }

  /**
   * Chooses the snapshot's index, from which the new cluster's ID is derived. Readers of change
   * feeds keep positions that include a short hash of the cluster ID, the *log number*. If the new
   * cluster had the same log number as the old one, it could mistake an old position for one of its
   * own. So this tries the next index until the two numbers differ.
   */
  private firstMeta(head: BackupHead, configuration: Configuration): SnapshotMeta {
    for (let index = newLogStartIndex(head.index, this.options.clock.wallMs()); ; index++) {
      const meta = { lastIncludedIndex: index, lastIncludedTerm: head.term + 1, configuration };
      if (logNumber(restoredIdOf(meta)) !== logNumber(head.clusterId)) return meta;
    }
  }

  /** Stores the first snapshot as a peer sends it. Rejects with STORAGE_FAILED on a disk error. */
  async receive(meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const failed = (error: unknown): never => {
      throw storageFault(error, 'the restored data could not be written');
    };
    const writer = await this.options.snapshotStore.stage(meta).catch(failed);
    const checker = new StateMachineRestorer('check');
    try {
      for await (const chunk of chunks) {
        checker.chunk(chunk);
        await writer.write(chunk).catch(failed);
      }
      finishRestore(checker, meta);
    } catch (error) {
      await writer.abort().catch(failed);
      throw error;
    }
    await writer.commit().catch(failed);
  }
}
