/**
 * Implements the server's Group. It decides whether an operation is accepted, and whether this node
 * or the leader logs it. A refusal guarantees that the command hasn't taken effect and never will.
 */

import type {
  ClusterNode,
  Group,
  NodeAddress,
  Origin,
  Refusal,
  SessionReadSpec,
} from '../../group/group.js';
import type { NodeStatus } from '../../group/node-status.js';
import type { Clock, CommandMemory } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { Settings } from '../../settings/settings.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import { type KeyspaceSpec, neededLevel, type SpecBase } from '../../statemachine/api/specs.js';
import type { FeatureState } from '../../statemachine/state-machine.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Health } from '../health/health.js';
import type { ClusterView } from '../members/cluster-view.js';
import type { Holds } from '../members/hold.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import { Admission } from './admission.js';
import { CurrentStatus } from './current-status.js';
import type { Freshness } from './freshness.js';
import type { Hooks } from './hooks.js';
import type { LeaseReads } from './lease-reads.js';
import { MemoryRefusals } from './memory-refusals.js';
import type { OperationQueue } from './operation-queue.js';
import { PauseGuard } from './pause-guard.js';
import type { Proposer } from './proposer.js';
import type { ReadExecutor } from './read-executor.js';
import { CurrentReadFacts } from './read-facts.js';
import { allowsLease, chooseReadPath, type ReadConsistency } from './read-path.js';
import type { SentBatches } from './sent-batches.js';
import { SpaceAdmission } from './space-admission.js';
import type { WaitingReads } from './waiting-reads.js';

export interface ReplicatedGroupOptions {
  readonly clock: Clock;
  readonly settings: Settings;
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly signal: ChangeSignal;
  readonly holds: Pick<Holds, 'isActive'>;
  readonly hooks: Hooks;
  readonly freshness: Freshness;
  readonly health: Health;
  readonly commandMemory: CommandMemory;
  readonly view: ClusterView;
  readonly level: ClusterLevel;
  readonly users: Pick<CurrentUsers, 'mark' | 'known'>;
  readonly executor: Pick<ReadExecutor, 'clockMs'>;
  readonly queue: OperationQueue;
  readonly reads: WaitingReads;
  readonly proposer: Proposer;
  readonly sent: Pick<SentBatches, 'largeIndex'>;
  readonly leaseReads: Pick<LeaseReads, 'mayRun' | 'coversSettings'>;
}

/** The commands that run a script. */
const runningScripts: readonly string[] = ['eval', 'evalsha', 'fcall'];

export class ReplicatedGroup implements Group {
  readonly hooks: Hooks;
  readonly health: Health;
  readonly spaceAdmission: SpaceAdmission;
  private readonly currentStatus: CurrentStatus;
  private readonly admission: Admission;
  private readonly facts: CurrentReadFacts;
  private readonly afterPause: PauseGuard;
  private readonly memoryRefusals: MemoryRefusals;
  /** The threshold for both the PauseGuard and a follower's `isCurrent`. */
  private readonly pauseMsMax: number;
  private readonly followerWrites: () => string;
  private readonly readConsistency: () => ReadConsistency;
  /** The calls of replicaAnswer() that are waiting for any peer to respond. */
  private readonly answerWaits: (() => void)[] = [];

  constructor(private readonly options: ReplicatedGroupOptions) {
    const { clock, settings, state, consensus, signal, level, hooks, queue, reads } = options;
    this.hooks = hooks;
    this.health = options.health;
    this.followerWrites = settings.watch('follower-writes');
    this.readConsistency = settings.watch('read-consistency') as () => ReadConsistency;
    this.pauseMsMax = settings.number('election-timeout-ms') / 2;
    this.afterPause = new PauseGuard({
      clock,
      pauseMs: this.pauseMsMax,
      answeredTicks: () => consensus.core!.answeredAgeTicks,
      onSure: () => signal.changed(),
    });
    this.memoryRefusals = new MemoryRefusals({ clock, group: this, signal });
    const { freshness, leaseReads, health } = options;
    this.currentStatus = new CurrentStatus({ state, consensus, health, freshness, leader: this });
    this.spaceAdmission = new SpaceAdmission({ state, consensus, space: health.space });
    this.admission = new Admission({ state, level, hooks, space: this.spaceAdmission });
    this.facts = new CurrentReadFacts({
      state,
      consensus,
      level,
      freshness,
      queue,
      readBatch: reads.readBatch,
      leaseReads,
      status: this.currentStatus,
      forwards: (origin) => this.forwards(origin),
      readConsistency: this.readConsistency,
      replicaReads: settings.watch('replica-reads'),
      maxStalenessMs: settings.watch('max-staleness-ms'),
    });
  }

  get status(): NodeStatus {
    return this.currentStatus.peek();
  }

  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const refusal = this.admit(origin, spec, args);
    if (refusal === 'not-leader' && this.forwardsWrite(origin, spec))
      return this.forward(origin, spec, args);
    if (refusal !== null) return refusal;
    // No trigger can add a command to a batch that is already full.
    if (!this.options.proposer.write(origin, spec, args)) return null;
    const { triggers } = this.hooks;
    for (let at = 0; at < triggers.length; at++)
      triggers[at]!.afterWrite(spec, args, origin.database);
    return null;
  }

  writeAsLeader(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const refusal = this.admit(origin, spec, args);
    if (refusal === null) this.options.proposer.write(origin, spec, args);
    return refusal;
  }

  /** Returns null if this node can add the write to its log now. */
  private admit(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    this.options.reads.readBatch.run();
    const refusal =
      this.currentStatus.get().writes ?? this.admission.write(spec, args, origin.database);
    if (refusal !== null) return refusal;
    // If the whole cluster works at the newest level, no command can need a higher one.
    return this.isNewestLevel || this.raiseLevel(spec, args) ? null : 'overloaded';
  }

  get isNewestLevel(): boolean {
    return this.level === this.options.level.own;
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
    if (!runningScripts.includes(spec.name) || reachable <= this.level) return needed;
    const named = state.machine.scripts.levelOf(spec.name, args.text(1));
    return Math.max(needed, Math.min(reachable, named));
  }

  writeRefusal(spec: SpecBase, args: Args, origin?: Origin): Refusal | null {
    const refusal =
      this.currentStatus.get().writes ?? this.admission.write(spec, args, origin?.database);
    if (refusal !== 'not-leader' || !this.forwardsWrite(origin, spec)) return refusal;
    return this.options.level.refusal(spec, args) ?? this.spaceAdmission.write(spec, args);
  }

  read(origin: Origin, spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null {
    const { reads } = this.options;
    reads.readBatch.runIfInterleaved(origin);
    const path = chooseReadPath(this.facts.of(origin, spec, args));
    switch (path) {
      case 'now':
        reads.answerNow(origin, spec, args);
        return null;
      case 'when-applied':
      case 'when-confirmed':
        reads.push(origin, spec, args, path === 'when-applied');
        return null;
      default:
        return path;
    }
  }

  private forwards(origin?: Origin): boolean {
    return this.followerWrites() === 'forward' || origin?.forwardsToLeader?.() === true;
  }

  /**
   * Returns true if this node forwards the write. SCRIPT LOAD and SCRIPT FLUSH are always
   * forwarded, because they aren't writes in Redis, so clients send them to every node.
   */
  private forwardsWrite(origin: Origin | undefined, { container }: SpecBase): boolean {
    return container === 'script' || this.forwards(origin);
  }

  /**
   * Forwards a write to the leader. The leader copies batches into the log without repeating most
   * of the checks, so this node makes them, and replies when it applies the entry (SentBatches).
   */
  private forward(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    const { level, view, consensus, proposer } = this.options;
    const tooNew = level.refusal(spec, args);
    if (tooNew !== null) return tooNew;
    const leader = consensus.leader!;
    if (!view.isConnected(leader)) return 'no-leader';
    const raisesLevel = !this.isNewestLevel && this.levelFor(spec, args) > this.level;
    // The command needs a higher cluster level, and a leader that runs another release may not be
    // able to raise it. Send the client to the leader instead.
    if (raisesLevel && view.level(leader) !== level.own) return 'not-leader';
    const { forwarding } = this.status;
    if (forwarding !== null) return forwarding;
    // Check the level here, or the leader would refuse the whole batch, including others' commands.
    const held = raisesLevel ? level.writeRefusal(spec, args) : null;
    const lack = held ?? this.admission.memory(spec, args, origin.database);
    const refusal =
      this.memoryRefusals.confirmRefusal(origin, lack) ?? this.spaceAdmission.write(spec, args);
    if (refusal !== null) return refusal;
    if (!proposer.maySend) return 'overloaded';
    proposer.sendWrite(origin, spec, args, raisesLevel);
    return null;
  }

  /** The reason why this node can't log followers' batches now, or null if it can. */
  get batchRefusal(): Refusal | null {
    return this.currentStatus.get().batches ?? this.admission.batch();
  }

  defer(origin: Origin, bytes: Uint8Array): void {
    const { queue, reads, proposer } = this.options;
    reads.readBatch.run();
    if (origin.pending === 0) origin.reply.raw(bytes);
    else queue.pushReply(origin, bytes);
    proposer.scheduleIterationEnd();
  }

  catchUp(): Promise<boolean> {
    const { consensus, state, queue, reads } = this.options;
    if (consensus.driver === null || state.loading || state.isWrong || queue.isFull)
      return Promise.resolve(false);
    return new Promise((resolve) =>
      reads.pushCatchUp((isSure) =>
        resolve(isSure && !state.isWrong && !this.keyspace().isReleased),
      ),
    );
  }

  get hasLeasedSettings(): boolean {
    if (!allowsLease(this.readConsistency(), this.isLeader)) return false;
    const { reads, localReads, logins } = this.currentStatus.get();
    const isServing = reads === null && localReads === null && logins === 'confirmed';
    return isServing && this.options.leaseReads.coversSettings();
  }

  tick(): void {
    this.afterPause.tick();
    this.options.freshness.tick();
  }

  roleChanged(): void {
    this.afterPause.clear();
  }

  /**
   * True if this leader has applied the cluster's first settings, such as `maxmemory`, and all
   * changes of users that earlier leaders acknowledged, has reached a level that it serves, and
   * knows the time of the log.
   */
  get hasAppliedSettings(): boolean {
    const { users, state, consensus } = this.options;
    if (state.hasOldLevel) return false;
    return users.known && state.machine.settingsInitialised && consensus.hasTime;
  }

  /** True while operations for the leader must wait. */
  get isHeld(): boolean {
    return this.wasHeld || (this.isLeader && this.afterPause.isUnsure);
  }

  /** Like `isHeld`, but doesn't read the clock to look for a new pause. */
  get wasHeld(): boolean {
    const { holds, proposer } = this.options;
    if (holds.isActive) return true;
    // A new leader may still have writes that it forwarded to its predecessor. They must settle
    // first, or a connection's later writes could overtake them.
    return this.isLeader && (this.afterPause.wasUnsure || proposer.hasSent);
  }

  get isLeader(): boolean {
    return this.options.consensus.isLeader;
  }

  get commandMemory(): CommandMemory {
    return this.options.commandMemory;
  }

  get forwardedBytes(): number {
    return this.options.queue.receivedBytes;
  }

  get largeForwardIndex(): number {
    return this.options.sent.largeIndex;
  }

  get level(): number {
    return this.options.state.machine.level;
  }

  leader(): NodeAddress | null {
    const { consensus, view } = this.options;
    return consensus.leader === null ? null : view.address(consensus.leader);
  }

  nodes(): readonly ClusterNode[] {
    const { consensus, view, health } = this.options;
    return view
      .nodes(consensus.core)
      .map((node) => ({ ...node, health: node.self ? health.own : health.of(node.id) }));
  }

  onChange(run: () => void): void {
    this.options.signal.watch(run);
  }

  replicateNow(): void {
    this.options.consensus.driver?.act((core) => core.replicateNow());
  }

  replicaAnswer(): Promise<void> {
    this.replicateNow();
    return new Promise((resolve) => {
      this.answerWaits.push(resolve);
    });
  }

  peerAnswered(): void {
    if (this.answerWaits.length === 0) return;
    for (const resolve of this.answerWaits.splice(0)) resolve();
  }

  get appliedIndex(): number {
    return this.options.state.machine.appliedIndex;
  }

  get clockMs(): number {
    return this.options.executor.clockMs;
  }

  keyspace(): StreamedView {
    return this.options.state.machine.keyspace;
  }

  get isFull(): boolean {
    const { keyspace } = this.options.state.machine;
    return !keyspace.isReleased && !keyspace.canMakeRoom();
  }

  untilKeys(): Promise<void> {
    return this.options.state.untilKeys();
  }

  get state(): FeatureState {
    return this.options.state.machine;
  }

  get usersMark(): number {
    return this.options.users.mark;
  }

  get isCurrent(): boolean {
    if (this.isLeader) return !this.afterPause.isUnsure;
    return this.isFreshWithin(this.pauseMsMax);
  }

  isFreshWithin(ms: number): boolean {
    return this.options.freshness.isWithin(ms);
  }
}
