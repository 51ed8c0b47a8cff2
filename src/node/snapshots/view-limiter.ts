/**
 * Gives each copy-on-write view its share of the memory plan, and a measure of how much data has
 * changed since it was opened. SpooledView then keeps the view within that share.
 */
import type { SnapshotSpool } from '../../ports.js';
import type { StateView } from '../../statemachine/state-machine.js';
import { nodeLimits } from '../limits.js';
import type { LogGrowth } from './log-growth.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { SpooledView } from './spooled-view.js';

export class ViewLimiter {
  constructor(
    private readonly options: SnapshotOptions,
    private readonly growth: Pick<LogGrowth, 'appliedBytes'>,
  ) {}

  /** Opens the view for a snapshot, which spools to a temporary file. */
  openSnapshotView(): SpooledView {
    const { keyspace, snapshotStore, openView, onError } = this.options;
    const { allocatedBytes } = keyspace().stats;
    return this.limit(openView(), () =>
      snapshotStore.openSpool(allocatedBytes).catch((error: unknown) => {
        onError("can't use a temporary file for the snapshot, so it will use more memory", error);
        return null;
      }),
    );
  }

  /** Keeps a view that has just been opened within the memory plan. */
  limit(view: StateView, openSpool: () => Promise<SnapshotSpool | null>): SpooledView {
    const { keyspace, clock } = this.options;
    const { snapshotBytes, cowBytesTotal } = keyspace().stats;
    const { growth } = this;
    const { appliedBytes } = growth;
    return new SpooledView({
      view,
      clock,
      openSpool,
      // The view keeps large values alive without copying them, so only the log's growth shows that
      // they are being replaced.
      changedBytes: () =>
        Math.max(
          keyspace().stats.cowBytesTotal - cowBytesTotal,
          growth.appliedBytes - appliedBytes,
        ),
      changedBytesMax: Math.min(this.options.cowBytesMax(), nodeLimits.viewChangedBytesMax),
      viewBytes: snapshotBytes,
    });
  }
}
