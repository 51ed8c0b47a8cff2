/**
 * Leadership transfer (dissertation 3.10): waits until the target has the whole log, then asks it
 * to start an election. It is cancelled after one election timeout.
 */
import { isVoter } from './configuration.js';
import type { Progress } from './progress.js';
import type { CoreState } from './state.js';
import type { NodeId } from './types.js';

export class Transfer {
  target: NodeId | null = null;
  private asked = false;
  private startedTick = 0;

  constructor(private readonly state: CoreState) {}

  /** Returns false while a transfer to another node is in progress. */
  start(to: NodeId): boolean {
    if (this.target !== null) return this.target === to;
    this.target = to;
    this.asked = false;
    this.startedTick = this.state.timer.now;
    return true;
  }

  tick(): void {
    const { timer, config } = this.state;
    if (this.target !== null && timer.now - this.startedTick >= config.electionTicks) {
      this.target = null;
    }
  }

  /** Asks the target to start its election, if this is its progress and it has the whole log. */
  progressed(progress: Progress): void {
    if (progress.id !== this.target || this.asked) return;
    if (progress.matchIndex !== this.state.log.lastIndex) return;
    this.asked = true;
    this.ask(progress.id);
  }

  /**
   * Asks another voter with the whole log to start an election, because this leader is no longer a
   * voter and steps down.
   */
  handOver(peers: Iterable<Progress>): void {
    const { configurations, log } = this.state;
    for (const progress of peers) {
      const fit = progress.matchIndex === log.lastIndex && progress.hasAnswered;
      if (!fit || !isVoter(configurations.latest, progress.id)) continue;
      this.ask(progress.id);
      return;
    }
  }

  private ask(to: NodeId): void {
    const { state } = this;
    state.send({ kind: 'timeout-now', group: state.group, from: state.id, to, term: state.term });
  }
}
