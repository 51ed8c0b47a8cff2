/**
 * A follower with a backlog can't answer while it applies an entry, which may take longer than an
 * election timeout. If the majority depends on it, stepping down would only fail the writes in
 * progress, because no other leader could do better. So the leader waits longer for it.
 */
import { isCatchingUp } from '../../group/node-status.js';
import type { RaftCore } from '../../raft/raft.js';
import type { NodeId } from '../../raft/types.js';
import type { Health } from './health.js';

export interface BusyFollowersOptions {
  readonly health: Pick<Health, 'of' | 'isConnected'>;
  readonly electionTicks: number;
  /** Such a leader serves stale reads until it steps down, so it doesn't wait any longer. */
  readonly readsLocallyAsLeader: () => boolean;
}

/** The extra wait, in election timeouts. After it and the usual one, the connection is closed. */
const extraTimeouts = 2;

export class BusyFollowers {
  private ticks = 0;
  private readonly heardAtTick = new Map<NodeId, number>();

  constructor(private readonly options: BusyFollowersOptions) {}

  heard(peer: NodeId): void {
    this.heardAtTick.set(peer, this.ticks);
  }

  tick(core: RaftCore): void {
    const { health, electionTicks } = this.options;
    const { voters } = core.configuration;
    this.ticks++;
    if (core.role !== 'leader' || !voters.some((id) => isCatchingUp(health.of(id)))) return;
    const connected = voters.filter((id) => health.isConnected(id));
    const behind = connected.filter((id) => isCatchingUp(health.of(id)));
    const isNeeded = 2 * (1 + connected.length - behind.length) <= voters.length;
    if (!isNeeded || this.options.readsLocallyAsLeader()) return;
    for (const id of behind) {
      const silentTicks = this.ticks - (this.heardAtTick.get(id) ?? Number.NEGATIVE_INFINITY);
      if (silentTicks < extraTimeouts * electionTicks) core.peerAlive(id);
    }
  }
}
