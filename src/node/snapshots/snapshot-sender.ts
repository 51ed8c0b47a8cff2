/** Sends snapshots to followers that lag too far, and says which entries they still need. */
import type { LogIndex, NodeId, SnapshotMeta } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import type { LogGrowth } from './log-growth.js';
import type { SnapshotOptions } from './snapshot-options.js';
import type { StoredSnapshots } from './stored-snapshots.js';

/** Minimum interval between two attempts to send a snapshot to the same follower. */
const retryMs = 500;

export class SnapshotSender {
  private readonly sendingTo = new Set<NodeId>();
  /** For each follower that was sent a snapshot, its index and the log's size at that time. */
  private readonly holds = new Map<NodeId, { readonly index: LogIndex; readonly bytes: number }>();

  constructor(
    private readonly options: SnapshotOptions,
    private readonly growth: LogGrowth,
    private readonly stored: StoredSnapshots,
  ) {}

  /** Sends the newest snapshot to a follower. */
  send(to: NodeId): void {
    if (this.sendingTo.has(to)) return;
    this.sendingTo.add(to);
    this.stream(to)
      .catch((error: unknown) => {
        this.options.onError(`the snapshot could not be sent to ${to}`, error);
        return null;
      })
      .then((meta) => {
        // Waits after a failure, or every heartbeat answer of a follower that refuses snapshots
        // would start another transfer.
        if (meta === null) this.options.clock.after(retryMs, () => this.sent(to, null));
        else this.sent(to, meta);
      });
  }

  private sent(to: NodeId, meta: SnapshotMeta | null): void {
    this.sendingTo.delete(to);
    this.options.driver.act((core) => core.snapshotSent(to, meta !== null, meta));
  }

  private async stream(to: NodeId): Promise<SnapshotMeta | null> {
    const { snapshotStore, transport, driver, groupId, clock, logger } = this.options;
    const meta = await snapshotStore.latest();
    if (meta === null || this.options.isWrong()) return null;
    this.holds.set(to, { index: meta.lastIncludedIndex, bytes: this.growth.appliedBytes });
    const about = { to, index: meta.lastIncludedIndex, bytes: this.growth.lastSnapshotBytes };
    const fromMs = clock.monotonicMs();
    await transport.sendSnapshot(to, groupId, driver.core.term, meta, this.stored.chunksOf(meta));
    const ms = Math.round(clock.monotonicMs() - fromMs);
    logger.info(
      { ...about, ms },
      'sent a snapshot to a node that needed entries that are no longer in the log',
    );
    return meta;
  }

  /**
   * Returns the index from which the log must be kept for followers that were sent a snapshot.
   * Otherwise a slow follower would need one snapshot after another (requirement 48). Disconnected
   * followers do not count, and the size is limited.
   */
  heldFrom(): LogIndex {
    const status = this.options.driver.core.status();
    const { logHeldBytesMin, logHeldSnapshots } = nodeLimits;
    const heldBytesMax = Math.max(
      logHeldBytesMin,
      logHeldSnapshots * this.growth.lastSnapshotBytes,
    );
    let from = Number.POSITIVE_INFINITY;
    for (const [to, hold] of this.holds) {
      const peer = status.peers.find(({ id }) => id === to);
      const reached = Math.max(hold.index, peer?.matchIndex ?? 0);
      const hasCaughtUp = reached >= status.commitIndex && !this.sendingTo.has(to);
      const overdue = this.growth.appliedBytes - hold.bytes > heldBytesMax;
      if (hasCaughtUp || overdue || peer?.recentlyActive !== true) this.holds.delete(to);
      // The term of the follower's last entry is needed too.
      else from = Math.min(from, reached - 1);
    }
    return from;
  }
}
