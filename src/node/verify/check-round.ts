/**
 * Runs one consistency check on the leader. It waits until the members are ready, logs the check,
 * and collects their digests.
 */
import type { Clock } from '../../ports.js';
import type { LogIndex, Member, NodeId } from '../../raft/types.js';
import { encodeCheck } from '../../statemachine/api/entries.js';
import { version } from '../../version.js';
import type { Consensus } from '../consensus/consensus.js';
import { nodeLimits } from '../limits.js';
import type { Digest, MemberReport } from './verdict.js';

export interface DigestAnswer {
  readonly version: string;
  readonly incarnation: string;
  readonly appliedIndex: LogIndex;
  /** Like `MemberReport.found`, or null if the digest isn't ready yet. */
  readonly found: Digest | string | null;
}

export interface CheckRoundOptions {
  readonly consensus: Consensus;
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly electionTimeoutMs: number;
  /**
   * Asks a node to postpone its snapshots. Resolves to true once it is ready for the check, false
   * if the check should wait for it, and undefined if it didn't respond. `to` may be this node.
   */
  readonly prepare: (to: NodeId) => Promise<boolean | undefined>;
  /** Asks a node, which may be this one, for its digest. Undefined means that it didn't respond. */
  readonly fetchDigest: (to: NodeId, index: LogIndex) => Promise<DigestAnswer | undefined>;
  readonly isConnected: (to: NodeId) => boolean;
}

/** How many election timeouts a check waits for a node that is silent or behind. */
export const graceTimeouts = 10;

export class CheckRound {
  private readonly term: number;

  constructor(private readonly options: CheckRoundOptions) {
    this.term = options.consensus.core!.term;
  }

  /** Resolves to null if this node has lost the leadership, or could not log the check. */
  async run(): Promise<{ readonly index: LogIndex; readonly reports: MemberReport[] } | null> {
    const { consensus, prepare } = this.options;
    await this.repeat(async () => {
      const answers = await Promise.all(this.members.map(({ id }) => prepare(id)));
      return answers.includes(false) ? null : true;
    });
    const proposal = this.isLeader ? consensus.log(encodeCheck) : null;
    if (!proposal?.ok) return null;
    const { index } = proposal;
    const collected = await Promise.all(this.members.map((each) => this.collect(each, index)));
    const reports = this.members.map(({ id, incarnation }) => {
      const report = collected.find((each) => each.id === id && each.incarnation === incarnation);
      return report ?? { id, incarnation, found: 'it has just joined' };
    });
    return this.isLeader ? { index, reports } : null;
  }

  private get members(): readonly Member[] {
    return this.options.consensus.core!.configuration.members;
  }

  private get isLeader(): boolean {
    const { isLeader, core, driver } = this.options.consensus;
    return isLeader && core!.term === this.term && !driver!.stopped;
  }

  private async collect({ id, incarnation }: Member, index: LogIndex): Promise<MemberReport> {
    const { fetchDigest, isConnected, clock, electionTimeoutMs } = this.options;
    let activeMs = clock.monotonicMs();
    const found = await this.repeat(async () => {
      if (!isConnected(id)) return 'it is not connected';
      const answer = await fetchDigest(id, index);
      const isLate = clock.monotonicMs() - activeMs > graceTimeouts * electionTimeoutMs;
      if (answer === undefined) return isLate ? 'it does not answer' : null;
      if (answer.version !== version) return `it runs ${answer.version}, and the leader ${version}`;
      if (answer.incarnation !== incarnation) return 'it has a new data directory';
      if (answer.appliedIndex >= index) activeMs = clock.monotonicMs();
      else if (isLate) return 'it is too far behind';
      return answer.found;
    });
    return { id, incarnation, found: found ?? 'its digest took too long' };
  }

  /** Repeats a step until it has a result. Resolves to null on timeout or loss of leadership. */
  private async repeat<Result>(step: () => Promise<Result | null>): Promise<Result | null> {
    const { clock, electionTimeoutMs } = this.options;
    const untilMs = clock.monotonicMs() + nodeLimits.checkStepMsMax;
    while (this.isLeader && clock.monotonicMs() < untilMs) {
      const result = await step();
      if (result !== null) return result;
      await new Promise<void>((resolve) => clock.after(electionTimeoutMs / 5, resolve));
    }
    return null;
  }
}
