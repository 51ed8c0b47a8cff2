/**
 * Executes operators' membership changes on the leader. Each request is answered once its change is
 * committed. A refused change hasn't happened and never will.
 */

import { TgError } from '../../errors.js';
import type { Refusal } from '../../group/group.js';
import type {
  MemberOutcome,
  MemberRow,
  Membership,
  NewMemberKind,
} from '../../group/membership.js';
import { formatHostPort } from '../../net/host-port.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, Member } from '../../raft/types.js';
import { parseMember } from '../../settings/node-config.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import type { Health } from '../health/health.js';
import { Rank, rankOf } from '../health/leader-rank.js';
import { until } from '../time/until.js';
import type { StoringMembers } from './callbacks.js';
import type { ClusterView } from './cluster-view.js';
import {
  keepsQuorum,
  memberOf,
  promoted,
  readdressed,
  withLearner,
  without,
} from './configuration-changes.js';
import type { LeaderTransfers } from './leader-transfers.js';
import type { MemberReconciler } from './member-reconciler.js';
import type { Spares } from './spares.js';

export interface MemberChangesOptions {
  /** Null while this node belongs to no cluster. */
  readonly driver: () => RaftDriver | null;
  readonly reconciler: MemberReconciler;
  readonly view: ClusterView;
  readonly transfers: Pick<LeaderTransfers, 'bestTarget' | 'handOver' | 'transferTo'>;
  readonly spares: Pick<Spares, 'recorded' | 'mark' | 'forget'>;
  readonly clock: Clock;
  readonly health: Pick<Health, 'of' | 'own'>;
  readonly storing: StoringMembers;
  /** Appends an entry that has no effect to the log. */
  readonly pulse: () => void;
}

/** The configuration to propose, and the message for the operator once it is committed. */
interface Plan {
  readonly wanted: Configuration;
  readonly note: string;
}

/** Time after which an uncommitted change is reported as uncertain. */
const commitMs = 5000;
/** How long the resulting voters get to store a test entry before a change (see probe()). */
const probeMs = 2000;
/** How long to wait for a leadership transfer. The Raft core gives up on one sooner than this. */
const transferMs = 5000;

export class MemberChanges implements Membership {
  constructor(private readonly options: MemberChangesOptions) {}

  list(stale: boolean): readonly MemberRow[] | Refusal {
    const refusal = this.refusal();
    if (refusal !== null && !(stale && this.core !== null)) return refusal;
    const { view, health } = this.options;
    const status = this.core!.status();
    const { members, learners } = status.committedConfiguration;
    const { spares } = this.options.spares.recorded;
    const matched = new Map(status.peers.map((peer) => [peer.id, peer.matchIndex]));
    return members.map((member) => {
      const { id, peerAddress } = member;
      const match = id === status.id ? status.lastLogIndex : matched.get(id);
      const connected = view.isConnected(id);
      const { readiness } = id === status.id ? health.own : health.of(id);
      return {
        id,
        peerAddress,
        staysLearner: member.staysLearner === true,
        isSpare: learners.includes(id) && spares.includes(id),
        role:
          id === status.leader
            ? 'leader'
            : learners.includes(id)
              ? 'learner'
              : ('follower' as const),
        clientAddress: this.clientAddress(id),
        connected,
        lag: match === undefined ? null : status.lastLogIndex - match,
        readiness: (connected && readiness) || null,
      };
    });
  }

  async add(id: string, address: string, kind: NewMemberKind): Promise<MemberOutcome> {
    const { spares } = this.options;
    if (kind !== 'spare' && this.refusal() === null) await spares.forget(id);
    const outcome = await this.addLearner(id, address, kind !== 'voter');
    if (kind !== 'spare' || outcome.kind !== 'done') return outcome;
    const core = this.core!;
    if (core.configuration.voters.includes(id)) return failed(`ERR ${id} is a voter, not a spare`);
    if (memberOf(core.configuration, id)?.staysLearner !== true) {
      return failed(
        `ERR can't make ${id} a spare: it is about to become a voter, so remove it first`,
      );
    }
    return (await spares.mark(id))
      ? done(`${id} is a spare, which replaces a lost member`)
      : failed(`TRYAGAIN ${id} was added as a learner, but isn't marked as a spare yet`);
  }

  private addLearner(id: string, address: string, staysLearner: boolean): Promise<MemberOutcome> {
    return this.change((core) => {
      const wrong = invalid(id, address);
      if (wrong !== null) return failed(`ERR ${wrong}`);
      const { configuration } = core;
      const existing = memberOf(configuration, id);
      if (existing?.peerAddress === address) return done(`${id} is a ${roleIn(configuration, id)}`);
      const other = configuration.members.find(({ peerAddress }) => peerAddress === address);
      if (other !== undefined)
        return failed(`ERR can't add ${id}: ${address} is already used by ${other.id}`);
      if (existing !== undefined) {
        if (this.options.view.isConnected(id)) {
          return failed(
            `ERR can't add ${id}: it is already running at ${existing.peerAddress}, so remove ` +
              'it first',
          );
        }
        return { wanted: readdressed(configuration, id, address), note: `${id} is at ${address}` };
      }
      const incarnation = this.options.reconciler.incarnationOf(id) ?? '';
      const member: Member = { id, peerAddress: address, incarnation };
      const wanted = withLearner(configuration, staysLearner ? kept(member) : member);
      const later = staysLearner ? '' : '; it becomes a voter once it has caught up';
      return { wanted, note: `${id} is a learner${later}` };
    });
  }

  promote(id: string): Promise<MemberOutcome> {
    return this.change((core) => {
      const { configuration } = core;
      if (memberOf(configuration, id) === undefined) return failed(`ERR ${id} is not a member`);
      if (!configuration.learners.includes(id)) return done(`${id} is a voter`);
      if (!this.options.reconciler.isCaughtUp(id)) {
        return failed(`TRYAGAIN ${id} has not caught up yet`);
      }
      const wanted = promoted(configuration, id);
      return (
        this.quorumRefusal(core, wanted, `promote ${id}`) ?? { wanted, note: `${id} is a voter` }
      );
    });
  }

  async remove(id: string): Promise<MemberOutcome> {
    const { core } = this;
    const leads = core?.role === 'leader' && core.id === id;
    if (leads && isPlan(this.removal(core, id))) {
      // Transfers leadership first, so that clients have a new leader at once. That leader then
      // removes this node.
      await this.options.transfers.handOver(transferMs);
    }
    const outcome = await this.change((leader) => this.removal(leader, id));
    if (outcome.kind === 'done') await this.options.spares.forget(id);
    return outcome;
  }

  async transferLeadership(to: string | null): Promise<MemberOutcome> {
    const refusal = this.refusal();
    if (refusal !== null) return { kind: 'refused', refusal };
    const core = this.core!;
    if (to === core.id) return done(`${to} leads`);
    const { transfers, view, health } = this.options;
    const target = to ?? transfers.bestTarget(core);
    if (target === null) return failed('ERR no other voter is reachable');
    if (memberOf(core.configuration, target) === undefined) {
      return failed(`ERR ${target} is not a member`);
    }
    if (!core.configuration.voters.includes(target)) return failed(`ERR ${target} is a learner`);
    if (!view.reachable(core).has(target)) {
      const code = view.isConnected(target) ? 'TRYAGAIN' : 'ERR';
      return failed(`${code} ${target} is not reachable`);
    }
    if (rankOf(health.of(target)) === Rank.unfit) {
      const isWrong = health.of(target).ailment === 'wrong-data';
      const why = isWrong ? 'data needs repair' : "disk can't keep up";
      return failed(
        `ERR can't transfer leadership to ${target}: its ${why}, so choose another node`,
      );
    }
    if (core.transferring) return failed('TRYAGAIN another leadership transfer is in progress');
    await transfers.transferTo(target, transferMs);
    if (core.leader === target) return done(`${target} leads`);
    if (core.role === 'leader') return failed(`TRYAGAIN ${target} did not take over in time`);
    return failed(`TRYAGAIN ${core.leader ?? 'no node'} became the leader instead of ${target}`);
  }

  private get core(): RaftCore | null {
    return this.options.driver()?.core ?? null;
  }

  private refusal(): Refusal | null {
    const { core } = this;
    if (core === null) return 'no-leader';
    if (core.role === 'leader') return null;
    return core.leader === null ? 'no-leader' : 'not-leader';
  }

  private removal(core: RaftCore, id: string): MemberOutcome | Plan {
    const { configuration } = core;
    if (memberOf(configuration, id) === undefined) return done(`${id} is not a member`);
    const wanted = without(configuration, id);
    if (wanted.voters.length === 0) return failed(`ERR can't remove ${id}: it is the only voter`);
    const fault = configuration.voters.includes(id)
      ? this.quorumRefusal(core, wanted, `remove ${id}`)
      : null;
    if (fault !== null) return fault;
    this.options.reconciler.decline(id);
    return { wanted, note: `${id} is no longer a member` };
  }

  private async change(plan: (core: RaftCore) => MemberOutcome | Plan): Promise<MemberOutcome> {
    let planned = this.planNow(plan);
    if (
      isPlan(planned) &&
      planned.wanted.voters.length !== this.core!.configuration.voters.length
    ) {
      const storingMembers = await this.probe(this.core!, planned.wanted);
      planned = this.planNow(plan);
      if (isPlan(planned) && !keepsQuorum(planned.wanted, storingMembers)) {
        const late = planned.wanted.voters.filter((id) => !storingMembers.has(id)).join(', ');
        return failed(
          `TRYAGAIN too few of the resulting voters are keeping up with the log (behind: ${late})`,
        );
      }
    }
    return isPlan(planned) ? this.propose(this.options.driver()!, planned) : planned;
  }

  private planNow(plan: (core: RaftCore) => MemberOutcome | Plan): MemberOutcome | Plan {
    const refusal = this.refusal();
    if (refusal !== null) return { kind: 'refused', refusal };
    const core = this.core!;
    // An uncommitted configuration may still be undone, so no answer or change can be based on it.
    return core.configurationIndex > core.commitIndex ? pending : plan(core);
  }

  /**
   * Appends a test entry, and returns the members that have stored it once they are a majority of
   * `wanted`, or on timeout. Health reports aren't enough, because a node takes seconds to report a
   * hung disk, and only notices it when it has something to write.
   */
  private async probe(core: RaftCore, wanted: Configuration): Promise<ReadonlySet<string>> {
    this.options.pulse();
    const index = core.lastLogIndex;
    const membersWithEntry = () => {
      const all = [{ id: core.id, matchIndex: core.stableIndex }, ...core.status().peers];
      return new Set(all.filter(({ matchIndex }) => matchIndex >= index).map(({ id }) => id));
    };
    const isOver = () => core.role !== 'leader' || keepsQuorum(wanted, membersWithEntry());
    await until(this.options.clock, probeMs, isOver);
    return membersWithEntry();
  }

  private async propose(driver: RaftDriver, { wanted, note }: Plan): Promise<MemberOutcome> {
    const { core } = driver;
    const proposal = core.changeConfiguration(wanted);
    driver.schedule();
    if (!proposal.ok) {
      if (proposal.reason === 'illegal') return failed('ERR this change is not possible');
      return proposal.reason === 'not-leader'
        ? { kind: 'refused', refusal: 'not-leader' }
        : pending;
    }
    const { index, term } = proposal;
    const isCommitted = await until(this.options.clock, commitMs, () => core.commitIndex >= index);
    if (!isCommitted) return uncertain;
    // Some entry at `index` is committed. If this node still leads in the same term, it must be
    // ours, because a leader never discards its own entries. Check that first, since termAt()
    // returns null for an entry that is no longer in memory.
    if (core.role === 'leader' && core.term === term) return done(note);
    const found = core.termAt(index);
    if (found === null) return uncertain;
    return found === term ? done(note) : failed('TRYAGAIN a new leader discarded the change');
  }

  /**
   * Returns an error if too few of the voters in `wanted` can store entries to form a majority. The
   * error is TRYAGAIN if enough of the missing voters are connected and just haven't answered this
   * leader yet, as happens right after a leader change.
   */
  private quorumRefusal(
    core: RaftCore,
    wanted: Configuration,
    action: string,
  ): MemberOutcome | null {
    const { view } = this.options;
    const storing = this.options.storing(core);
    if (keepsQuorum(wanted, storing)) return null;
    const answering = view.reachable(core);
    const missing = wanted.voters.filter((id) => !storing.has(id));
    const soon = missing.filter((id) => view.isConnected(id) && !answering.has(id));
    const code = keepsQuorum(wanted, new Set([...storing, ...soon])) ? 'TRYAGAIN' : 'ERR';
    const named = missing.map((id) =>
      answering.has(id) ? `${id} has a hung disk` : `${id} is unreachable`,
    );
    return failed(
      `${code} can't ${action}: ${named.join(' and ')}, so the cluster would lose its ` +
        `majority. Restore or remove ${named.length === 1 ? 'that node' : 'those nodes'} first`,
    );
  }

  private clientAddress(id: string): string | null {
    const address = this.options.view.address(id);
    return address === null ? null : formatHostPort(address);
  }
}

const pending = failed('TRYAGAIN another membership change or leadership transfer is in progress');
const uncertain = failed(
  'UNCERTAIN the change was not committed in time; it may or may not take effect',
);

function isPlan(planned: MemberOutcome | Plan): planned is Plan {
  return 'wanted' in planned;
}

function done(note: string): MemberOutcome {
  return { kind: 'done', note };
}

function failed(text: string): MemberOutcome {
  return { kind: 'error', text };
}

function invalid(id: string, address: string): string | null {
  try {
    parseMember({ name: 'the member', value: `${id}=${address}`, from: 'MEMBER ADD' });
    return null;
  } catch (error) {
    if (error instanceof TgError) return error.message;
    throw error;
  }
}

/** Marks a member as a learner that isn't promoted automatically. */
function kept(member: Member): Member {
  return { ...member, staysLearner: true };
}

function roleIn(configuration: Configuration, id: string): string {
  return configuration.learners.includes(id) ? 'learner already' : 'voter already';
}
