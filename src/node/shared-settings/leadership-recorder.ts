/**
 * Records in the log who became the leader, when and why, so that operators can see this history on
 * any node. Each leader records its own term as soon as it can write. It updates the record when it
 * learns more, such as late votes, or how many of the previous leader's writes had an unknown
 * outcome. Nothing depends on the history, so a failure to write it only leaves a gap.
 */

import type { UncertainWrites } from '../../group/leadership-history.js';
import {
  countUncertainWrites,
  leadershipHistorySetting,
  parseLeadershipHistory,
} from '../../group/leadership-history.js';
import type { LeaderReason, LeaderTerm, NodeHealth, Vote } from '../../group/node-reports.js';
import type { RpcResults } from '../../group/peer-rpc.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { ElectionStatus, NodeId } from '../../raft/types.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Health } from '../health/health.js';
import { nodeLimits } from '../limits.js';
import { tickMs } from '../time/ticker.js';
import type { ReplicatedSettings } from './replicated-settings.js';

export interface LeadershipRecorderOptions {
  readonly health: Pick<Health, 'of'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly state: Pick<AppliedState, 'machine'>;
  readonly sharedSettings: Pick<ReplicatedSettings, 'propose'>;
  /** Returns true if this node wrote the cluster's initial settings. */
  readonly isFirst: () => boolean;
  /** These two return the writes with an unknown outcome that this node and its peers know of. */
  readonly ownUncertain: () => UncertainWrites;
  readonly othersUncertain: () => Promise<RpcResults<'lost-writes'>>;
}

/** How many times to look for new information after an election, at ten checks per second. */
const checksMax = 50;

export class LeadershipRecorder {
  private checksLeft = 0;
  /** When this node was elected, as a Unix time in ms. */
  private since = 0;
  private answers: RpcResults<'lost-writes'> = new Map();
  /** The previous leader's health, saved because it may recover before the record is complete. */
  private previous: NodeHealth | null = null;
  /** The history as this leader last logged it, in JSON. */
  private written = '';
  private isWriting = false;

  constructor(private readonly options: LeadershipRecorderOptions) {}

  /**
   * Called when this node becomes the leader. It immediately asks its peers for their counts of
   * writes with an unknown outcome, because the previous leader may be about to exit.
   */
  elected(): void {
    this.checksLeft = checksMax;
    this.since = this.options.clock.wallMs();
    this.answers = new Map();
    this.written = '';
    this.previous = null;
    this.askOthers();
  }

  leadershipLost(): void {
    this.checksLeft = 0;
  }

  /**
   * Writes or updates this term's record in the first seconds after an election. Call regularly.
   */
  check(core: RaftCore): void {
    if (this.checksLeft === 0 || !isCurrent(core)) return;
    if (!this.options.state.machine.settingsInitialised) return;
    this.checksLeft--;
    // Ask once more, because a node that was paused may answer now.
    if (this.checksLeft === 0) this.askOthers();
    if (!this.isWriting) void this.write(core);
  }

  private askOthers(): void {
    const { since } = this;
    void this.options.othersUncertain().then((answers) => {
      if (this.since === since) this.answers = answers;
    });
  }

  private async write(core: RaftCore): Promise<void> {
    const { state, sharedSettings } = this.options;
    const history = parseLeadershipHistory(state.machine.clusterSetting(leadershipHistorySetting));
    const before = history.filter(({ term }) => term < core.term);
    const text = JSON.stringify(
      [this.termOf(core, before[0]), ...before].slice(0, nodeLimits.leadershipHistoryTermsMax),
    );
    if (text === this.written) return;
    this.isWriting = true;
    const outcome = await sharedSettings.propose([[leadershipHistorySetting, text]]);
    this.isWriting = false;
    if (outcome === null) this.written = text;
  }

  /** Builds this term's record. `before` is the newest earlier record, if there is one. */
  private termOf(core: RaftCore, before: LeaderTerm | undefined): LeaderTerm {
    const { election, configuration } = core.status();
    const { term } = core;
    const why = this.reasonOf(core.id, election, before);
    return {
      term,
      leader: core.id,
      since: this.since,
      why,
      votes: votesOf(configuration.voters, election),
      withoutWritesMs: this.withoutWritesMs(core, why),
      notKnown:
        before === undefined
          ? null
          : countUncertainWrites(before, { term, why }, this.allAnswers(core)),
    };
  }

  private withoutWritesMs(core: RaftCore, why: LeaderReason): number | null {
    if (why.kind === 'handed-over') return this.heldBy(why.node);
    if (why.kind === 'restarted') return this.downMs(core);
    const ticks = core.status().election?.leaderlessTicks ?? null;
    return ticks === null ? null : ticks * tickMs;
  }

  /** Returns how long there was no leader, measured from the last time that any node had one. */
  private downMs(core: RaftCore): number | null {
    const times = [...this.allAnswers(core).values()].flatMap((answer) => {
      const lostAtMs = answer?.lostAtMs;
      return typeof lostAtMs === 'number' ? [lostAtMs] : [];
    });
    return times.length === 0 ? null : Math.max(0, Math.round(this.since - Math.max(...times)));
  }

  /**
   * Returns how long the previous leader's clients had to wait before the election, because it had
   * paused their operations or its disk was hung.
   */
  private heldBy(node: NodeId): number | null {
    const heldMs = this.answers.get(node)?.heldMs;
    const hungMs = this.previous?.ailment === 'hung-disk' ? this.previous.worstDiskMs : 0;
    return typeof heldMs === 'number' ? Math.round(heldMs + hungMs) : null;
  }

  private allAnswers({ id }: RaftCore): RpcResults<'lost-writes'> {
    return new Map([...this.answers, [id, this.options.ownUncertain()]]);
  }

  private reasonOf(
    self: NodeId,
    election: ElectionStatus | null,
    before: LeaderTerm | undefined,
  ): LeaderReason {
    if (before === undefined && this.options.isFirst()) return { kind: 'first' };
    if (election === null) return { kind: 'unknown' };
    const { before: node, silentTicks, isHandOver } = election;
    if (node === null || silentTicks === null) return { kind: 'restarted' };
    if (isHandOver) {
      this.previous ??= this.options.health.of(node);
      const { ailment } = this.previous;
      return { kind: 'handed-over', node, ...(ailment && { ailment }) };
    }
    // This node was also the previous leader, so it had stepped down and was then elected again.
    if (node === self) return { kind: 'cut-off', node };
    return { kind: 'silent', node, ms: silentTicks * tickMs };
  }
}

/** Returns true if this leader has applied everything that earlier leaders wrote. */
function isCurrent(core: RaftCore): boolean {
  return core.readyToServe && core.termAt(core.lastApplied) === core.term;
}

export function votesOf(voters: readonly NodeId[], election: ElectionStatus | null): Vote[] {
  const votes = new Map(election?.votes.map(({ node, granted }) => [node, granted]));
  return voters.map((node) => {
    const granted = votes.get(node);
    return { node, answer: granted === undefined ? 'none' : granted ? 'for' : 'against' };
  });
}
