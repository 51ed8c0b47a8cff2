/**
 * Replaces lost members automatically. A spare is a learner that the leader keeps up to date, and
 * it takes over from a member that has been away for longer than `replace-after`. The vote moves in
 * a single configuration change, so a majority never needs more nodes than before. A replaced
 * member that returns becomes a spare itself.
 *
 * A member that returned with an empty disk has no vote until it has caught up, but it is also
 * replaced if it is lost before then.
 *
 * The leader records the list of spares in the log, and records each replacement before making it,
 * so a new leader continues where the old one stopped.
 */

import { parseSpareNodes, type SpareNodes, spareNodesText } from '../../group/spare-nodes.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, NodeId, RaftStatus } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { until } from '../time/until.js';
import type { StoringMembers } from './callbacks.js';
import { keepsQuorum, memberOf, replaced } from './configuration-changes.js';
import type { MemberReconciler } from './member-reconciler.js';

export interface SparesOptions {
  readonly clock: Clock;
  readonly clusterId: () => string | null;
  /** Returns the setting `replace-after` in ms; 0 means never. */
  readonly replaceAfterMs: () => number;
  readonly electionTimeoutMs: number;
  /** Returns this node's applied value of the shared setting that lists spares and replacements. */
  readonly recorded: () => string | null;
  /**
   * Proposes a new value for that setting. Resolves once it is applied or has definitely failed.
   */
  readonly record: (text: string) => Promise<unknown>;
  readonly reconciler: Pick<MemberReconciler, 'isCaughtUp' | 'isStartedAsSpare'>;
  readonly storing: StoringMembers;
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
 * The most that one check adds to a member's time away. Otherwise, after this process has been
 * paused, every member would seem to have been silent for a long time.
 */
const countedMsMax = 1000;
/** How long to wait for an operator's request to be recorded in the log. */
const recordMsMax = 5000;

/**
 * Returns whether a spare may replace the member, which must be a voter or a learner that is due
 * for promotion. The log doesn't distinguish a new node from a member that lost its data. So a
 * learner is only replaced if the spare's vote lets the cluster survive one more failure, which is
 * the case when the number of voters is even.
 */
function isReplaceable(configuration: Configuration, id: NodeId): boolean {
  const { voters } = configuration;
  if (voters.includes(id)) return true;
  return voters.length % 2 === 0 && memberOf(configuration, id)?.staysLearner !== true;
}

export class Spares {
  /** How long each replaceable member has been unreachable or unable to store entries. */
  private readonly awayMs = new Map<NodeId, number>();
  private term = 0;
  private checkedMs = 0;
  private isRecording = false;
  /** The nodes passed to mark() and forget(), until the log reflects those requests. */
  private readonly wanted = new Set<NodeId>();
  private readonly unwanted = new Set<NodeId>();

  constructor(private readonly options: SparesOptions) {}

  /** The spares and replacements that are recorded in the log. */
  get recorded(): SpareNodes {
    return parseSpareNodes(this.options.recorded(), this.options.clusterId());
  }

  wasReplaced(id: NodeId): boolean {
    return this.recorded.replaced.some(({ node }) => node === id);
  }

  /** Makes a learner a spare. Resolves to false if that isn't recorded in time. */
  async mark(id: NodeId): Promise<boolean> {
    this.wanted.add(id);
    const { clock } = this.options;
    const isDone = await until(clock, recordMsMax, () => this.recorded.spares.includes(id));
    this.wanted.delete(id);
    return isDone;
  }

  /** Prevents a replaced member from becoming a spare when it returns. */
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

  /** Returns an up-to-date spare, preferably from the lost member's zone. */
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

  /** Returns what should be recorded, given this configuration and the planned replacement. */
  private updated(configuration: Configuration, replacement: Replacement | null): SpareNodes {
    const { spares, replaced: before } = this.recorded;
    const isSpare = (id: NodeId) =>
      memberOf(configuration, id)?.staysLearner === true &&
      (spares.includes(id) ||
        this.wanted.has(id) ||
        before.some(({ node }) => node === id) ||
        this.options.reconciler.isStartedAsSpare(id));
    // A planned replacement stays recorded while its member is away, even if the spare briefly
    // lags.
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
