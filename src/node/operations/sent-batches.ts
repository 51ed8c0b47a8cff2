/**
 * Forwards a follower's writes to the leader, and tracks them until they are applied here. Each
 * batch travels in one numbered message, already encoded for the log. The leader records that
 * number in the entry (BatchMark), so this node can find its commands when it applies the entry,
 * and reply to its clients itself.
 *
 * A write must not be applied twice, so a batch is only resent after proof that it had no effect:
 * - The leader has refused it.
 * - An entry from a later term comes first. Leaders only log a batch in the term it was sent for.
 * - A later message from this process comes first. Leaders only log messages in order, so after a
 *   broken connection this node sends a probe, which is a message without commands. If the later
 *   message is an ordinary batch, it has overtaken the earlier ones, so they fail instead.
 *
 * Sent batches always precede unsent ones in the list, and were all sent in the same term. So each
 * client's commands take effect in order.
 *
 * The leader refuses a batch that was authorized against a different version of the ACL users than
 * its own. On a later tick, the batch is authorized against this node's current users and resent.
 * To keep other batches from overtaking it, all batches in flight use the same version, and nothing
 * is sent while the first one is refused.
 *
 * Nothing is sent while a snapshot is being received, because this node couldn't tell whether the
 * snapshot includes the batch's effects.
 */

import { closingErrors } from '../../client/refusal-texts.js';
import type { SendToPeer } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import { encodeForwardBatch, readBatchRefusal } from '../../codec/forwarding.js';
import { assert } from '../../errors.js';
import { usersChanging } from '../../group/refusals.js';
import { limits } from '../../limits.js';
import type { Clock, CommandMemory } from '../../ports.js';
import type { Entry, LogIndex, NodeId, Term } from '../../raft/types.js';
import {
  type BatchMark,
  batchRoomBytes,
  PayloadKind,
  PayloadReader,
  payloadHeaderBytes,
  restampBatch,
} from '../../statemachine/api/entries.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import { nodeLimits } from '../limits.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import type { Batch, BatchFailure } from './batch.js';
import { asError, lostReplies, type UncertainCounts } from './lost-operations.js';
import type { OperationQueue } from './operation-queue.js';
import { type WriteCheck, withoutRefused } from './without-refused.js';

export interface SentBatchesOptions {
  readonly queue: Pick<
    OperationQueue,
    'batchFailed' | 'batchesSkipped' | 'outcomeUnknown' | 'refuseWrite'
  >;
  readonly consensus: Consensus;
  readonly state: Pick<AppliedState, 'receivedBytes'> & {
    readonly machine: Pick<StateMachine, 'appliedIndex'>;
  };
  /** The ACL users against which this node authorizes commands. */
  readonly users: Pick<CurrentUsers, 'mark'>;
  readonly clock: Pick<Clock, 'endOfIteration'>;
  readonly randomU32: () => number;
  readonly memory: Pick<CommandMemory, 'giveBack'>;
  readonly isConnected: (node: NodeId) => boolean;
  readonly send: SendToPeer;
  /** True on a new leader once it may log commands of clients. */
  readonly mayLog: () => boolean;
  /** Returns how much of this node's writes a leader like it would keep unapplied. */
  readonly backlogBytesMax: () => number;
  /** Number of calls of tick() without progress after which the batches fail. */
  readonly timeoutTicks: number;
  /**
   * Signaled when there is space for more batches again. It is also signaled when a new leader has
   * no batches left, because its clients' later writes wait for that.
   */
  readonly signal: Pick<ChangeSignal, 'changed'>;
  readonly lost: Pick<UncertainCounts, 'note'>;
}

/** A version of the ACL users: their fingerprint, and the applied index at which it was taken. */
export interface UsersVersion {
  readonly mark: number;
  readonly index: LogIndex;
}

interface SentBatch {
  /** The operation queue's record of the batch, which has the origins that await its replies. */
  readonly segment: Batch;
  /** The encoded entry. Its timestamp is only filled in if this node ends up logging it itself. */
  payload: Uint8Array;
  /** The version of the users against which its commands were authorized. */
  users: UsersVersion;
  /** The number of its message, or 0 while it waits to be sent. */
  message: number;
  /** True if it could not be sent at once, or must be sent again. */
  hasWaited: boolean;
  /** True if the leader refused it because it has a different version of the users. */
  isRefused: boolean;
  /**
   * True if the leader must raise the cluster's level for it. Such a batch fails rather than waits,
   * because the next leader may run an older release.
   */
  readonly raisesLevel: boolean;
}

const unsentText = closingErrors.unforwarded;
const unsent = failure(unsentText);
const uncertain = failure(closingErrors.forwarded);
const unlogged: BatchFailure = { ...unsent, write: lostReplies.unlogged, isLeaderLost: false };
const overtaken: BatchFailure = {
  ...unlogged,
  write: asError("TRYAGAIN the command didn't reach the leader's log; it was not executed"),
};

export class SentBatches {
  /** True if no batch is in flight or waits to be sent. */
  isEmpty = true;
  /** See `Group.largeForwardIndex`. */
  largeIndex: LogIndex = 0;
  private readonly batches: SentBatch[] = [];
  /** Identifies this process in the log. It has 53 random bits, the most in a safe integer. */
  private readonly sender: number;
  private nextMessage = 1;
  /** The leader to which the sent batches went, and its term. */
  private target: NodeId | null = null;
  private term: Term = 0;
  /** The term of the newest leader that can no longer log anything. */
  private endedTerm: Term = 0;
  /** True if sent batches may not have reached the leader. */
  private isInDoubt = false;
  /** The probe's message number, or 0 if none is in flight. */
  private probe = 0;
  private bytes = 0;
  private waitedTicks = 0;
  private willSend = false;
  private isLogging = false;
  /** Newest entry that was searched for marks. */
  private searchedIndex: LogIndex = 0;
  private readonly reader = new PayloadReader();

  constructor(private readonly options: SentBatchesOptions) {
    const { randomU32 } = options;
    this.sender = (randomU32() % 2 ** 21) * 2 ** 32 + randomU32();
  }

  /** True if no more batches may wait. They have the same size limit as waiting reads. */
  get isFull(): boolean {
    return (
      this.batches.length >= nodeLimits.sentBatchesMax ||
      this.bytes >= nodeLimits.pendingReadBytesMax
    );
  }

  private get hasSent(): boolean {
    return this.batches.length > 0 && this.batches[0]!.message > 0;
  }

  /** This node's current version of the users. */
  get users(): UsersVersion {
    const { state, users } = this.options;
    return { mark: users.mark, index: state.machine.appliedIndex };
  }

  /** Sends a batch as soon as possible. */
  add(segment: Batch, payload: Uint8Array, users: UsersVersion, raisesLevel = false): void {
    if (this.isEmpty) this.waitedTicks = 0;
    const state = { message: 0, hasWaited: false, isRefused: false, raisesLevel };
    const batch: SentBatch = { segment, payload, users, ...state };
    this.batches.push(batch);
    this.isEmpty = false;
    this.bytes += payload.length;
    this.send();
    batch.hasWaited = batch.message === 0;
  }

  /** Sends the batches that wait, unless the outcome of earlier ones is in doubt. */
  private send(): void {
    const { consensus, state, isConnected } = this.options;
    const { core, leader } = consensus;
    if (this.isEmpty || core === null || leader === null || state.receivedBytes !== null) return;
    if (!this.hasSent) this.endDoubt();
    if (this.isInDoubt || (this.hasSent && this.term !== core.term)) return;
    if (consensus.isLeader) return this.logHere();
    if (core.term <= this.endedTerm || !isConnected(leader)) return;
    this.term = core.term;
    this.target = leader;
    this.dropAbandoned();
    const [first] = this.batches;
    for (const batch of this.batches) {
      if (batch.message > 0) continue;
      if (batch.hasWaited) this.checkAgain(batch);
      if (first!.isRefused || first!.users.mark !== batch.users.mark) return;
      const commands = batch.payload.subarray(payloadHeaderBytes);
      batch.message = this.sendTo(leader, commands, batch.users.mark);
      if (batch.message === 0) return;
    }
  }

  /**
   * Fails the writes that have waited and would need a higher level, or whose client has left,
   * because it may have sent them again elsewhere. Other clients' writes stay in their batch.
   */
  private dropAbandoned(): void {
    const waiting = this.batches.filter(({ message, hasWaited }) => message === 0 && hasWaited);
    for (const batch of waiting) {
      const origins = batch.segment.origins.filter((origin) => origin !== null);
      const gone = origins.filter(({ isGone }) => isGone === true);
      if (batch.raisesLevel || gone.length === origins.length) {
        this.options.queue.batchFailed(batch.segment, unsent);
        this.remove(this.batches.indexOf(batch), 1);
      } else if (gone.length > 0) {
        this.refuseWrites(batch, ({ isGone }) => (isGone === true ? unsentText : null));
        for (const origin of gone) origin.leaderLost?.();
      }
    }
  }

  /** Checks the commands of a batch again if users have changed while it waited. */
  private checkAgain(batch: SentBatch): void {
    const { users } = this;
    const { mark, index } = batch.users;
    if (mark === users.mark) return;
    this.refuseWrites(
      batch,
      (origin, spec, args) => origin.deniedSince?.(index, spec, args) ?? null,
    );
    batch.users = users;
  }

  private refuseWrites(batch: SentBatch, check: WriteCheck): void {
    const refuse = (at: number, error: string) =>
      this.options.queue.refuseWrite(batch.segment, at, asError(error));
    const payload = withoutRefused(batch.segment, batch.payload, check, refuse);
    this.bytes += payload.length - batch.payload.length;
    batch.payload = payload;
  }

  /** Returns the number of the message, or 0 if it was certainly not sent. */
  private sendTo(leader: NodeId, commands: Uint8Array, usersMark: number): number {
    const { sender, nextMessage: message, term } = this;
    const payload = encodeForwardBatch({ sender, message, term, usersMark }, commands);
    if (!this.options.send(leader, ...payload)) return 0;
    this.nextMessage++;
    return message;
  }

  private endDoubt(): void {
    this.isInDoubt = false;
    this.probe = 0;
  }

  /** Logs the batches that wait, because this node has become the leader. */
  private logHere(): void {
    const { consensus, randomU32, mayLog } = this.options;
    if (this.hasSent || this.isLogging || !mayLog()) return;
    // Taking a stamp first runs any skipped ticks, which may reenter this method.
    this.isLogging = true;
    this.dropAbandoned();
    const { batches } = this;
    for (const batch of batches) {
      this.checkAgain(batch);
      const { segment, payload } = batch;
      const stamp = consensus.stamp();
      restampBatch(payload, stamp, randomU32());
      const proposal = consensus.propose(payload, stamp, batchRoomBytes);
      if (proposal.ok) segment.markLoggedHere(proposal);
      else this.options.queue.batchFailed(segment, unlogged);
    }
    this.isLogging = false;
    this.remove(0, batches.length);
  }

  private sendSoon(): void {
    if (this.willSend) return;
    this.willSend = true;
    this.options.clock.endOfIteration(() => {
      this.willSend = false;
      this.send();
    });
  }

  /**
   * Searches an entry that is about to be applied for batches of this node, and sets their
   * position.
   */
  search(entry: Entry): void {
    if (entry.index <= this.searchedIndex) return;
    this.searchedIndex = entry.index;
    if (!this.hasSent) return;
    if (entry.term > this.term) return this.sendAgain(0);
    if (entry.kind !== 'command') return;
    const { reader } = this;
    reader.open(entry.data);
    const marks = reader.kind === PayloadKind.batch ? reader.marksOf(this.sender) : [];
    reader.close();
    for (const mark of marks) this.found(mark, entry);
  }

  private found({ message, first }: BatchMark, entry: Entry): void {
    this.waitedTicks = 0;
    if (message === this.probe) {
      this.endDoubt();
      return this.sendAgain(0);
    }
    const at = this.batches.findIndex((batch) => batch.message === message);
    // The batch has already timed out, and its clients have been answered.
    if (at < 0) return;
    const { segment, payload } = this.batches[at]!;
    segment.markFound(entry, first);
    if (this.fillsBacklog(payload)) this.largeIndex = entry.index;
    // The buffer can only be reused now, because until the batch arrived, the transport may have
    // been holding it.
    this.options.memory.giveBack(payload);
    for (const earlier of this.batches.slice(0, at)) {
      this.options.queue.batchFailed(earlier.segment, overtaken);
    }
    this.remove(0, at + 1);
  }

  private fillsBacklog({ length }: Uint8Array): boolean {
    return length > limits.movedEntryBytesMax && length >= this.options.backlogBytesMax();
  }

  private remove(from: number, count: number): void {
    const wasFull = this.isFull;
    for (const { payload } of this.batches.splice(from, count)) this.bytes -= payload.length;
    this.isEmpty = this.batches.length === 0;
    assert(!this.isEmpty || this.bytes === 0, 'bytes are counted without a batch');
    const { consensus, signal } = this.options;
    if ((wasFull && !this.isFull) || (this.isEmpty && consensus.isLeader)) signal.changed();
    if (!this.isEmpty && !this.hasSent) this.sendSoon();
  }

  /** Resends the batches from position `from` onward. They must be known to have had no effect. */
  private sendAgain(from: number): void {
    for (const batch of this.batches.slice(from)) {
      batch.message = 0;
      batch.hasWaited = true;
      batch.isRefused = false;
    }
    this.sendSoon();
  }

  /** @throws TgError PROTOCOL when the message is damaged. */
  refused(from: NodeId, reader: ByteReader): void {
    const { sender, message, error } = readBatchRefusal(reader);
    if (sender !== this.sender || from !== this.target) return;
    const at = this.batches.findIndex((batch) => batch.message === message);
    const isProbe = message === this.probe;
    if (at < 0 && !isProbe) return;
    if (error === null) this.endedTerm = this.term;
    if (isProbe) this.probe = 0;
    else if (error === null) this.sendAgain(at);
    else if (error === usersChanging) this.batches[at]!.isRefused = true;
    else {
      const { segment } = this.batches[at]!;
      this.options.queue.batchFailed(segment, { ...failure(error), isLeaderLost: false });
      this.remove(at, 1);
    }
  }

  leaderChanged(): void {
    if (!this.isEmpty) this.sendSoon();
  }

  peerDown(peer: NodeId): void {
    if (!this.hasSent || peer !== this.target) return;
    this.isInDoubt = true;
    this.probe = 0;
  }

  /**
   * Call it on every tick. The timeout is suspended during `inGracePeriod`, which is true while the
   * leader may be busy with a slow entry or this node lags. It keeps running while a snapshot is
   * being received, because that may take much longer.
   */
  tick(inGracePeriod: boolean): void {
    if (this.isEmpty) return;
    if (!inGracePeriod || this.options.state.receivedBytes !== null) this.waitedTicks++;
    if (this.waitedTicks > this.options.timeoutTicks) return this.giveUp();
    if (this.isInDoubt && this.hasSent) this.sendProbe();
    const sent = this.batches.filter(({ message }) => message > 0);
    if (sent.length > 0 && sent.every(({ isRefused }) => isRefused)) this.sendAgain(0);
    this.send();
  }

  /** Fails all batches, because this node will not learn their outcome in time. */
  giveUp(): void {
    if (this.isEmpty) return;
    this.failReadsBeforeSent();
    this.failAll();
  }

  private sendProbe(): void {
    const { consensus, isConnected, users } = this.options;
    const { leader, core } = consensus;
    const isSameTerm = core?.term === this.term && this.term > this.endedTerm;
    if (this.probe > 0 || leader === null || leader !== this.target || !isSameTerm) return;
    if (isConnected(leader)) this.probe = this.sendTo(leader, new Uint8Array(0), users.mark);
  }

  /** Call it when a snapshot has replaced the state. It may contain the effects of sent batches. */
  stateReplaced(): void {
    const { queue, state, lost } = this.options;
    const { appliedIndex } = state.machine;
    const isUnsearched = appliedIndex > this.searchedIndex;
    // A read that precedes a sent write on its connection must fail, because the snapshot may
    // already include that write. Do this first, because failing any batch makes the queue run the
    // reads that are waiting.
    if (isUnsearched) this.failReadsBeforeSent();
    lost.note(this.term, queue.batchesSkipped(appliedIndex, uncertain));
    if (!isUnsearched) return;
    this.searchedIndex = appliedIndex;
    // Later commands of the same clients must not overtake those with an unknown outcome.
    if (this.hasSent) this.failAll();
  }

  private failReadsBeforeSent(): void {
    for (const { segment } of this.batches.filter(mayTakeEffect)) {
      this.options.queue.outcomeUnknown(segment, uncertain.read);
    }
  }

  private failAll(): void {
    const { queue, lost } = this.options;
    const batches = [...this.batches];
    for (const batch of batches) {
      const isUncertain = mayTakeEffect(batch);
      if (isUncertain) lost.note(this.term, batch.segment.commands);
      queue.batchFailed(batch.segment, isUncertain ? uncertain : unsent);
    }
    this.remove(0, batches.length);
  }
}

const mayTakeEffect = ({ message, isRefused }: SentBatch) => message > 0 && !isRefused;

function failure(text: string): BatchFailure {
  return { write: asError(text), read: lostReplies.read, isLeaderLost: true };
}
