/**
 * Spare nodes: learners that the leader keeps up to date. One of them replaces a member that is
 * away for longer than `replace-after`. The vote moves in one change, so at no moment are more
 * nodes needed than before. A replaced member that returns becomes a spare itself.
 *
 * A member that returned with an empty disk has no vote until it has caught up, but it is replaced
 * too if it is lost before that.
 *
 * The leader records who is a spare in the log, and a replacement before it makes it. So a new
 * leader continues where the old one stopped.
 */

import { parseSpareNodes, type SpareNodes, spareNodesText } from '../../group/spare-nodes.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, NodeId, RaftStatus } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { until } from '../time/until.js';
import { keepsQuorum, memberOf, replaced } from './configuration-changes.js';
import type { MemberReconciler } from './member-reconciler.js';

export interface SparesOptions {
  readonly clock: Clock;
  readonly clusterId: () => string | null;
  /** Returns the setting `replace-after` in ms; 0 means never. */
  readonly replaceAfterMs: () => number;
  readonly electionTimeoutMs: number;
  /** Returns the text of the shared setting, as it is applied here. */
  readonly recorded: () => string | null;
  /** Logs a new text as this leader. Resolves when it is applied or certainly is not. */
  readonly record: (text: string) => Promise<unknown>;
  readonly reconciler: Pick<MemberReconciler, 'isCaughtUp' | 'isStartedAsSpare'>;
  /** Returns the members that answer this leader and can store entries. */
  readonly storing: (core: RaftCore) => ReadonlySet<NodeId>;
  readonly zoneOf: (id: NodeId) => string | null;
  readonly logger: Pick<Logger, 'warn'>;
}

interface Replacement {
  readonly lost: NodeId;
  readonly spare: NodeId;
}

/**
 * Minimum time, in election timeouts, for which a member must be away, however short the setting
 * is. A leader counts only the time since its own election, so a cluster that changes its leader
 * often replaces no member.
 */
const electionsMin = 5;
/**
 * Maximum time that one check counts. After a pause of this process all members seem to have been
 * silent for long.
 */
const countedMsMax = 1000;
/** Maximum time to wait until a request of an operator is recorded. */
const recordMsMax = 5000;

/**
 * Returns whether a spare may replace the member: a voter, or a learner that was to become one. The
 * log does not tell a new node from a member that lost its data. So a learner is only replaced if
 * the vote of the spare lets the cluster survive another failure, which a vote added to an odd
 * number of voters does not.
 */
function isReplaceable(configuration: Configuration, id: NodeId): boolean {
  const { voters } = configuration;
  if (voters.includes(id)) return true;
  return voters.length % 2 === 0 && memberOf(configuration, id)?.staysLearner !== true;
}

export class Spares {
  /** How long this leader has not reached each member that a spare may replace. */
  private readonly awayMs = new Map<NodeId, number>();
  private term = 0;
  private checkedMs = 0;
  private isRecording = false;
  /** Requests of operators that are not recorded yet. */
  private readonly wanted = new Set<NodeId>();
  private readonly unwanted = new Set<NodeId>();

  constructor(private readonly options: SparesOptions) {}

  /** Returns what the log says. */
  get recorded(): SpareNodes {
    return parseSpareNodes(this.options.recorded(), this.options.clusterId());
  }

  wasReplaced(id: NodeId): boolean {
    return this.recorded.replaced.some(({ node }) => node === id);
  }

  /** Makes a learner a spare. Resolves to false if that is not certain in time. */
  async mark(id: NodeId): Promise<boolean> {
    this.wanted.add(id);
    const { clock } = this.options;
    const isDone = await until(clock, recordMsMax, () => this.recorded.spares.includes(id));
    this.wanted.delete(id);
    return isDone;
  }

  /** Prevents that a replaced member becomes a spare when it returns. */
  async forget(id: NodeId): Promise<void> {
    if (!this.wasReplaced(id)) return;
    this.unwanted.add(id);
    await until(this.options.clock, recordMsMax, () => !this.wasReplaced(id));
    this.unwanted.delete(id);
  }

  /** Returns the next configuration to propose, or null. Call it regularly on the leader. */
  reconcile(core: RaftCore): Configuration | null {
    const status = core.status();
    this.watch(status, this.options.storing(core));
    const { configuration, readyToServe, transferTarget } = status;
    const isChanging = core.configurationIndex > core.commitIndex || transferTarget !== null;
    if (!readyToServe || isChanging || configuration.outgoing.length > 0) return null;
    if (this.isRecording) return null;
    const replacement = this.replacementIn(core, configuration);
    const next = this.updated(configuration, replacement);
    const text = spareNodesText(next, this.options.clusterId());
    if (text !== (this.options.recorded() ?? '')) {
      this.write(text);
      return null;
    }
    if (replacement === null) return null;
    const { lost, spare } = replacement;
    const seconds = Math.round(this.awayMs.get(lost)! / 1000);
    const answers = status.peers.some(({ id, recentlyActive }) => id === lost && recentlyActive);
    const state = answers ? 'stuck' : 'unreachable';
    this.options.logger.warn(
      { lost, spare },
      `${lost} has been ${state} for ${seconds} s: replacing it with the spare ${spare}`,
    );
    return replaced(configuration, lost, spare);
  }

  private write(text: string): void {
    this.isRecording = true;
    void this.options.record(text).then(() => {
      this.isRecording = false;
    });
  }

  private watch({ term, configuration, peers }: RaftStatus, storing: ReadonlySet<NodeId>): void {
    const nowMs = this.options.clock.monotonicMs();
    if (term !== this.term) {
      this.term = term;
      this.checkedMs = nowMs;
      this.awayMs.clear();
    }
    const passedMs = Math.min(nowMs - this.checkedMs, countedMsMax);
    this.checkedMs = nowMs;
    const away = peers
      .filter(({ id }) => !storing.has(id) && isReplaceable(configuration, id))
      .map(({ id }) => id);
    for (const id of this.awayMs.keys()) if (!away.includes(id)) this.awayMs.delete(id);
    for (const id of away) this.awayMs.set(id, (this.awayMs.get(id) ?? 0) + passedMs);
  }

  private replacementIn(core: RaftCore, configuration: Configuration): Replacement | null {
    const { replaceAfterMs, electionTimeoutMs, storing } = this.options;
    const afterMs = replaceAfterMs();
    if (afterMs === 0) return null;
    const minMs = Math.max(afterMs, electionsMin * electionTimeoutMs);
    const [lost] = [...this.awayMs]
      .filter(([, awayMs]) => awayMs >= minMs)
      .sort(([, a], [, b]) => b - a)[0] ?? [null];
    if (lost === null) return null;
    const answering = storing(core);
    const spare = this.spareFor(lost, configuration, answering);
    if (spare === null || !keepsQuorum(configuration, answering)) return null;
    const next = replaced(configuration, lost, spare);
    return keepsQuorum(next, answering) ? { lost, spare } : null;
  }

  /** Returns a spare that is up to date, if possible one in the zone of the lost member. */
  private spareFor(
    lost: NodeId,
    configuration: Configuration,
    answering: ReadonlySet<NodeId>,
  ): NodeId | null {
    const { reconciler, zoneOf } = this.options;
    const ready = this.recorded.spares.filter(
      (id) => configuration.learners.includes(id) && answering.has(id) && reconciler.isCaughtUp(id),
    );
    const zone = zoneOf(lost);
    return ready.find((id) => zone !== null && zoneOf(id) === zone) ?? ready[0] ?? null;
  }

  /** Returns what the log should say with this configuration and the planned replacement. */
  private updated(configuration: Configuration, replacement: Replacement | null): SpareNodes {
    const { spares, replaced: before } = this.recorded;
    const isSpare = (id: NodeId) =>
      memberOf(configuration, id)?.staysLearner === true &&
      (spares.includes(id) ||
        this.wanted.has(id) ||
        before.some(({ node }) => node === id) ||
        this.options.reconciler.isStartedAsSpare(id));
    // While the spare lags for a moment, the plan stays in the log.
    const isPlanned = ({ node, by }: { readonly node: NodeId; readonly by: NodeId }) =>
      replacement === null
        ? this.awayMs.has(node)
        : node === replacement.lost && by === replacement.spare;
    const kept = before.filter(
      (each) =>
        isPlanned(each) ||
        (memberOf(configuration, each.node) === undefined && !this.unwanted.has(each.node)),
    );
    const isNew = replacement !== null && !kept.some(isPlanned);
    const added = isNew ? [this.entryFor(replacement)] : [];
    return {
      spares: configuration.learners.filter(isSpare),
      replaced: [...kept, ...added].slice(-nodeLimits.replacedMembersMax),
    };
  }

  private entryFor({ lost, spare }: Replacement) {
    const awayMs = Math.round(this.awayMs.get(lost)!);
    return { node: lost, by: spare, at: this.options.clock.wallMs(), awayMs };
  }
}
