/**
 * Sends a restored cluster's first snapshot to the initial members that are still empty. They can't
 * vote without it, so this can't wait for a leader. Any member that has the snapshot may send it,
 * because the node that created it may have been lost.
 */

import type { Logger } from '../../log.js';
import type { Clock, PeerHello, SnapshotStore } from '../../ports.js';
import type { NodeId, SnapshotMeta, Term } from '../../raft/types.js';
import type { ConnectedPeers } from './callbacks.js';

const retryMs = 2000;

export interface FirstSnapshotSenderOptions {
  readonly id: NodeId;
  /** Returns the current term of this node. */
  readonly term: () => Term;
  readonly meta: SnapshotMeta;
  readonly snapshotStore: SnapshotStore;
  readonly peers: ConnectedPeers;
  readonly send: (to: NodeId, chunks: AsyncIterable<Uint8Array>) => Promise<void>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

export class FirstSnapshotSender {
  /** The earliest time of the next transfer to each node. */
  private readonly dueMs = new Map<NodeId, number>();
  private lastAwaited = '';

  constructor(private readonly options: FirstSnapshotSenderOptions) {}

  /**
   * Returns the initial members that may still lack the snapshot. The first election waits for
   * them, so that even the cluster's first write survives the loss of a disk. It doesn't wait for a
   * member whose data directory has been replaced, because only a leader can admit that member.
   */
  awaited(): NodeId[] {
    const { id: self, meta, term } = this.options;
    // A later term means that the first election has already begun.
    if (term() > meta.lastIncludedTerm) return [];
    const lacking = meta.configuration.members.filter(({ id, incarnation }) => {
      const peer = this.connected(id);
      if (peer === undefined) return id !== self;
      // An empty member has no configuration and no cluster ID until it gets the snapshot.
      return peer.incarnation === incarnation && peer.configuration === null;
    });
    return lacking.map(({ id }) => id);
  }

  /** Starts any transfers that are due. Call it regularly. */
  check(): void {
    const { clock, logger } = this.options;
    const awaited = this.awaited();
    const names = awaited.join(', ');
    if (names !== '' && names !== this.lastAwaited) {
      logger.info(
        `delaying the first election until these members have the restored data: ${names}`,
      );
    }
    this.lastAwaited = names;
    for (const id of awaited) {
      const peer = this.connected(id);
      const isDue = clock.monotonicMs() >= (this.dueMs.get(id) ?? Number.NEGATIVE_INFINITY);
      if (peer?.clusterId === null && !peer.isFilling && isDue) void this.sendTo(id);
    }
  }

  private connected(id: NodeId): PeerHello | undefined {
    return [...this.options.peers()].find(({ nodeId }) => nodeId === id);
  }

  private async sendTo(to: NodeId): Promise<void> {
    const { meta, snapshotStore, send, clock, logger } = this.options;
    this.dueMs.set(to, Number.POSITIVE_INFINITY);
    try {
      await send(to, snapshotStore.read(meta));
      logger.info({ to }, 'sent the restored data');
    } catch (error) {
      logger.warn({ to, error: String(error) }, 'failed to send the restored data');
    }
    this.dueMs.set(to, clock.monotonicMs() + retryMs);
  }
}
