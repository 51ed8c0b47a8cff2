/**
 * Chooses the followers that get new entries immediately: as many voters as a commit needs besides
 * this node. A message costs both sides more than the entry in it, so the other followers get their
 * entries in one message per tick, unless an operation is waiting for them (Progress.isDue). A
 * follower stays chosen as long as it keeps up, which means that at each tick, it has stored
 * everything that was in the leader's log at the previous tick.
 */
import { isJoint, isVoter } from './configuration.js';
import type { Progress } from './progress.js';
import type { CoreState } from './state.js';
import type { LogIndex, NodeId } from './types.js';

export class EagerFollowers {
  /**
   * Null while all followers get entries at once, until enough of them have shown that they keep
   * up.
   */
  private chosen: readonly NodeId[] | null = null;
  /** The leader's last log index at the previous tick, or infinity until a tick records it. */
  private endAtTick: LogIndex = Number.POSITIVE_INFINITY;

  constructor(
    private readonly state: CoreState,
    private readonly peers: ReadonlyMap<NodeId, Progress>,
  ) {}

  has(id: NodeId): boolean {
    return this.chosen === null || this.chosen.includes(id);
  }

  /**
   * Returns true if the followers that get entries at once for another reason (Progress.isDue) are
   * enough for a commit. The chosen ones then get them with the next tick.
   */
  get areReplaced(): boolean {
    if (this.chosen === null) return false;
    let left = this.chosen.length;
    for (const { id, isDue } of this.peers.values()) if (isDue && this.keepsUp(id)) left--;
    return left <= 0;
  }

  tick(): void {
    const wanted = this.wanted;
    const kept = (this.chosen ?? []).filter((id) => this.keepsUp(id));
    if (kept.length !== wanted || this.chosen?.length !== wanted) {
      const others = [...this.peers.keys()].filter((id) => !kept.includes(id) && this.keepsUp(id));
      const chosen = [...kept, ...others].slice(0, wanted);
      this.chosen = chosen.length === wanted ? chosen : null;
    }
    this.endAtTick = this.state.log.lastIndex;
  }

  /**
   * Sends entries to all followers again, because a chosen one may be down or others may be needed
   * now.
   */
  forget(): void {
    this.chosen = null;
    this.endAtTick = Number.POSITIVE_INFINITY;
  }

  /** Number of followers to choose. Infinity means all of them. */
  private get wanted(): number {
    const { latest } = this.state.configurations;
    const isPlain = !isJoint(latest) && isVoter(latest, this.state.id);
    return isPlain ? Math.floor(latest.voters.length / 2) : Number.POSITIVE_INFINITY;
  }

  private keepsUp(id: NodeId): boolean {
    const progress = this.peers.get(id);
    const isVoting = isVoter(this.state.configurations.latest, id);
    return isVoting && progress?.state === 'replicate' && progress.matchIndex >= this.endAtTick;
  }
}
