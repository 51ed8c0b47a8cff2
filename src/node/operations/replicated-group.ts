/** Implements the server's Group. It passes writes to write-path.ts, and routes each read. */

import type { ClusterNode, NodeAddress } from '../../group/cluster-node.js';
import type { Group, Refusal, SessionReadSpec } from '../../group/group.js';
import type { NodeStatus } from '../../group/node-status.js';
import type { Origin } from '../../group/origin.js';
import type { CommandMemory } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import type { Settings } from '../../settings/settings.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import type { KeyspaceSpec, SpecBase } from '../../statemachine/api/specs.js';
import type { FeatureState } from '../../statemachine/state-machine.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import type { PeerAnswers } from '../consensus/peer-answers.js';
import type { Health } from '../health/health.js';
import type { ClusterView } from '../members/cluster-view.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import type { CurrentStatus } from './current-status.js';
import type { Freshness } from './freshness.js';
import type { Hooks } from './hooks.js';
import type { LeaseReads } from './lease-reads.js';
import type { OperationQueue } from './operation-queue.js';
import type { PauseGuard } from './pause-guard.js';
import type { Proposer } from './proposer.js';
import type { ReadExecutor } from './read-executor.js';
import { CurrentReadFacts } from './read-facts.js';
import { allowsLease, chooseReadPath, type ReadConsistency } from './read-path.js';
import type { SentBatches } from './sent-batches.js';
import type { WaitingReads } from './waiting-reads.js';
import type { WritePath } from './write-path.js';

export interface ReplicatedGroupOptions {
  readonly settings: Settings;
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly signal: ChangeSignal;
  readonly peerAnswers: Pick<PeerAnswers, 'next'>;
  readonly hooks: Hooks;
  readonly freshness: Freshness;
  readonly health: Health;
  readonly commandMemory: CommandMemory;
  readonly view: ClusterView;
  readonly level: ClusterLevel;
  readonly users: Pick<CurrentUsers, 'mark'>;
  readonly executor: Pick<ReadExecutor, 'clockMs'>;
  readonly queue: OperationQueue;
  readonly reads: WaitingReads;
  readonly writes: WritePath;
  readonly status: CurrentStatus;
  readonly afterPause: Pick<PauseGuard, 'isUnsure'>;
  /** The threshold for a follower's `isCurrent`. */
  readonly pauseMsMax: number;
  readonly proposer: Pick<Proposer, 'scheduleIterationEnd'>;
  readonly sent: Pick<SentBatches, 'largeIndex'>;
  readonly leaseReads: Pick<LeaseReads, 'mayRun' | 'coversSettings'>;
}

export class ReplicatedGroup implements Group {
  readonly hooks: Hooks;
  readonly health: Health;
  private readonly facts: CurrentReadFacts;
  private readonly readConsistency: () => ReadConsistency;

  constructor(private readonly options: ReplicatedGroupOptions) {
    const { settings, reads, writes } = options;
    this.hooks = options.hooks;
    this.health = options.health;
    this.readConsistency = settings.watch('read-consistency') as () => ReadConsistency;
    this.facts = new CurrentReadFacts({
      ...options,
      readBatch: reads.readBatch,
      forwards: (origin) => writes.forwards(origin),
      readConsistency: this.readConsistency,
      replicaReads: settings.watch('replica-reads'),
      maxStalenessMs: settings.watch('max-staleness-ms'),
    });
  }

  get status(): NodeStatus {
    return this.options.status.peek();
  }

  write(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    return this.options.writes.write(origin, spec, args);
  }

  writeAsLeader(origin: Origin, spec: KeyspaceSpec, args: Args): Refusal | null {
    return this.options.writes.writeAsLeader(origin, spec, args);
  }

  writeRefusal(spec: SpecBase, args: Args, origin?: Origin): Refusal | null {
    return this.options.writes.refusal(spec, args, origin);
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

  defer(origin: Origin, bytes: Uint8Array): void {
    const { queue, reads, proposer } = this.options;
    reads.readBatch.run();
    if (origin.pending === 0) origin.reply.raw(bytes);
    else queue.pushReply(origin, bytes);
    proposer.scheduleIterationEnd();
  }

  catchUp(): Promise<boolean> {
    const { consensus, state, queue, reads } = this.options;
    if (consensus.driver === null || state.loading || state.isWrong || queue.waiting.isFull)
      return Promise.resolve(false);
    return new Promise((resolve) =>
      reads.pushCatchUp((isSure) =>
        resolve(isSure && !state.isWrong && !this.keyspace().isReleased),
      ),
    );
  }

  get hasCurrentSettingsByLease(): boolean {
    if (!allowsLease(this.readConsistency(), this.isLeader)) return false;
    const status = this.options.status.get();
    const isRefusingReads = status.reads !== null || status.localReads !== null;
    if (isRefusingReads || status.logins !== 'confirmed') return false;
    return this.options.leaseReads.coversSettings();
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
    return this.options.peerAnswers.next();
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
    return !keyspace.isReleased && !keyspace.limits.canMakeRoom();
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
    if (this.isLeader) return !this.options.afterPause.isUnsure;
    return this.isFreshWithin(this.options.pauseMsMax);
  }

  isFreshWithin(ms: number): boolean {
    return this.options.freshness.isWithin(ms);
  }
}
