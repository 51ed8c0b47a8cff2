/**
 * Invariants that are checked after each event of a node from the outside: the properties of Raft
 * (shared with the tests of the core), promises only about durable data, one vote per term, a
 * commit index that is stored on a majority of disks, and equal states at equal indexes.
 */

import { createHash } from 'node:crypto';
import type { Message } from '../../../src/raft/messages.js';
import type { RaftCore } from '../../../src/raft/raft.js';
import type { Configuration, LogIndex, NodeId, Term } from '../../../src/raft/types.js';
import { StateMachine } from '../../../src/statemachine/state-machine.js';
import { checkLogMatching, type Replica, Safety } from '../../raft/safety.js';
import type { Packet } from '../in-memory/memory-network.js';
import { SimFailure } from './failure.js';
import type { SimDisk } from './sim-disk.js';
import type { SimNode } from './sim-node.js';
import { isChanged, WrongStates } from './wrong-states.js';

/** A node and its observed state since its last start. */
class Watched implements Replica {
  seenTerm: Term = 0;
  seenCommit: LogIndex = 0;
  checkedCommit: LogIndex = 0;
  seenApplied: LogIndex = 0;
  life = 0;
  leads: Term = 0;
  configuration: Configuration | null = null;

  constructor(readonly node: SimNode) {}

  get id(): NodeId {
    return this.node.id;
  }

  get core(): RaftCore | null {
    return this.node.core;
  }
}

/** A real node would have stopped, because it does not know the entries that follow. */
function checkLevel({ id, level, group }: SimNode): void {
  if (group!.level <= level) return;
  const what = `${id} knows level ${level}, and the cluster works at ${group!.level}`;
  throw new SimFailure('levels', what);
}

export class Invariants {
  readonly safety = new Safety();
  readonly wrongStates = new WrongStates();
  elections = 0;
  private readonly watched: ReadonlyMap<NodeId, Watched>;
  private readonly configurations = new Map<LogIndex, string>();
  private readonly votes = new Map<string, NodeId>();
  private steps = 0;

  constructor(
    nodes: readonly SimNode[],
    /** A state is hashed at indexes that are multiples of this. */
    private readonly digestEvery: number,
    private readonly matchEvery: number,
    /** What the keys counted at most. */
    private mostBytes = 0,
  ) {
    this.watched = new Map(nodes.map((node) => [node.id, new Watched(node)]));
  }

  /** Checks a node after one of its events. */
  check(node: SimNode): void {
    const { core } = node;
    if (core === null) return;
    const seen = this.watched.get(node.id)!;
    if (seen.life !== node.lives) this.reborn(seen, node);
    const before = seen.seenCommit;
    this.safety.checkNode(seen, core);
    if (core.role === 'leader') {
      if (seen.leads !== core.term) this.elected(seen, core);
      else if (core.commitIndex > before) checkCommitRule(core);
      if (core.configuration !== seen.configuration) checkOneChange(core);
      if (core.commitIndex > before) this.checkMajority(core, core.commitIndex, seen.configuration);
    }
    if (core.commitIndex > before) this.checkLeases(node, core);
    seen.configuration = core.configuration;
    checkLevel(node);
    this.wrongStates.check(node);
    this.checkState(seen, node.parts!.state.machine);
    if (++this.steps % this.matchEvery === 0) checkLogMatching([...this.watched.values()]);
  }

  /** A node with a valid lease has every committed entry, and no later leader commits. */
  private checkLeases({ id }: SimNode, committer: RaftCore): void {
    for (const { node, core } of this.watched.values()) {
      const lease = core?.lease ?? null;
      if (lease === null || !committer.readyToServe || committer.term < lease.term) continue;
      if (!node.parts!.report.leases().isHeld) continue;
      if (committer.term === lease.term && committer.commitIndex <= core!.lastLogIndex) continue;
      throw new SimFailure('leases', `${id} has committed without ${node.id}, which holds a lease`);
    }
  }

  /** Checks a packet when it is sent, before it can be lost. */
  watch(packet: Packet): void {
    if (packet.kind !== 'messages') return;
    for (const message of packet.messages) this.checkDurableIndex(packet.from, message);
  }

  /** Checks now that states at equal indexes are equal. */
  checkDigest(node: SimNode): string {
    const { machine } = node.parts!.state;
    const digest = digestNow(machine);
    if (!isChanged(node)) this.safety.stateAt(node.id, machine.appliedIndex, digest);
    return digest;
  }

  private reborn(seen: Watched, node: SimNode): void {
    const core = node.core!;
    seen.life = node.lives;
    // Nothing was promised about data that was not durable.
    seen.seenTerm = node.disk.memory.durable.hardState.term;
    seen.seenCommit = 0;
    seen.checkedCommit = node.disk.logBegin;
    seen.seenApplied = core.lastApplied;
    seen.leads = 0;
    seen.configuration = null;
  }

  private elected(seen: Watched, core: RaftCore): void {
    seen.leads = core.term;
    this.elections++;
    this.safety.leaderElected(seen.id, core, core.term);
  }

  private checkState(seen: Watched, machine: StateMachine): void {
    const index = machine.appliedIndex;
    if (index < seen.seenApplied) {
      throw new SimFailure('monotone', `${seen.id}: the applied index went back`);
    }
    if (index === seen.seenApplied) return;
    // Replies are sent when entries are applied, so acknowledged writes are committed.
    const committed = seen.core?.commitIndex ?? index;
    if (index > committed) {
      throw new SimFailure(
        'acknowledged',
        `${seen.id} applied ${index}, committed is ${committed}`,
      );
    }
    seen.seenApplied = index;
    this.checkDeleted(seen.id, machine);
    if (index % this.digestEvery > 0) return;
    this.checkDigest(seen.node);
    if (seen.core !== null) this.checkConfiguration(seen.core);
  }

  /** What is deleted and not freed never takes more memory than the keys did. */
  private checkDeleted(id: NodeId, { keyspace }: StateMachine): void {
    this.mostBytes = Math.max(this.mostBytes, keyspace.usedBytes);
    if (keyspace.stats.unfreedBytes <= this.mostBytes) return;
    const what = `${id} has not freed ${keyspace.stats.unfreedBytes} bytes of deleted values`;
    throw new SimFailure('deleted values', what);
  }

  /** Checks that all nodes have the same committed configuration at an index. */
  private checkConfiguration(core: RaftCore): void {
    const { commitIndex, committedConfiguration, id } = core.status();
    const text = JSON.stringify(committedConfiguration);
    const known = this.configurations.get(commitIndex);
    this.configurations.set(commitIndex, text);
    if (known === undefined || known === text) return;
    throw new SimFailure('configuration', `${id} has ${text} at ${commitIndex}, others ${known}`);
  }

  private checkDurableIndex(from: NodeId, message: Message): void {
    const disk = this.watched.get(from)!.node.disk;
    if (message.kind === 'vote-request' && !message.preVote) {
      this.checkVote(disk, from, message.term, from);
    } else if (message.kind === 'vote-response' && !message.preVote && message.granted) {
      this.checkVote(disk, from, message.term, message.to);
    } else if (message.kind === 'append-response' && message.success) {
      this.checkAck(disk, from, message.index, message.term);
    }
  }

  private checkVote(disk: SimDisk, voter: NodeId, term: Term, candidate: NodeId): void {
    const vote = `${disk.incarnation} ${term}`;
    const other = this.votes.get(vote);
    this.votes.set(vote, candidate);
    if (other !== undefined && other !== candidate) {
      throw new SimFailure('one vote', `${voter} voted for ${other} and ${candidate} in ${term}`);
    }
    const { hardState } = disk.memory.durable;
    if (!disk.syncs || hardState.term > term) return;
    if (hardState.term < term || hardState.votedFor !== candidate) {
      throw new SimFailure('durable vote', `${voter} tells a vote in ${term} that it may forget`);
    }
  }

  private checkAck(disk: SimDisk, from: NodeId, index: LogIndex, term: Term): void {
    const { durable } = disk.memory;
    if (!disk.syncs || durable.hardState.term > term) return;
    const last = durable.firstIndex + durable.entries.length - 1;
    const received = durable.snapshots.map(({ meta }) => meta.lastIncludedIndex);
    if (index > Math.max(last, ...received)) {
      throw new SimFailure('durable ack', `${from} acknowledges ${index}, but has ${last}`);
    }
  }

  /**
   * Checks a commit index of a leader: the entries must be on the disks of a majority, by the
   * present configuration or, if it was appended in the same event, by the previous one.
   */
  private checkMajority(leader: RaftCore, index: LogIndex, before: Configuration | null): void {
    const term = leader.termAt(index);
    const { configuration } = leader;
    if (term === null || this.hasMajority(configuration, index, term)) return;
    if (before !== null && this.hasMajority(before, index, term)) return;
    throw new SimFailure('durable majority', `${leader.id} commits ${index}, not on enough disks`);
  }

  private hasMajority(configuration: Configuration, index: LogIndex, term: Term): boolean {
    return [configuration.voters, configuration.outgoing].every((voters) => {
      const holders = voters.filter((id) => this.holds(configuration, id, index, term));
      return voters.length === 0 || holders.length * 2 > voters.length;
    });
  }

  private holds(in_: Configuration, id: NodeId, index: LogIndex, term: Term): boolean {
    const disk = this.watched.get(id)!.node.disk;
    const member = in_.members.find((one) => one.id === id);
    // The disk was wiped since, so its earlier acknowledgements can no longer be checked.
    if (!disk.syncs || member?.incarnation !== disk.incarnation) return true;
    const { firstIndex, entries, snapshots } = disk.memory.durable;
    if (snapshots.some(({ meta }) => meta.lastIncludedIndex >= index)) return true;
    if (index < firstIndex) return true;
    return entries[index - firstIndex]?.term === term;
  }
}

/** 5.4.2: a leader counts only entries of its own term. */
function checkCommitRule(leader: RaftCore): void {
  const term = leader.termAt(leader.commitIndex);
  if (term === null || term === leader.term) return;
  throw new SimFailure('commit rule', `${leader.id} of ${leader.term} commits one of ${term}`);
}

/** Dissertation 4.1: at most one voter more or less than what is committed, unless joint. */
function checkOneChange(leader: RaftCore): void {
  const { configuration } = leader;
  if (configuration.outgoing.length > 0) return;
  const { committedConfiguration } = leader.status();
  const before = committedConfiguration.voters;
  const { voters } = configuration;
  const differing =
    voters.filter((id) => !before.includes(id)).length +
    before.filter((id) => !voters.includes(id)).length;
  const endsJoint = committedConfiguration.outgoing.length > 0;
  if (differing <= 1 || endsJoint || before.length === 0) return;
  throw new SimFailure('one change', `${leader.id} is at ${voters}, but ${before} is committed`);
}

/** Computes the digest in one step, with the same result as digestOf in src/node. */
export function digestNow(machine: StateMachine): string {
  // A SimNode wraps its machine's method, in order to call this function.
  const view = StateMachine.prototype.openSnapshot.call(machine);
  const hash = createHash('sha1');
  try {
    for (let chunk = view.next(); chunk !== null; chunk = view.next()) hash.update(chunk);
  } finally {
    view.close();
  }
  return hash.digest('hex');
}
