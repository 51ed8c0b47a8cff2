/**
 * Receives a snapshot from the leader, and makes it this node's state. The snapshot is verified and
 * written to disk first, so a failed transfer costs no memory and leaves the old state intact. Only
 * then are the old keys released and the new ones loaded, so that both needn't fit in memory.
 */

import { TgError } from '../../errors.js';
import type { Logger } from '../../log.js';
import type { Clock, SnapshotStore } from '../../ports.js';
import type { NodeId, SnapshotMeta, Term } from '../../raft/types.js';
import { type StateMachine, StateMachineRestorer } from '../../statemachine/state-machine.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import type { DiskWatch } from '../health/disk-watch.js';
import type { Arrivals } from '../time/arrivals.js';
import { finishRestore, restoreMachine } from './recovery.js';
import type { Snapshotter } from './snapshotter.js';
import type { UndoKeeper } from './undo-keeper.js';

export interface SnapshotInstallerOptions {
  readonly disk: Pick<DiskWatch, 'during'>;
  readonly state: AppliedState;
  readonly driver: RaftDriver;
  readonly snapshotter: Snapshotter;
  readonly snapshotStore: SnapshotStore;
  readonly arrivals: Arrivals;
  readonly clock: Pick<Clock, 'nextIteration' | 'monotonicMs'>;
  readonly undo: Pick<UndoKeeper, 'stage' | 'snapshotLoaded'>;
  readonly verifier: {
    /** Saves a copy of this node's state if a consistency check found it disputed or wrong. */
    keepIfDifferent(received: StateMachine): Promise<void>;
    /**
     * Records on disk that this node's state is about to become a copy of another node's.
     * Consistency checks need to know that, because a copy shares any errors in its source, so it
     * proves nothing that the two agree.
     */
    willCopy(index: number): Promise<void>;
    /** Records which node's data directory the installed snapshot came from, if that is known. */
    copied(index: number, incarnation: string | null): void;
  };
  readonly logger: Pick<Logger, 'info'>;
  /** Returns true if clients may read stale data here. The old keys then stay during the load. */
  readonly servesLocalReads: () => boolean;
}

export class SnapshotInstaller {
  constructor(private readonly options: SnapshotInstallerOptions) {}

  async receive(
    from: NodeId,
    term: Term,
    meta: SnapshotMeta,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { state, driver, snapshotStore } = this.options;
    try {
      await this.store(meta, chunks);
      // The store only keeps the snapshot with the highest index. That may not be the one that we
      // just wrote, but one that a former leader sent, so install whichever it has.
      const newest = (await snapshotStore.latest()) ?? meta;
      const isOfSender = newest.lastIncludedIndex === meta.lastIncludedIndex;
      await driver.install(from, term, newest, () => this.load(newest, isOfSender ? from : null));
    } finally {
      state.receivedBytes = null;
    }
  }

  private async store(meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { state, driver, undo, disk } = this.options;
    // The snapshot's size isn't known in advance.
    const writer = await disk.during(undo.stage(meta, 0));
    const checker = new StateMachineRestorer('check');
    let bytes = 0;
    try {
      for await (const chunk of chunks) {
        bytes += chunk.length;
        state.receivedBytes = bytes;
        checker.chunk(chunk);
        await disk.during(writer.write(chunk));
      }
      await this.options.verifier.keepIfDifferent(finishRestore(checker, meta));
      await disk.during(this.options.verifier.willCopy(meta.lastIncludedIndex));
      await disk.during(writer.commit());
    } catch (error) {
      // A snapshot that cannot be installed may be requested again. But a failing disk stops the
      // node, and so does a format that only a newer version knows, because the same snapshot would
      // arrive forever.
      const code = error instanceof TgError ? error.code : null;
      if (code !== 'STORAGE_FAILED') await writer.abort();
      if (code === 'STORAGE_FAILED' || code === 'UNKNOWN_FORMAT') driver.fail(error as TgError);
      throw error;
    }
  }

  /**
   * Resolves with a function that replaces the state by the loaded one. `from` is the node that
   * sent this snapshot, or null if that isn't known.
   */
  private async load(meta: SnapshotMeta, from: NodeId | null): Promise<() => void> {
    const { state, driver, snapshotter, snapshotStore, clock, servesLocalReads } = this.options;
    await snapshotter.received(meta.lastIncludedIndex);
    // Wait one event loop iteration before releasing the keys, so that reads that are ready can
    // run, and so that this node can finish stepping down if it was the leader.
    await new Promise<void>((resolve) => clock.nextIteration(resolve));
    if (state.isWrong || !servesLocalReads()) state.releaseKeys();
    const fromMs = clock.monotonicMs();
    let bytes = 0;
    const machine = await restoreMachine(snapshotStore, meta, (chunkBytes) => {
      if (driver.stopped) throw new Error('the node has stopped');
      bytes += chunkBytes;
      state.loadingProgress.restoredBytes = bytes;
    });
    const ms = Math.round(clock.monotonicMs() - fromMs);
    this.options.logger.info(
      { index: meta.lastIncludedIndex, bytes, ms },
      'loaded a snapshot from the leader',
    );
    const sender = meta.configuration.members.find(({ id }) => id === from);
    return () => {
      this.swap(machine, bytes);
      this.options.verifier.copied(meta.lastIncludedIndex, sender?.incarnation ?? null);
    };
  }

  private swap(machine: StateMachine, bytes: number): void {
    const { state, snapshotter, arrivals, undo } = this.options;
    arrivals.clear();
    state.replace(machine);
    undo.snapshotLoaded();
    snapshotter.installed(bytes);
  }
}
