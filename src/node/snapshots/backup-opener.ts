/**
 * Streams one of this node's snapshots in the backup format. The snapshot is written to disk first,
 * so a slow reader doesn't tie up memory, and the state can keep changing. The stream pauses after
 * each piece, as the snapshot writer does, to leave most of the time for clients.
 */

import type { BackupReservation, OpenBackup } from '../../group/group-report.js';
import type { Clock } from '../../ports.js';
import type { LogIndex } from '../../raft/types.js';
import { encodeBackup } from '../../storage/backup-format.js';
import { version } from '../../version.js';
import { nodeLimits } from '../limits.js';
import type { SnapshotOptions } from './snapshot-options.js';
import type { Snapshotter } from './snapshotter.js';
import { type OpenSnapshot, StoredSnapshots } from './stored-snapshots.js';

export interface BackedUpNode {
  readonly self: string;
  readonly clusterId: string;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs' | 'after'>;
}

export class BackupOpener {
  private readonly stored: StoredSnapshots;

  constructor(
    private readonly options: SnapshotOptions,
    private readonly snapshotter: Snapshotter,
  ) {
    this.stored = new StoredSnapshots(options);
  }

  /** Returns null if the snapshot could not be written. */
  async open(node: BackedUpNode): Promise<OpenBackup | null> {
    return backupOf(await this.openSnapshot(), node);
  }

  reserve(node: BackedUpNode): BackupReservation {
    const { snapshotter } = this;
    return {
      get isReady() {
        return !snapshotter.isSaving;
      },
      capture: async () => {
        const captured = await this.captureSnapshot();
        return captured && { opened: captured.opened.then((each) => backupOf(each, node)) };
      },
      end: snapshotter.reserve(),
    };
  }

  /**
   * Opens a snapshot that includes everything that was applied before the call, and writes one if
   * necessary. Returns null if that fails. Call `return` on its chunks if they are not read to the
   * end.
   */
  async openSnapshot(): Promise<OpenSnapshot | null> {
    const { driver, snapshotStore, clock } = this.options;
    const index = driver.core.lastApplied;
    while (!this.snapshotter.isStopped && !this.options.isWrong()) {
      const meta = await snapshotStore.latest();
      if (meta !== null && meta.lastIncludedIndex >= index) return this.stored.read(meta);
      const taken = this.snapshotter.takeNow();
      if (taken !== null && !(await taken)) return null;
      if (taken !== null) continue;
      // The snapshot in progress may have begun before the last entries were applied.
      await new Promise<void>((resolve) => clock.nextIteration(resolve));
      await this.snapshotter.untilSaved();
    }
    return null;
  }

  /**
   * Like openSnapshot(), but resolves as soon as the snapshot's index is chosen, so that entries
   * applied afterward aren't included. Resolves to null if another snapshot is in progress.
   */
  private async captureSnapshot(): Promise<{
    readonly opened: Promise<OpenSnapshot | null>;
  } | null> {
    const { driver, clock } = this.options;
    const { snapshotIndex, lastApplied } = driver.core.status();
    if (snapshotIndex >= lastApplied) return { opened: this.stored.openAt(snapshotIndex) };
    const taken = this.snapshotter.takeNow();
    if (taken === null) return null;
    // This runs directly after the snapshotter has opened the view.
    const index = await new Promise<LogIndex>((resolve) =>
      clock.endOfIteration(() => resolve(driver.snapshotMeta().lastIncludedIndex)),
    );
    return { opened: taken.then((isSaved) => (isSaved ? this.stored.openAt(index) : null)) };
  }
}

function backupOf(
  snapshot: OpenSnapshot | null,
  { self: node, clusterId, clock }: BackedUpNode,
): OpenBackup | null {
  if (snapshot === null) return null;
  const { meta, bytes, chunks } = snapshot;
  const { lastIncludedIndex: index, lastIncludedTerm: term } = meta;
  const takenAtMs = Math.floor(clock.wallMs());
  const head = { index, term, clusterId, node, version, takenAtMs, bytes };
  const pieces = paced(encodeBackup(head, chunks), clock);
  const close = () => {
    // Close both, because a generator that hasn't started doesn't close its source. Closing
    // `chunks` deletes the snapshot if a newer one has replaced it. An error from that is ignored
    // here, because the next write to the store reports it.
    for (const each of [pieces, chunks]) each.return().catch(() => {});
  };
  return { index, bytes, takenAtMs, pieces, close };
}

async function* paced(
  pieces: AsyncGenerator<Uint8Array, void, void>,
  clock: BackedUpNode['clock'],
): AsyncGenerator<Uint8Array, void, void> {
  let fromMs = clock.monotonicMs();
  for await (const piece of pieces) {
    const restMs = (clock.monotonicMs() - fromMs) * nodeLimits.snapshotPauseFactor;
    yield piece;
    await new Promise<void>((resolve) =>
      clock.after(Math.min(nodeLimits.snapshotRestMsMax, restMs), resolve),
    );
    fromMs = clock.monotonicMs();
  }
}
