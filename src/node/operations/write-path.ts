/**
 * Decides whether a write is accepted, and whether this node or the leader logs it. A refusal
 * guarantees that the command hasn't taken effect and never will.
 */

import type { Refusal } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { Args } from '../../resp/args.js';
import { type KeyspaceSpec, neededLevel, type SpecBase } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { ClusterView } from '../members/cluster-view.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import { Admission } from './admission.js';
import type { CurrentStatus } from './current-status.js';
import type { Hooks } from './hooks.js';
import type { MemoryRefusals } from './memory-refusals.js';
import type { Proposer } from './proposer.js';
import type { ReadBatch } from './read-batch.js';
import type { SpaceAdmission } from './space-admission.js';

export interface WritePathOptions {
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly view: ClusterView;
  readonly level: ClusterLevel;
  readonly hooks: Hooks;
  readonly status: CurrentStatus;
  readonly space: SpaceAdmission;
  readonly memoryRefusals: MemoryRefusals;
  readonly readBatch: Pick<ReadBatch, 'run'>;
  readonly proposer: Proposer;
  readonly followerWrites: () => string;
}

/** The commands that run a script. */
const runningScripts: readonly string[] = ['eval', 'evalsha', 'fcall'];

export class WritePath {
  readonly spaceAdmission: SpaceAdmission;
  private readonly admission: Admission;

  constructor(private readonly options: WritePathOptions) {
    this.spaceAdmission = options.space;
    this.admission = new Admission(options);
  }

  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const { proposer, hooks } = this.options;
    const refusal = this.admit(origin, spec, args);
    if (this.isForLeader(refusal, spec, origin)) return this.forward(origin, spec, args);
    if (refusal !== null) return refusal;
    // No trigger can add a command to a batch that is already full.
    if (!proposer.write(origin, spec, args)) return null;
    const { triggers } = hooks;
    for (let at = 0; at < triggers.length; at++)
      triggers[at]!.afterWrite(spec, args, origin.database);
    return null;
  }

  writeAsLeader(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const refusal = this.admit(origin, spec, args);
    if (refusal === null) this.options.proposer.write(origin, spec, args);
    return refusal;
  }

  /**
   * Predicts what write() would say, for MULTI. On a follower, it leaves out the checks that have
   * to wait for the leader, which EXEC still makes.
   */
  refusal(spec: SpecBase, args: Args, origin?: Origin): Refusal | null {
    const refusal = this.ownRefusal(spec, args, origin?.database);
    if (!this.isForLeader(refusal, spec, origin)) return refusal;
    return this.options.level.refusal(spec, args) ?? this.spaceAdmission.write(spec, args);
  }

  /** The reason why this node can't log followers' batches now, or null if it can. */
  get batchRefusal(): Refusal | null {
    return this.options.status.get().batches ?? this.admission.batch();
  }

  /** Returns why this node can't add the command to its own log. This changes nothing. */
  private ownRefusal(spec: SpecBase, args: Args, database?: number): Refusal | null {
    return this.options.status.get().writes ?? this.admission.write(spec, args, database);
  }

  /** Like ownRefusal(), but also logs whatever has to precede the command. */
  private admit(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    this.options.readBatch.run();
    const refusal = this.ownRefusal(spec, args, origin.database);
    if (refusal !== null) return refusal;
    // If the whole cluster works at the newest level, no command can need a higher one.
    return this.isNewestLevel || this.raiseLevel(spec, args) ? null : 'overloaded';
  }

  /** Returns whether a follower passes this origin's commands on, rather than redirecting it. */
  forwards(origin?: Origin): boolean {
    return this.options.followerWrites() === 'forward' || origin?.forwardsToLeader?.() === true;
  }

  /**
   * SCRIPT LOAD and SCRIPT FLUSH are always forwarded, because they aren't writes in Redis, so
   * clients send them to every node.
   */
  private isForLeader(refusal: Refusal | null, spec: SpecBase, origin?: Origin): boolean {
    return refusal === 'not-leader' && (spec.container === 'script' || this.forwards(origin));
  }

  /**
   * Forwards a write to the leader. The leader copies batches into the log without repeating most
   * of the checks, so this node makes them, and replies when it applies the entry (SentBatches).
   */
  private forward(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const { level, view, consensus, proposer, status, memoryRefusals } = this.options;
    const tooNew = level.refusal(spec, args);
    if (tooNew !== null) return tooNew;
    const leader = consensus.leader!;
    if (!view.isConnected(leader)) return 'no-leader';
    const raisesLevel = !this.isNewestLevel && this.levelFor(spec, args) > this.clusterLevel;
    // The command needs a higher cluster level, and a leader that runs another release may not be
    // able to raise it. Send the client to the leader instead.
    if (raisesLevel && view.level(leader) !== level.own) return 'not-leader';
    const { forwarding } = status.peek();
    if (forwarding !== null) return forwarding;
    // Check the level here, or the leader would refuse the whole batch, including others' commands.
    const held = raisesLevel ? level.writeRefusal(spec, args) : null;
    const lack = held ?? this.admission.memory(spec, args, origin.database);
    const refusal =
      memoryRefusals.confirmRefusal(origin, lack) ?? this.spaceAdmission.write(spec, args);
    if (refusal !== null) return refusal;
    if (!proposer.maySend) return 'overloaded';
    proposer.sendWrite(origin, spec, args, raisesLevel);
    return null;
  }

  private get clusterLevel(): number {
    return this.options.state.machine.level;
  }

  get isNewestLevel(): boolean {
    return this.clusterLevel === this.options.level.own;
  }

  /** Raises the cluster's level to the one that the command needs, if that is possible now. */
  raiseLevel(spec: KeyspaceSpec, args: Args): boolean {
    return this.options.consensus.raiseLevel(this.levelFor(spec, args));
  }

  /**
   * Returns the level that must be logged before the command. For a script, that includes the
   * levels of the commands that it mentions, as far as all members support them.
   */
  private levelFor(spec: KeyspaceSpec, args: Args): number {
    const { level, state } = this.options;
    const needed = neededLevel(spec, args);
    const { reachable } = level;
    if (!runningScripts.includes(spec.name) || reachable <= this.clusterLevel) return needed;
    const named = state.machine.scripts.levelOf(spec.name, args.text(1));
    return Math.max(needed, Math.min(reachable, named));
  }
}
