/** Routes peers' connection events and messages to the parts of this node that handle them. */

import { ApplicationKind } from '../codec/application.js';
import { ByteReader } from '../codec/byte-cursor.js';
import type { EntryMemory } from '../codec/entry-memory.js';
import type { Logger } from '../log.js';
import type { Clock, PeerHello, TransportHandler } from '../ports.js';
import type { Message } from '../raft/messages.js';
import type { GroupId, NodeId, SnapshotMeta, Term } from '../raft/types.js';
import type { ChangeSignal } from './consensus/change-signal.js';
import type { Health } from './health/health.js';
import type { LogOpener } from './log-opener.js';
import type { LogRunner } from './log-runner.js';
import type { Broadcast } from './members/broadcast.js';
import type { ClusterView } from './members/cluster-view.js';
import type { MemberReconciler } from './members/member-reconciler.js';
import type { PeerManager } from './members/peer-manager.js';
import type { RpcEndpoint } from './members/rpc-endpoint.js';
import type { ClientServer } from './node-ports.js';
import type { ClockStarter } from './time/clock-starter.js';
import type { WallClocks } from './time/wall-clocks.js';

export interface PeerEventsOptions {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly entryMemory: EntryMemory;
  readonly view: ClusterView;
  readonly reconciler: MemberReconciler;
  readonly peerManager: PeerManager;
  readonly broadcast: Broadcast;
  readonly peerRpc: RpcEndpoint;
  readonly wallClocks: WallClocks;
  readonly clockStarter: ClockStarter;
  readonly health: Health;
  readonly signal: ChangeSignal;
  readonly server: Pick<ClientServer, 'deliver' | 'isPortClosed'>;
  /** Returns null until the node has a log. */
  readonly runner: () => LogRunner | null;
  /** Gets the events until the node has a log. */
  readonly opener: Pick<LogOpener, 'peerUp' | 'peerDown' | 'step' | 'receive' | 'isFilling'>;
  readonly refuseNewerCluster: (peer: PeerHello) => string | null;
}

export class PeerEvents implements TransportHandler {
  constructor(private readonly options: PeerEventsOptions) {}

  private get runner(): LogRunner | null {
    return this.options.runner();
  }

  get entryMemory(): EntryMemory {
    return this.options.entryMemory;
  }

  hello(): PeerHello {
    const { peerManager, opener, server, health } = this.options;
    const diskId = health.space.diskShare.id;
    return {
      ...peerManager.hello(),
      ...(diskId === null ? {} : { diskId }),
      ...(this.runner === null && opener.isFilling ? { isFilling: true } : {}),
      ...(server.isPortClosed() ? { isPortClosed: true } : {}),
    };
  }

  admit(peer: PeerHello): string | null {
    return this.options.peerManager.refusal(peer) ?? this.options.refuseNewerCluster(peer);
  }

  onPeerUp(peer: PeerHello): void {
    const { options, runner } = this;
    options.view.peerUp(peer);
    options.reconciler.peerUp(peer);
    options.peerManager.peerUp(peer);
    options.broadcast.peerUp(peer);
    options.peerRpc.peerUp(peer.nodeId);
    options.wallClocks.peerUp(peer.nodeId);
    options.clockStarter.peerUp(peer);
    options.health.peerUp(peer);
    options.health.space.peerUp(peer);
    if (runner === null) options.opener.peerUp(peer);
    else runner.peerUp();
    options.signal.changed();
  }

  onPeerDown(peer: NodeId): void {
    const { view, clock, reconciler, wallClocks, broadcast, peerRpc } = this.options;
    view.peerDown(peer, clock.wallMs());
    reconciler.peerDown(peer);
    wallClocks.peerDown(peer);
    this.options.clockStarter.peerDown(peer);
    this.options.health.peerDown(peer);
    this.options.health.space.peerDown(peer);
    broadcast.peerDown(peer);
    peerRpc.peerDown(peer);
    (this.runner ?? this.options.opener).peerDown(peer);
  }

  /** A large message delays the heartbeats behind it, so its progress counts as contact. */
  onPeerAlive(peer: NodeId): void {
    this.runner?.peerAlive(peer);
  }

  peersMayBeBusy(): boolean {
    return this.runner?.driver.core.peersMayBeBusy ?? false;
  }

  onMessages(from: NodeId, messages: readonly Message[]): void {
    (this.runner ?? this.options.opener).step(from, messages);
  }

  onApplication(from: NodeId, _group: GroupId, payload: Uint8Array): void {
    const { server, broadcast, peerRpc, wallClocks, clockStarter } = this.options;
    const reader = new ByteReader(payload);
    const kind = reader.u8();
    switch (kind) {
      case ApplicationKind.publish:
        return server.deliver(from, broadcast.decode(reader));
      case ApplicationKind.listeners:
        return broadcast.exchange.received(from, reader);
      case ApplicationKind.rpcRequest:
        return peerRpc.receivedRequest(from, reader);
      case ApplicationKind.rpcResponse:
        return peerRpc.receivedResponse(from, reader);
      case ApplicationKind.wallClock:
        return wallClocks.heard(from, reader);
      case ApplicationKind.clockRequest:
        return clockStarter.receivedRequest(from, reader);
      case ApplicationKind.clockResponse:
        return clockStarter.receivedResponse(from, reader);
      case ApplicationKind.health:
        return this.options.health.received(from, reader);
      case ApplicationKind.freeSpace:
        return this.options.health.space.received(from, reader);
      default:
        this.runner?.application(from, kind, reader);
        // By now, the commands have been copied, refused or passed to the log, so the message's
        // buffer can go back to its pool.
        if (kind === ApplicationKind.forwardBatch) this.entryMemory.giveBack(payload);
    }
  }

  async onSnapshot(
    from: NodeId,
    _group: GroupId,
    term: Term,
    meta: SnapshotMeta,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { runner } = this;
    if (runner === null) return this.options.opener.receive(from, meta, chunks);
    try {
      await runner.installer.receive(from, term, meta, chunks);
    } catch (error) {
      // The sender is notified and retries. This log line shows why this node lags.
      this.options.logger.warn({ from, error: String(error) }, 'failed to receive a snapshot');
      throw error;
    }
  }
}
