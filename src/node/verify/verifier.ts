/**
 * Coordinates the consistency checks that find a replica whose data has diverged. On the leader, it
 * decides when a check is due and logs the verdict. On every node, it requests a check when there
 * is reason for doubt, and acts on the verdict by going out of service, repairing or returning.
 */

import { storageFault } from '../../errors.js';
import type { PeerRpc, RpcHandlers } from '../../group/peer-rpc.js';
import {
  type CheckAnswer,
  type CheckRequest,
  isNodeOut,
  type NodeVerdict,
  openDisputeOf,
  parseVerification,
  staysOut,
  type Verification,
  verificationSetting,
} from '../../group/verification.js';
import type { Logger } from '../../log.js';
import type { Clock, Trust } from '../../ports.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import { version } from '../../version.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Health } from '../health/health.js';
import { nodeLimits } from '../limits.js';
import type { ReplicatedSettings } from '../shared-settings/replicated-settings.js';
import type { Snapshotter } from '../snapshots/snapshotter.js';
import type { UndoKeeper } from '../snapshots/undo-keeper.js';
import type { ViewLimiter } from '../snapshots/view-limiter.js';
import { CheckRound, type DigestAnswer, graceTimeouts } from './check-round.js';
import { trackDispute } from './disputes.js';
import { type Mismatch, needsCheck } from './mismatches.js';
import { OwnDigest } from './own-digest.js';
import { Repair, type RepairRequest } from './repair.js';
import { SummaryComparer } from './summary-comparer.js';
import { judge, mayRepair } from './verdict.js';

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Returns false while a check should wait for the node. */
    'check-prepare': { params: null; result: boolean };
    /** Takes the log index of a check. */
    'check-digest': { params: LogIndex; result: DigestAnswer };
    /** Repeated until the leader's snapshot arrives. Returns false if none is coming. */
    repair: { params: RepairRequest; result: boolean };
  }
}

/** The verifier's dependencies, apart from the components that run the log. */
export interface VerifierHost {
  readonly id: NodeId;
  readonly incarnation: string;
  readonly clusterId: () => string | null;
  readonly peerRpc: PeerRpc;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly electionTimeoutMs: number;
  /** 0 means that checks are made only on request. */
  readonly verifyIntervalMs: () => number;
  readonly trust: Trust;
  readonly saveTrust: (trust: Trust) => Promise<void>;
}

export interface VerifierOptions extends VerifierHost {
  readonly state: AppliedState;
  readonly consensus: Consensus;
  readonly sharedSettings: Pick<ReplicatedSettings, 'onSettings' | 'propose'>;
  readonly health: Pick<Health, 'verdictChanged' | 'ailment'>;
  readonly memory: { readonly cowBytesMax: number };
  readonly snapshotter: Snapshotter;
  readonly viewLimiter: ViewLimiter;
  readonly undo: Pick<UndoKeeper, 'keepReplaced' | 'disputeCleared'>;
}

export class Verifier {
  readonly digest: OwnDigest;
  readonly summaries: SummaryComparer;
  private readonly repair: Repair;
  private readonly startedMs: number;
  private result: Verification | null = null;
  private trust: Trust;
  private saved: Promise<void> = Promise.resolve();
  /** The index of the snapshot that the current state was loaded from. */
  private loadedIndex: LogIndex = 0;
  /**
   * False if the last snapshot received wasn't newer than an earlier one. It is then unclear which
   * peer sent the snapshot on disk, so no sender is recorded.
   */
  private hasOneSender = false;
  /** This node wants a check later than `index`, and may next ask for one at `askAtMs`. */
  private suspected = { index: 0, askAtMs: Number.NEGATIVE_INFINITY };
  /**
   * For each kind of request to this leader, the index that the check must come after, or -1.
   * `urgent` skips the rest between checks, and `clearing` is an operator's request to clear a
   * dispute.
   */
  private readonly requested = { urgent: -1, other: -1, clearing: -1 };
  /** The newest mismatch that this node has found, or that a follower has reported to it. */
  private mismatch: Mismatch | null = null;
  private faultLoggedMs = Number.NEGATIVE_INFINITY;
  private isChecking = false;
  /** Until this time, the leader doesn't start a requested check unless it is urgent. */
  private restsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: VerifierOptions) {
    const { state, sharedSettings, clock } = options;
    this.digest = new OwnDigest(options);
    this.summaries = new SummaryComparer(options, (mismatch) => {
      this.mismatch = mismatch;
      this.suspected.askAtMs = Number.NEGATIVE_INFINITY;
    });
    this.repair = new Repair(options);
    this.trust = options.trust;
    this.startedMs = clock.monotonicMs();
    sharedSettings.onSettings((changed) => {
      if (changed?.has(verificationSetting) !== false) this.takeResult(changed !== null);
    });
    state.onReplaced(() => {
      state.machine.scripts.onFault = this.scriptFailed;
      this.loadedIndex = state.machine.appliedIndex;
      // A copy doesn't count as a witness until it has been checked, so request a check. Give the
      // node time to catch up first, unless it is out.
      const askAtMs = clock.monotonicMs() + (state.isWrong ? 0 : nodeLimits.checkGapMs);
      this.suspected = { index: this.trust.copiedIndex, askAtMs };
    });
  }

  /** Handles an internal error in a script, which may have succeeded on the other nodes. */
  private readonly scriptFailed = (error: unknown): void => {
    const { state, clock, logger } = this.options;
    const index = state.machine.appliedIndex + 1;
    this.suspected.index = index;
    if (clock.monotonicMs() - this.faultLoggedMs < nodeLimits.checkGapMs) return;
    this.faultLoggedMs = clock.monotonicMs();
    this.suspected.askAtMs = this.faultLoggedMs;
    logger.error({ err: error, index }, 'internal error in a script: please report it');
  };

  /** Called right after a check's entry has been applied. */
  checkApplied(): void {
    this.digest.begin(this.trust);
  }

  /**
   * Saves this node's state before a snapshot replaces it, if it may be the last correct copy. The
   * received state is consulted too, because it may contain a verdict that this node missed.
   */
  async keepIfDifferent(received: Pick<StateMachine, 'clusterSetting'>): Promise<void> {
    const { undo, state, clusterId, incarnation } = this.options;
    const newest = parseVerification(received.clusterSetting(verificationSetting), clusterId());
    const { copiedIndex, wrongIndex } = this.trust;
    const isDisputed = (result: Verification | null) => {
      const ownVerdict = result?.nodes.find((each) => each.incarnation === incarnation);
      return ownVerdict !== undefined && openDisputeOf(result!, ownVerdict) > copiedIndex;
    };
    if (!state.machine.settingsInitialised) return;
    if (isDisputed(this.result) || isDisputed(newest)) await undo.keepReplaced('disputed');
    else if (state.isWrong || isNodeOut(newest, incarnation, wrongIndex))
      await undo.keepReplaced('outvoted');
  }

  /** Call it before a peer's snapshot becomes the newest one on disk. */
  willCopy(index: LogIndex): Promise<void> {
    const { copiedIndex } = this.trust;
    this.hasOneSender = index > copiedIndex;
    return this.save({ copiedIndex: Math.max(index, copiedIndex), copiedFrom: null });
  }

  /** Call it when that snapshot has replaced the state, with the incarnation of its sender. */
  copied(index: LogIndex, copiedFrom: string | null): void {
    if (this.hasOneSender && index === this.trust.copiedIndex)
      this.saveOrFail({ copiedFrom }, 'the sender of a snapshot');
  }

  /** Compares summaries, drives a repair, and requests or starts checks. Call it regularly. */
  check(): void {
    const { state, consensus } = this.options;
    if (state.loading || state.hasOldLevel) return;
    this.summaries.check();
    const { own } = this;
    const mayReturn = own?.isOut === true && !staysOut(own);
    const { copiedIndex } = this.trust;
    const isRepaired =
      mayReturn && copiedIndex > own.differedIndex && this.loadedIndex >= copiedIndex;
    this.repair.check(mayReturn && !isRepaired);
    const checkedIndex = this.result?.index ?? 0;
    if (isRepaired && checkedIndex < copiedIndex) this.request(copiedIndex, true);
    else if ((mayReturn || this.isInDoubt) && !this.repair.isActive)
      this.request(checkedIndex, false);
    else if (this.suspected.index > checkedIndex) this.request(this.suspected.index, false);
    else if (this.isMismatchDue)
      this.request(this.mismatch!.through, false, this.mismatch!.suspects);
    // The pending requests refer to indexes in this node's log, which a new leader may truncate. So
    // forget them unless this node leads. Nodes repeat their requests anyway.
    if (!consensus.isLeader) Object.assign(this.requested, { urgent: -1, other: -1, clearing: -1 });
    if (this.isReadyLeader && !this.isChecking && this.isDue(checkedIndex)) void this.runRound();
  }

  stop(): Promise<unknown> {
    this.digest.stop();
    return Promise.allSettled([this.saved]);
  }

  readonly rpcHandlers: RpcHandlers = {
    'check-prepare': () => this.prepare(),
    'check-digest': (index) => this.reportDigest(index),
    'entry-summary': (range) => this.summaries.answer(range),
    'check-request': (request) => (this.isReadyLeader ? this.takeRequest(request) : undefined),
    repair: (request) => (this.isReadyLeader ? this.serveRepair(request) : undefined),
  };

  /** A new leader may not know the latest result until it has applied an entry of its own term. */
  private get isReadyLeader(): boolean {
    const { consensus } = this.options;
    return consensus.isLeader && consensus.driver!.hasAppliedCurrentTerm;
  }

  private serveRepair(request: RepairRequest): boolean {
    const node = this.result?.nodes.find(({ id }) => id === request.node);
    return mayRepair(this.own, node) && this.repair.serve(request);
  }

  /**
   * A node with a hung disk claims to be ready, because its snapshot may never finish and mustn't
   * hold up the check for the others.
   */
  private prepare(): boolean {
    const { health, electionTimeoutMs } = this.options;
    const isReady = this.digest.prepare(graceTimeouts * electionTimeoutMs);
    return isReady || health.ailment === 'hung-disk';
  }

  /** This node's verdict in the latest check. */
  private get own(): NodeVerdict | undefined {
    const { id, incarnation } = this.options;
    return this.result?.nodes.find((each) => each.id === id && each.incarnation === incarnation);
  }

  /**
   * True if the check that this node requested was inconclusive because some node couldn't be
   * checked, for example because it was down.
   */
  private get isInDoubt(): boolean {
    const { own, result, suspected } = this;
    if (own === undefined || own.result === 'equal' || own.isOut) return false;
    const wasIncomplete = result!.nodes.some((each) => each.result === 'not checked');
    return wasIncomplete && suspected.index > own.provenIndex;
  }

  private get isMismatchDue(): boolean {
    const { mismatch, result } = this;
    const { clock, verifyIntervalMs } = this.options;
    return mismatch !== null && needsCheck(mismatch, result, clock.wallMs(), verifyIntervalMs());
  }

  private save(change: Partial<Trust>): Promise<void> {
    this.trust = { ...this.trust, ...change };
    this.saved = this.saved.then(() => this.options.saveTrust(this.trust));
    return this.saved;
  }

  private saveOrFail(change: Partial<Trust>, what: string): void {
    this.save(change).catch((error: unknown) =>
      this.options.consensus.driver!.fail(storageFault(error, `${what} could not be stored`)),
    );
  }

  /** `isEntry` is false if the result came with a snapshot. */
  private takeResult(isEntry: boolean): void {
    const { state, health, clusterId, incarnation, logger } = this.options;
    const before = this.result;
    this.result = parseVerification(state.machine.clusterSetting(verificationSetting), clusterId());
    const { own, result } = this;
    if (result?.clearedIndex !== undefined) this.options.undo.disputeCleared(result.clearedIndex);
    if (own?.isOut && own.differedIndex > this.trust.wrongIndex) {
      const text =
        "this node's data differs from the majority's, so it has stopped serving clients. The " +
        "cause may be this machine's memory or a bug in tgcache, so please report it with every " +
        "node's log and Node.js version";
      if (!state.isWrong) logger.error({ index: own.differedIndex }, text);
      this.saveOrFail({ wrongIndex: own.differedIndex }, 'the result of a check');
    }
    const isWrong = isNodeOut(result, incarnation, this.trust.wrongIndex);
    if (isWrong !== state.isWrong) {
      state.isWrong = isWrong;
      health.verdictChanged();
      if (!isWrong && !state.loading) logger.info({}, "this node's data has been repaired");
    }
    const wasOut = (id: NodeId) => before?.nodes.some((each) => each.id === id && each.isOut);
    if (isEntry && result?.nodes.some(({ id, isOut }) => isOut && !wasOut(id)))
      state.distrustReaders();
  }

  private request(after: LogIndex, isUrgent: boolean, suspects?: readonly NodeId[]): void {
    const { peerRpc, clock, electionTimeoutMs } = this.options;
    if (clock.monotonicMs() < this.suspected.askAtMs) return;
    this.suspected.askAtMs = clock.monotonicMs() + electionTimeoutMs;
    void peerRpc.callLeader('check-request', { after, isUrgent, ...(suspects && { suspects }) });
  }

  private takeRequest(request: CheckRequest): CheckAnswer {
    const { lastLogIndex } = this.options.consensus.core!;
    const after = Math.min(request.after ?? lastLogIndex, lastLogIndex);
    const kind = request.isUrgent ? 'urgent' : 'other';
    // A check that is still running may change whether the mismatch needs another one.
    if (request.suspects !== undefined)
      this.mismatch = { through: after, suspects: request.suspects };
    else this.requested[kind] = Math.max(this.requested[kind], after);
    if (request.clears) this.requested.clearing = Math.max(this.requested.clearing, after);
    return { after, result: (this.result?.index ?? 0) > after ? this.result : null };
  }

  private isDue(checkedIndex: LogIndex): boolean {
    const { clock, consensus, verifyIntervalMs } = this.options;
    if (this.requested.urgent >= checkedIndex) return true;
    if (consensus.core!.configuration.members.length < 2) return false;
    const nowMs = clock.monotonicMs();
    const isWanted = this.requested.other >= checkedIndex || this.isMismatchDue;
    if (isWanted && nowMs >= this.restsUntilMs) return true;
    const intervalMs = verifyIntervalMs();
    const isSettled = nowMs - this.startedMs >= Math.min(intervalMs, nodeLimits.firstCheckMs);
    const ageMs = Math.abs(clock.wallMs() - (this.result?.atMs ?? 0));
    return intervalMs > 0 && isSettled && ageMs >= intervalMs;
  }

  private async runRound(): Promise<void> {
    const { id, peerRpc, clock, consensus, sharedSettings, logger } = this.options;
    this.isChecking = true;
    const fromMs = clock.monotonicMs();
    const collected = await new CheckRound({
      ...this.options,
      prepare: async (to) => (to === id ? this.prepare() : peerRpc.call(to, 'check-prepare', null)),
      fetchDigest: async (to, index) =>
        to === id ? this.reportDigest(index) : peerRpc.call(to, 'check-digest', index),
      isConnected: (to) => to === id || peerRpc.isConnected(to),
    }).run();
    if (collected !== null) {
      const { configuration } = consensus.core!;
      const about = { clusterId: this.options.clusterId()!, atMs: Math.floor(clock.wallMs()) };
      const judged = judge({ ...collected, ...about, configuration }, this.result);
      const { clearing } = this.requested;
      const clears = (this.result?.index ?? 0) <= clearing && clearing < judged.index;
      const result = trackDispute(judged, this.result, collected.reports, clears);
      const results = Object.fromEntries(result.nodes.map((node) => [node.id, node.result]));
      if ((await sharedSettings.propose([[verificationSetting, JSON.stringify(result)]])) === null)
        logger.info({ index: result.index, results }, 'finished a consistency check');
      const nowMs = clock.monotonicMs();
      const restMs = nodeLimits.checkPauseFactor * (nowMs - fromMs);
      this.restsUntilMs = nowMs + Math.max(nodeLimits.checkGapMs, restMs);
    }
    this.isChecking = false;
  }

  private reportDigest(index: LogIndex): DigestAnswer {
    const { state, incarnation } = this.options;
    const { appliedIndex } = state.machine;
    const about = { version, incarnation, appliedIndex };
    const { last } = this.digest;
    if (last?.index === index) return { ...about, found: last.found };
    if (this.repair.isActive) return { ...about, found: 'it is being repaired' };
    const found = appliedIndex < index ? null : 'it has restarted or loaded a snapshot';
    return { ...about, found };
  }
}
