/**
 * Decides what becomes of commands that were only waiting for their turn when their client closed
 * its side of the connection. They would already be in the log if the node hadn't held them back,
 * so a brief stall must not fail them. But the client may also have given up and sent them again
 * elsewhere, so they must not outlast an outage during which other nodes accepted writes.
 */
import type { Group, Refusal } from '../../group/group.js';
import type { Clock } from '../../ports.js';
import { serverLimits } from '../limits.js';

export interface DelayedPipelineParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly group: Pick<Group, 'leader' | 'isLeader'>;
}

export class DelayedPipeline {
  /** True if the client's remaining input has had to wait while other clients took their turns. */
  isActive = false;
  /** True if the group has accepted one of the client's commands since the last update(). */
  hasAdvanced = false;
  /** The monotonic time at which the pipeline last advanced, and the leader at that time. */
  private advancedMs = 0;
  private leaderId: string | undefined;
  private hasLeftInGoodTime = false;
  private wasOvertaken = false;

  constructor(private readonly parts: DelayedPipelineParts) {}

  /** Call it whenever the client has run as many commands as it may for now. */
  update(isActive: boolean): void {
    if (isActive && (this.hasAdvanced || !this.isActive)) {
      this.advancedMs = this.parts.clock.monotonicMs();
      this.leaderId = this.parts.group.leader()?.id;
    }
    this.isActive = isActive;
    this.hasAdvanced = false;
  }

  /** A client that leaves while its pipeline stands still has probably given up. */
  clientLeft({ isParked }: { readonly isParked: boolean }): void {
    this.hasLeftInGoodTime = this.isActive && !isParked && this.isRecent;
  }

  /** Called when the client has left, and some of its commands have failed for lack of a leader. */
  leaderLost(): void {
    this.wasOvertaken ||= this.isActive;
  }

  /**
   * Returns whether the leader was lost while the pipeline stood still. If the client has left, its
   * remaining writes must then be refused.
   */
  isOvertaken(): boolean {
    this.wasOvertaken ||=
      this.isActive && this.parts.group.leader()?.id !== this.leaderId && !this.isRecent;
    return this.wasOvertaken;
  }

  /**
   * Returns whether a command may wait out a transient refusal although its client has left.
   * Whatever stops the leader also stops a copy that was sent elsewhere, unless the other nodes
   * continue without its disk. A follower can't tell, so it only waits for a handover.
   */
  mayWait(refusal: Refusal): boolean {
    if (!this.hasLeftInGoodTime || refusal === 'hung-disk' || this.isOvertaken()) return false;
    return this.parts.group.isLeader || this.isRecent;
  }

  private get isRecent(): boolean {
    return this.parts.clock.monotonicMs() - this.advancedMs <= serverLimits.pipelineGapMsMax;
  }
}
