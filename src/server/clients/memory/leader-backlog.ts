/**
 * Makes a follower's large commands wait until the leader has applied the last one. The follower
 * may have answered that one long before. The leader would have to receive the next one in full,
 * only to hold it or refuse it.
 */
import type { Group } from '../../../group/group.js';
import type { PeerRpc } from '../../../group/peer-rpc.js';
import { budgetLimits } from './limits.js';

declare module '../../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Answers once the node has applied this log index. */
    'when-applied': { params: number; result: true };
  }
}

export function whenApplied({ hooks }: Pick<Group, 'hooks'>, index: number): Promise<true> {
  return new Promise((resolve) => hooks.whenApplied(index, () => resolve(true)));
}

export interface LeaderBacklogParts {
  readonly group: Pick<Group, 'isLeader' | 'leader' | 'largeForwardIndex'>;
  readonly peerRpc: Pick<PeerRpc, 'call'>;
}

export class LeaderBacklog {
  /** Nothing waits for the entries up to this one any more. */
  private passedIndex = 0;
  private asked = { leader: '', index: 0 };

  constructor(
    private readonly parts: LeaderBacklogParts,
    private readonly onPassed: () => void,
  ) {}

  /** Returns whether a large command must wait, and if so, asks the leader for the end of that. */
  holdsCommand(): boolean {
    const { group } = this.parts;
    const index = group.largeForwardIndex;
    const leader = group.leader()?.id;
    if (index <= this.passedIndex || group.isLeader || leader === undefined) return false;
    if (this.asked.index !== index || this.asked.leader !== leader) void this.ask(leader, index);
    return true;
  }

  /** The wait also ends without an answer, because it only saves memory. */
  private async ask(leader: string, index: number): Promise<void> {
    this.asked = { leader, index };
    await this.parts.peerRpc.call(leader, 'when-applied', index, budgetLimits.leaderWaitMsMax);
    this.passedIndex = Math.max(this.passedIndex, index);
    this.onPassed();
  }
}
