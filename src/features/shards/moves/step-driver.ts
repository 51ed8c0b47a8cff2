/**
 * Drives one migration step on the source's leader: announces it to the target, copies the keys,
 * and hands the slots over. A step is never resumed. After any failure, mover.ts settles it and
 * starts a new step, which copies the slots again.
 */
import type { Server } from '../../../server/server.js';
import { jsonText } from '../../../statemachine/api/links.js';
import {
  Answer,
  type BatchHead,
  type Giving,
  movedDeadlines,
  slotOf,
  slotOfElements,
  slotTable,
} from '../../../statemachine/api/shards.js';
import type { Handed } from '../../../statemachine/api/waiting.js';
import { shardLimits } from '../limits.js';
import type { PeerConnection } from '../peers/peer-connections.js';
import type { StepPhase } from '../shapes/shards.js';
import { expected, ShardError, type ShardLog } from '../shard-log.js';
import { SlotCopy } from './slot-copy.js';
import { checkTarget, MoveFailure, matchLevel } from './target-check.js';

export interface DriverParts
  extends Pick<
    Server,
    | 'group'
    | 'sharedSettings'
    | 'clock'
    | 'listeners'
    | 'live'
    | 'settings'
    | 'extensions'
    | 'report'
  > {
  readonly log: ShardLog;
}

const targetIsFull =
  'OOM the keys do not fit into the target: raise its maxmemory, maxkeys or memory-limit, or use ' +
  '--evict';
const protectedDoNotFit =
  'OOM keys that may not be evicted do not fit into the target: raise its maxmemory, maxkeys or ' +
  'memory-limit';
const unreadJobs = 'a client has not read the job that it was given';
const waits: Partial<Record<StepPhase, string>> = {
  'awaiting-deletion': 'the target still has old keys of the slots',
  'awaiting-jobs': unreadJobs,
};
/**
 * How often a handover checks whether it can send its final batch (see `sendLastChanges`). This is
 * also the first delay in `awaitUnreadJobs`.
 */
const pollMs = 2;

export class StepDriver {
  phase: StepPhase = 'announcing';
  /** Unix time in ms at which the target last stored a batch, or 0. */
  progressMs = 0;
  private sentBytes = 0;
  private batches = 0;
  private batchBytesMax = 0;
  private copy: SlotCopy | null = null;
  private readonly inFlight: Promise<string | ShardError>[] = [];
  /** One byte per hash slot, which is 1 for the slots of this step. */
  private readonly isMoving: Uint8Array;
  /** How far the wall clock was ahead of the log's clock when the step began. */
  private readonly wallAheadMs: number;
  /** The settings that decide which keys may be evicted, as they were when the step began. */
  private readonly protection: string;
  /** This shard's level when the step began. */
  private readonly level: number;

  constructor(
    private readonly parts: DriverParts,
    private readonly target: PeerConnection,
    readonly giving: Giving,
    /** Whether the target may evict keys to make space for the migrating ones (--evict). */
    private readonly mayEvict: boolean,
    private readonly handOvers: { readonly isPaused: boolean },
  ) {
    this.protection = parts.group.state.shards.facts.protection;
    this.level = parts.group.level;
    this.isMoving = slotTable(giving.slots);
    this.wallAheadMs = parts.group.keyspace().wallAheadMs;
  }

  /** Describes what the step is waiting for, or is empty. */
  get waitsFor(): string {
    return waits[this.phase] ?? '';
  }

  /** Approximate size of the keys that have been sent to the target. */
  get copiedBytes(): number {
    return Math.min(this.copy?.foundBytes ?? 0, this.sentBytes);
  }

  /** Identifies this step in messages to the target, with the number of batches sent so far. */
  private get stepHeader() {
    return { from: this.parts.log.known().id, step: this.giving.step, batches: this.batches };
  }

  /** Resolves with the size of the keys when the target has taken them. */
  async run(): Promise<number> {
    const { group, listeners, log } = this.parts;
    await this.announce();
    this.phase = 'copying';
    const facts = await checkTarget(this.parts, this.target);
    if (facts.level < group.level) await matchLevel(this.parts, this.target);
    const { wallAheadMs, behindMs, batchBytesMax } = facts;
    this.batchBytesMax = batchBytesMax;
    this.checkOpen();
    this.checkLevel();
    const shiftMs = Math.round(this.wallAheadMs - wallAheadMs);
    const copy = new SlotCopy(
      group.state.shards.keyspace,
      listeners,
      this.isMoving,
      shiftMs,
      this.mayEvict,
    );
    this.copy = copy;
    try {
      await this.catchUp(copy);
      await this.awaitUnreadJobs(copy);
      // Keep the copy up to date during the pause.
      while (this.handOvers.isPaused) {
        await log.nextChange(shardLimits.shardRetryMs);
        await this.catchUp(copy);
        this.checkOpen();
        await this.awaitUnreadJobs(copy);
      }
      this.phase = 'handing-over';
      this.track(this.target.apply('ready', this.stepHeader));
      await this.awaitAnswers(0);
      await log.apply('give', { step: this.giving.step });
      await this.sendLastChanges(copy, behindMs);
      this.checkLevel();
      const indexes = jsonText(group.state.indexes.inSlots((slot) => this.isMoving[slot] === 1));
      const deadlines = movedDeadlines(group.keyspace(), this.isMoving, shiftMs);
      const details = { ...this.stepHeader, ...(deadlines.length > 0 && { deadlines }) };
      this.track(this.target.apply('take', details, [indexes, ...this.waitedNames()]));
      if ((await this.awaitAnswers(0)) !== Answer.taken) throw this.failureOf(Answer.refused);
      return copy.foundBytes;
    } finally {
      copy.close();
    }
  }

  private async announce(): Promise<void> {
    const { slots, epoch } = this.giving;
    for (;;) {
      const answer = await this.target.apply('expect', {
        ...this.stepHeader,
        slots,
        epoch,
        mayEvict: this.mayEvict,
      });
      if (answer === Answer.ok) return;
      if (answer !== Answer.busy) throw this.failureOf(answer);
      this.phase = 'awaiting-deletion';
      await this.parts.log.nextChange(shardLimits.shardRetryMs);
      this.checkOpen();
    }
  }

  /**
   * Copies until the changes made during one round trip fit into a single batch, which keeps the
   * handover short.
   */
  private async catchUp(copy: SlotCopy): Promise<void> {
    const { catchUpBatchesMax, catchUpRoundsPerBatch, moveBatchBytes } = shardLimits;
    for (let [hadAll, rounds] = [false, 0]; !copy.isFallingBehind; ) {
      const hasAll = await this.sendSome(copy);
      if (hasAll && hadAll) return;
      if (hasAll) await this.awaitAnswers(0);
      hadAll = hasAll;
      const roundsMax =
        catchUpBatchesMax + (catchUpRoundsPerBatch * copy.foundBytes) / moveBatchBytes;
      if (copy.isScanned && ++rounds > roundsMax) return;
    }
  }

  /**
   * Waits, while the slots are still being served, until clients have read the elements that are
   * currently handed out to them. The handover has to wait for such elements, so a slow client
   * would otherwise hold up every command for these slots.
   */
  private async awaitUnreadJobs(copy: SlotCopy): Promise<void> {
    const old = new Set(this.handedOut());
    for (let ms = pollMs; this.handedOut().some((handed) => old.has(handed)); ms *= 2) {
      this.phase = 'awaiting-jobs';
      await this.parts.log.nextChange(Math.min(ms, shardLimits.shardRetryMs));
      await this.catchUp(copy);
      this.checkOpen();
    }
  }

  /**
   * Sends the final changes after the source has stopped serving the slots. The last batch waits
   * for unread popped elements. It also waits until each key that has expired here is either
   * deleted or has expired by the target's clock too, so that it doesn't reappear there.
   */
  private async sendLastChanges(copy: SlotCopy, behindMs: number): Promise<void> {
    const { clock, log } = this.parts;
    const givenMs = clock.monotonicMs();
    for (;;) {
      this.checkOpen();
      const passedMs = clock.monotonicMs() - givenMs;
      const mayReturn = this.handedOut().length > 0;
      if (mayReturn && passedMs > shardLimits.handedOutWaitMsMax) {
        throw new ShardError(`TRYAGAIN ${unreadJobs}`);
      }
      const mayRevive = copy.keyspace.expiry.isOwed && passedMs <= behindMs;
      copy.fill();
      const isLast = copy.isEqual && !mayReturn && !mayRevive;
      if (isLast) copy.seal();
      this.sendBatch(copy);
      if (isLast) return;
      await (copy.isEqual ? log.nextChange(pollMs) : this.letOthersWork());
    }
  }

  /** Returns true if nothing was left to send. */
  private async sendSome(copy: SlotCopy): Promise<boolean> {
    this.checkOpen();
    const hasAll = copy.fill();
    if (hasAll || copy.batch.length >= shardLimits.moveBatchBytes / 2) this.sendBatch(copy);
    await this.letOthersWork();
    return hasAll;
  }

  private async letOthersWork(): Promise<void> {
    await new Promise<void>((resolve) => this.parts.clock.nextIteration(resolve));
    await this.awaitAnswers(shardLimits.moveBatchesInFlight - 1);
  }

  private sendBatch({ batch }: SlotCopy): void {
    if (batch.length === 0) return;
    if (batch.length > this.batchBytesMax) {
      throw new MoveFailure(
        `ERR the target accepts no batch of ${batch.length} bytes: raise its proto-max-bulk-len ` +
          'and client-query-buffer-limit',
      );
    }
    const head: BatchHead = { ...this.stepHeader, charge: batch.charge };
    this.batches++;
    this.sentBytes += batch.charge;
    this.track(this.target.write(['STORE', jsonText(head), batch.take()]));
  }

  private track(answer: Promise<string>): void {
    this.inFlight.push(answer.catch(expected));
  }

  /** Waits until at most `left` messages are unanswered, and returns the last answer. */
  private async awaitAnswers(left: number): Promise<string> {
    let last: string = Answer.ok;
    while (this.inFlight.length > left) {
      const answer = await this.inFlight.shift()!;
      if (answer !== Answer.ok && answer !== Answer.taken) throw this.failureOf(answer);
      this.progressMs = this.parts.clock.wallMs();
      last = answer;
    }
    return last;
  }

  private failureOf(answer: string | ShardError): ShardError {
    const isError = answer instanceof ShardError;
    const isFull = isError ? answer.code === 'OOM' : answer === Answer.full;
    if (isFull) return new MoveFailure(this.mayEvict ? protectedDoNotFit : targetIsFull);
    return isError ? answer : new ShardError('TRYAGAIN the target has refused the step');
  }

  /**
   * Our level can rise at any time, for example when a client creates a search index. If it has,
   * the target may not understand the keys or index definitions that we are about to send.
   */
  private checkLevel(): void {
    if (this.parts.group.level > this.level)
      throw new ShardError('TRYAGAIN the level of the source has risen');
  }

  private checkOpen(): void {
    const { log, group } = this.parts;
    const isOpen = log.asLeader?.giving?.step === this.giving.step;
    if (!isOpen) throw new ShardError('TRYAGAIN the step was ended');
    if (this.mayEvict && group.state.shards.facts.protection !== this.protection) {
      throw new ShardError('TRYAGAIN the settings for eviction have changed');
    }
    if (group.keyspace().wallAheadMs === this.wallAheadMs) return;
    throw new ShardError('TRYAGAIN the wall clock was corrected');
  }

  /** Returns the popped elements that may still be put back into keys of the migrating slots. */
  private handedOut(): readonly Handed[] {
    const { all } = this.parts.group.state.handedOut;
    return all.filter(({ undo, answer }) => undo && this.isMoving[slotOfElements(answer)] === 1);
  }

  /**
   * Returns the names of the migrating keys that clients have blocked on, as with BLPOP. Such keys
   * are never evicted, and the target needs their names to protect them too.
   */
  private waitedNames(): readonly Buffer[] {
    const { allWaitedFor } = this.parts.group.keyspace().names;
    const names = allWaitedFor.map((name) => Buffer.from(name, 'latin1'));
    return names.filter((name) => this.isMoving[slotOf(name, 0, name.length)] === 1);
  }
}
