/**
 * Sends the first snapshot of a restored cluster to the first members that are still empty. They
 * cannot vote without it, so this cannot be left to a leader. Each member that has the snapshot can
 * send it, because the node that made it may be lost.
 */
import type { Logger } from '../../log.js';
import type { Clock, PeerHello, SnapshotStore } from '../../ports.js';
import type { NodeId, SnapshotMeta } from '../../raft/types.js';
import { memberOf } from './configuration-changes.js';

/** Time between two transfers to the same node. */
const retryMs = 2000;

export interface FirstSnapshotSenderOptions {
  readonly meta: SnapshotMeta;
  readonly snapshotStore: SnapshotStore;
  /** Returns the hellos of the connected peers. */
  readonly peers: () => Iterable<PeerHello>;
  readonly send: (to: NodeId, chunks: AsyncIterable<Uint8Array>) => Promise<void>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

export class FirstSnapshotSender {
  /** The earliest time of the next transfer to each node. */
  private readonly dueMs = new Map<NodeId, number>();
  /** True once a later snapshot has replaced the first one. */
  private isReplaced = false;

  constructor(private readonly options: FirstSnapshotSenderOptions) {}

  /** The connected first members that lack the snapshot. Elections wait for them. */
  awaited(): PeerHello[] {
    if (this.isReplaced) return [];
    const { meta, peers } = this.options;
    const isAwaited = ({ nodeId, clusterId, incarnation, isFilling }: PeerHello) =>
      (clusterId === null || isFilling) &&
      memberOf(meta.configuration, nodeId)?.incarnation === incarnation;
    return [...peers()].filter(isAwaited);
  }

  /** Call it regularly while no leader is known. */
  check(): void {
    const nowMs = this.options.clock.monotonicMs();
    for (const { nodeId, isFilling } of this.awaited()) {
      if (!isFilling && nowMs >= (this.dueMs.get(nodeId) ?? nowMs)) void this.sendTo(nodeId);
    }
  }

  private async sendTo(to: NodeId): Promise<void> {
    const { meta, snapshotStore, send, clock, logger } = this.options;
    this.dueMs.set(to, Number.POSITIVE_INFINITY);
    try {
      const latest = await snapshotStore.latest();
      this.isReplaced = latest?.lastIncludedIndex !== meta.lastIncludedIndex;
      if (this.isReplaced) return;
      await send(to, snapshotStore.read(meta));
      logger.info({ to }, 'sent the restored data');
    } catch (error) {
      logger.warn({ to, error: String(error) }, 'the restored data could not be sent');
    }
    this.dueMs.set(to, clock.monotonicMs() + retryMs);
  }
}
