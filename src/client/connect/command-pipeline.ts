/**
 * Sends operations to the cluster in order. If a connection closes before an operation is answered,
 * or a node can't execute it right now, the operation is resent until it is answered or times out.
 *
 * Writes are numbered. Each carries this pipeline's session and a sequence number, under which the
 * nodes store its first reply (TGCACHE ONCE). So a write is never executed twice, however often it
 * is sent. The session is ordered, so once a node has refused a write, the cluster refuses the
 * later ones too, and they are all resent with the same numbers.
 */

import { monotonicMs } from '../clock.js';
import type { Address } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { clearInterval, setInterval, setTimeout, type Timer } from '../timers.js';
import { pause } from '../waiting.js';
import type { CommandArguments, Connection } from './connection.js';
import { InFlight } from './in-flight.js';
import { Operation } from './operation.js';
import {
  isRejectedBeforeLookup,
  movedIn,
  outcomeOf,
  reasonText,
  shownName,
  UncertainError,
} from './outcome.js';
import { Route, type RouteParts, type Traffic } from './route.js';
import { Sessions } from './sessions.js';
import { SilenceDetector } from './silence.js';
import { UnorderedWrites } from './unordered-writes.js';
import type { WriteSession } from './write-session.js';

/**
 * The maximum number of operations in flight. It must stay below 4096, because nodes only keep the
 * replies to that many of a session's newest writes.
 */
const inFlightMax = 1024;
/**
 * Waiting operations are only sent once this many more can be in flight, because removing them from
 * a long queue one at a time is slow.
 */
const freeMin = 256;
/**
 * A node closes any connection that sends an oversized command. To isolate such a command, an
 * operation is sent on its own after `together` lost connections, and fails after `max`.
 */
const losses = { together: 3, max: 6 };
/** A command up to this size is never the reason why a node closes a connection. */
const smallBytesMax = 64 * 1024;
/** The time in ms for which a node may refuse all reads before the client leaves it. */
const refusingMsMax = 1000;
const checkEveryMs = 100;
/** The delay before resending an operation that a node couldn't execute. */
const retryMs = 20;

export interface PipelineParts extends Omit<RouteParts, 'traffic'> {
  /** False if writes are sent without numbers, in which case they can't be resent. */
  readonly numbersWrites: boolean;
  /** Maximum number of commands without an answer. Null means no limit. */
  readonly queueMax: number | null;
  /** The time limit in ms of commands that have none of their own. */
  readonly timeoutMs: number;
  readonly isErrorReply: (error: unknown) => error is Error;
  readonly timeoutError: (text: string) => Error;
  /**
   * Decides what to do about a MOVED reply:
   * - `taken`: the callback has passed the operation to another shard.
   * - `leader`: resend it to the leader that the reply points to. This is the default.
   * - `again`: resend it to the same node.
   */
  readonly redirect?: (redirect: Redirect) => 'taken' | 'leader' | 'again';
}

export interface Redirect {
  readonly operation: Operation;
  readonly pipeline: CommandPipeline;
  readonly connection: Connection;
  readonly error: Error;
  readonly slot: number;
  readonly address: Address;
}

/** Records a refused read. Returns true if the node has refused all reads for `refusingMsMax`. */
function refusesReads(connection: Connection): boolean {
  const now = monotonicMs();
  connection.refusesReadsSinceMs ??= now;
  return now - connection.refusesReadsSinceMs >= refusingMsMax;
}

function inSendingOrder(one: Operation, other: Operation): number {
  return one.at - other.at;
}

export class CommandPipeline implements Traffic {
  readonly route: Route;
  /**
   * True if the client stays at its node even if a better one is available, for example because it
   * watches keys.
   */
  staysAtNode = false;
  /** While it is true, only the commands of ask() are sent. */
  isStarting = false;
  private readonly silence: SilenceDetector;
  /** The number of operations submitted so far. */
  private count = 0;
  /** The operation that must be answered before others are sent. Null if there is none. */
  private alone: Operation | null = null;
  private readonly inFlight = new InFlight();
  private readonly sessions: Sessions;
  private readonly unordered: UnorderedWrites;
  /** The number of numbered writes in flight, and the one session that they all belong to. */
  private writesInFlight = 0;
  private sessionInFlight: WriteSession | null = null;
  /** True while a write waits to be resent until nothing is left in flight. */
  private isDraining = false;
  /**
   * True if that write only lacked a number that the client has moved past. Nothing will delay it
   * again, so the reads behind it are repeated too, and see its effect.
   */
  private repeatsReads = false;
  /**
   * Operations to be sent again. They return to their original positions among the waiting ones.
   */
  private again: Operation[] = [];
  private waiting: Operation[] = [];
  /** The number of hold() calls that haven't been released. Nothing is sent until it is 0. */
  private holdCount = 0;
  /** True while flow() is running. */
  private isFlowing = false;
  private ticker: Timer | null = null;
  private tickedAtMs = 0;
  /** The number of unfinished recovery steps. Each replaces an operation that was in flight. */
  private recoveries = 0;
  private recoveryDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(private readonly parts: PipelineParts) {
    this.route = new Route({ ...parts, traffic: this });
    this.silence = new SilenceDetector(this.route, this.inFlight);
    const ask = (...args: CommandArguments) => this.ask(...args);
    this.unordered = new UnorderedWrites({
      route: this.route,
      ask,
      isErrorReply: parts.isErrorReply,
      onOvertaken: (operation) => {
        const { reason } = operation;
        this.giveUp(operation, `a later write overtook it after ${reasonText(reason)}`, reason);
      },
    });
    this.sessions = new Sessions({
      ask,
      unordered: this.unordered,
      onOpened: () => this.flow(),
      onRefused: (error) => this.refuseWrite(error),
    });
  }

  /** Connects. Rejects if no node answers within the time limit. */
  async start(): Promise<void> {
    if (!(await this.route.connect(this.parts.timeoutMs))) throw this.route.problem;
  }

  submit(operation: Operation): void {
    const { queueMax } = this.parts;
    if (queueMax !== null && !operation.isRecovery && this.size - this.recoveries >= queueMax) {
      return operation.fail(new TgcacheError('QUEUE_FULL', 'The queue is full'));
    }
    operation.at = ++this.count;
    if (this.ticker === null) this.startTicker();
    else if (this.recoveries > 0) this.ticker.ref();
    const isFirst = this.waiting.length + this.again.length === 0;
    if (!isFirst || !this.sendNow(operation)) this.waiting.push(operation);
  }

  /** Sends one of the library's own commands, ahead of all waiting operations. */
  ask(...args: CommandArguments): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const kind = { name: args.join(' '), resend: 'as-is', mayBlock: false } as const;
      const deadline = monotonicMs() + this.parts.timeoutMs;
      const send = (connection: Connection) => connection.send(args);
      const question = new Operation(kind, null, deadline, send, resolve, reject);
      this.again.push(question);
      if (this.ticker === null) this.startTicker();
      this.flow();
    });
  }

  /** Fails an operation that was not sent yet. */
  withdraw(operation: Operation, reason: Error): void {
    const at = this.waiting.indexOf(operation);
    if (at < 0) return;
    this.waiting.splice(at, 1);
    operation.fail(reason);
  }

  /** Gives recovery steps the usual time limit from now, so that an outage can't block closing. */
  limitRecovery(): void {
    const deadlineMs = monotonicMs() + this.parts.timeoutMs;
    this.recoveryDeadlineMs = Math.min(this.recoveryDeadlineMs, deadlineMs);
  }

  /** Resolves when all submitted operations are answered. */
  async settled(): Promise<void> {
    while (!this.isIdle) await pause(retryMs);
  }

  /** The operations without an answer. */
  get operations(): readonly Operation[] {
    return [...this.inFlight, ...this.again, ...this.waiting].filter(({ isSettled }) => !isSettled);
  }

  /** Removes and returns the operations that match `isChosen` and can't have been executed. */
  takeUnsent(isChosen: (operation: Operation) => boolean): ReadonlySet<Operation> {
    const isUnsent = (each: Operation) =>
      !this.inFlight.has(each) && !this.unordered.has(each) && !this.mayHaveExecuted(each);
    const taken = new Set(this.operations.filter((each) => isUnsent(each) && isChosen(each)));
    this.again = this.again.filter((each) => !taken.has(each));
    this.waiting = this.waiting.filter((each) => !taken.has(each));
    return taken;
  }

  get isIdle(): boolean {
    return this.size === 0;
  }

  private get size(): number {
    return this.inFlight.size + this.again.length + this.waiting.length;
  }

  destroy(reason: Error): void {
    for (const operation of this.operations) {
      const { kind } = operation;
      const mayHaveExecuted = this.mayHaveExecuted(operation);
      operation.fail(
        mayHaveExecuted ? new UncertainError(kind.name, reasonText(reason), reason) : reason,
      );
    }
    this.again = [];
    this.waiting = [];
    this.inFlight.clear();
    if (this.ticker !== null) clearInterval(this.ticker);
    this.unordered.close();
    this.route.close(reason);
  }

  // Sending

  /** Sends as many waiting operations as possible, in order. */
  flow(): void {
    // Sending a write may request a session, which calls this method again.
    if (this.isFlowing || this.isHeld || this.route.connection === null) return;
    this.isFlowing = true;
    do {
      if (this.again.length > 0) {
        const again = this.again.filter(({ isSettled }) => !isSettled);
        this.waiting = [...again, ...this.waiting].sort(inSendingOrder);
        this.again = [];
      }
      let count = 0;
      while (count < this.waiting.length && this.sendNow(this.waiting[count]!)) count++;
      if (count > 0) this.waiting.splice(0, count);
    } while (this.again.length > 0);
    this.isFlowing = false;
  }

  private get isHeld(): boolean {
    return this.holdCount > 0 || this.isDraining;
  }

  /** Sends an operation if possible. Returns false if it has to wait. */
  private sendNow(operation: Operation): boolean {
    const { connection } = this.route;
    if (connection === null || connection.isLost) return false;
    if (this.isHeld || this.inFlight.size >= inFlightMax) return false;
    if (this.isStarting && operation.at > 0) return false;
    if (operation.losses >= losses.together && this.inFlight.size > 0) return false;
    if (this.alone !== null && this.inFlight.has(this.alone)) return false;
    const isNumbered = operation.kind.resend === 'numbered' && this.parts.numbersWrites;
    const session = isNumbered ? this.sessions.sessionFor(operation) : null;
    if (isNumbered && (session === null || this.mustFollowWrites(operation, session))) return false;
    const checksMulti =
      connection.refusesMulti !== null && /^(exec|watch)$/.test(operation.kind.name);
    const asksFirst = checksMulti || operation.asksFirst?.() === true;
    const isAlone = asksFirst || operation.isRecovery || operation.losses >= losses.together;
    this.alone = isAlone ? operation : null;
    this.send(operation, connection, session);
    return true;
  }

  /**
   * Returns true if a write has to wait for the replies to earlier ones. The cluster only orders
   * writes within an ordered session, and a transaction that depends on its connection can't be
   * resent after a refusal.
   */
  private mustFollowWrites({ kind }: Operation, session: WriteSession): boolean {
    if (this.writesInFlight === 0) return false;
    return session !== this.sessionInFlight || kind.mayBlock || kind.needsConnection === true;
  }

  /**
   * Called when a session request fails. It fails the first write that was waiting for the session,
   * and the next write requests one again.
   */
  private refuseWrite(error: unknown): void {
    const isWrite = ({ kind, attempt }: Operation) =>
      kind.resend === 'numbered' && attempt === null;
    // If no node has answered, the writes wait until their time limit.
    const at = this.parts.isErrorReply(error) ? this.waiting.findIndex(isWrite) : -1;
    if (at >= 0) this.waiting.splice(at, 1)[0]!.fail(error);
    this.flow();
  }

  private send(operation: Operation, connection: Connection, session: WriteSession | null): void {
    if (this.inFlight.size === 0) this.silence.begin(connection);
    this.inFlight.add(operation);
    if (session !== null) {
      this.writesInFlight++;
      this.sessionInFlight = session;
    }
    if (operation.database !== null) connection.select(operation.database);
    operation.send(connection, session?.prefixFor(operation) ?? []).then(
      (answer) => {
        this.onReply(operation, connection, session);
        if (operation.kind.resend === 'as-is') connection.refusesReadsSinceMs = null;
        if (!session?.isOrdered) this.unordered.noteExecuted(operation);
        if (!operation.isSettled) this.answered(operation, answer);
        this.endDraining();
        const isFree = this.inFlight.size <= inFlightMax - freeMin;
        const hasNext = this.waiting.length + this.again.length > 0;
        if (operation.isRecovery || (isFree && hasNext)) this.flow();
      },
      (error) => {
        this.onReply(operation, connection, session);
        if (!session?.isOrdered) this.unordered.noteError(operation, connection, error);
        if (!operation.isSettled) this.failed(operation, connection, error);
        this.endDraining();
        this.flow();
      },
    );
  }

  private onReply(
    operation: Operation,
    connection: Connection,
    session: WriteSession | null,
  ): void {
    this.inFlight.delete(operation);
    if (session !== null) this.writesInFlight--;
    if (!connection.isLost) this.silence.answered(connection, operation);
  }

  private answered(operation: Operation, answer: unknown): void {
    const isRead = operation.kind.resend === 'as-is' && operation.at > 0;
    if (this.repeatsReads && isRead) this.again.push(operation);
    else operation.answer(answer);
  }

  /** Lets writes be resent once nothing is in flight. */
  private endDraining(): void {
    if (this.inFlight.size > 0) return;
    this.isDraining = false;
    this.repeatsReads = false;
    this.unordered.judge();
  }

  // Errors

  private failed(operation: Operation, connection: Connection, error: unknown): void {
    if (connection.isLost) {
      // Don't count the loss against a blocking command or a small recovery step, which may outlast
      // any number of connections.
      const mayOutlast =
        operation.kind.mayBlock || (operation.isRecovery && operation.bytes <= smallBytesMax);
      if (connection.wasClosedByPeer && !mayOutlast) operation.losses++;
      return this.answerLost(operation, connection.lostBy);
    }
    if (!this.parts.isErrorReply(error)) return operation.fail(error);
    // A recovery step that looks for a stored reply must not give up, or the job would be lost.
    const isLookup = operation.isRecovery && operation.mayHaveExecuted;
    const outcome = outcomeOf(error);
    switch (outcome === 'no-space' && isLookup ? 'undone' : outcome) {
      case 'no-space':
        return this.failForSpace(operation, error);
      case 'early':
        this.repeatsReads ||= !this.isDraining;
        return this.repeat(operation, error);
      case 'skipped':
        return this.failSkipped(operation, error);
      case 'answered':
        return this.failWithReply(operation, error);
      case 'open':
        this.answerLost(operation, error);
        setTimeout(this.hold(), retryMs);
        return;
      case 'forgotten':
        return this.forgotten(operation, error);
      case 'undone':
        this.repeatRefused(operation, error);
        if (operation.kind.resend === 'as-is' && refusesReads(connection)) {
          return this.route.leave(connection, error);
        }
        setTimeout(this.hold(), retryMs);
        return;
      case 'elsewhere':
        return this.handleRedirect(operation, connection, error);
    }
  }

  private handleRedirect(operation: Operation, connection: Connection, error: Error): void {
    const moved = movedIn(error);
    operation.reason = error;
    const redirect = moved && { ...moved, operation, connection, error, pipeline: this };
    const next = redirect && this.parts.redirect?.(redirect);
    if (next === 'taken') return;
    this.repeatRefused(operation, error);
    if (next !== 'again') this.route.leave(connection, error);
  }

  /** Fails a write that a node had rejected for good, in a reply that was lost. */
  private failSkipped(operation: Operation, error: Error): void {
    // A recovery step needs the error's code, which tells it that no job was taken.
    if (operation.isRecovery) return operation.fail(error);
    operation.mayHaveExecuted = false;
    this.giveUp(operation, 'a node rejected it, and has executed a later write since', error);
  }

  private failWithReply(operation: Operation, error: Error): void {
    const { kind, mayHaveExecuted } = operation;
    const isUnknown = mayHaveExecuted && kind.resend !== 'as-is' && isRejectedBeforeLookup(error);
    operation.fail(isUnknown ? new UncertainError(kind.name, error.message, error) : error);
  }

  /**
   * Fails a write that doesn't fit on the disks. A node can't reply OOM to a numbered write,
   * because an earlier attempt may still take effect. Only the client knows if there was one.
   */
  private failForSpace(operation: Operation, error: Error): void {
    if (operation.mayHaveExecuted) return this.giveUp(operation, error.message, error);
    operation.fail(Object.assign(error, { message: error.message.replace('TRYAGAIN', 'OOM') }));
  }

  /**
   * Resends an operation that may have been executed but whose reply was lost, or fails it if that
   * isn't safe.
   */
  private answerLost(operation: Operation, reason: unknown): void {
    const { kind, attempt } = operation;
    const hasTooManyLosses = operation.losses >= losses.max;
    if (!hasTooManyLosses && (kind.resend === 'as-is' || attempt !== null)) {
      operation.mayHaveExecuted = true;
      this.repeat(operation, reason);
    } else if (kind.mayBlock) operation.fail(reason);
    else operation.fail(new UncertainError(kind.name, reasonText(reason), reason));
  }

  private repeatRefused(operation: Operation, error: Error): void {
    if (operation.attempt?.session.isOrdered !== true) {
      this.unordered.noteRefused(operation);
      // The old number may be too far behind the newest by now.
      if (!operation.mayHaveExecuted) operation.attempt = null;
    }
    this.repeat(operation, error);
  }

  private repeat(operation: Operation, reason: unknown): void {
    operation.reason = reason;
    if (operation.kind.resend === 'numbered') this.isDraining = true;
    this.again.push(operation);
  }

  /** Handles a node's reply that it no longer knows the write's session or number. */
  private forgotten(operation: Operation, error: Error): void {
    if (operation.mayHaveExecuted) {
      return operation.fail(new UncertainError(operation.kind.name, error.message, error));
    }
    if (operation.attempt !== null) this.sessions.retire(operation.attempt.session);
    this.repeatRefused(operation, error);
    operation.attempt = null;
  }

  // Time limits

  private startTicker(): void {
    this.tickedAtMs = monotonicMs();
    this.ticker = setInterval(() => this.tick(), checkEveryMs);
  }

  private tick(): void {
    const now = monotonicMs();
    // A busy or paused process couldn't read replies, so that time doesn't count towards timeouts.
    const lateMs = now - this.tickedAtMs - checkEveryMs;
    const lostMs = lateMs > checkEveryMs ? lateMs : 0;
    const passedMs = now - this.tickedAtMs - lostMs;
    this.tickedAtMs = now;
    const { oldest } = this.inFlight;
    const isCallInFlight = oldest !== null && oldest.at > 0 && !oldest.isRecovery;
    const isReceiving = this.silence.checkInput();
    for (const operations of [this.inFlight, this.again, this.waiting]) {
      for (const operation of operations) {
        operation.deadlineMs += Math.min(lostMs, now - operation.createdAtMs);
        if (operation.isRecovery) operation.deadlineMs = this.recoveryDeadlineMs;
        operation.blockTime?.count(passedMs, !isCallInFlight || oldest === operation);
        const isArriving = isReceiving && oldest === operation;
        const isOver = now >= operation.deadlineMs || (operation.blockTime?.isOver && !isArriving);
        if (isOver && !operation.isSettled) this.expire(operation);
      }
    }
    this.again = this.again.filter(({ isSettled }) => !isSettled);
    this.waiting = this.waiting.filter(({ isSettled }) => !isSettled);
    if (this.isIdle && this.ticker !== null) {
      clearInterval(this.ticker);
      this.ticker = null;
      for (const session of this.sessions.all) session.trim();
    }
    this.silence.check(lostMs);
    if (this.recoveries === 0) return;
    // No caller waits for a recovery step. If only those are left, the timer must not keep the
    // process alive, because the application may have called unref() on the client.
    if (this.size === this.recoveries) this.ticker?.unref();
    this.flow();
  }

  private expire(operation: Operation): void {
    const problem = operation.reason ?? this.route.problem;
    const why =
      problem === null ? 'no answer in time' : `no answer in time, ${reasonText(problem)}`;
    this.giveUp(operation, why, problem);
  }

  /** Fails an operation that has no reply of its own, and recovers any job that it has taken. */
  private giveUp(operation: Operation, why: string, problem: unknown): void {
    const { kind } = operation;
    operation.fail(
      this.mayHaveExecuted(operation)
        ? new UncertainError(kind.name, why, problem)
        : this.parts.timeoutError(`${shownName(kind.name)} was not executed: ${why}`),
    );
    if (operation.attempt === null || !this.mayHaveExecuted(operation)) return;
    operation.onAbandoned?.(operation.attempt, (step) => this.submitRecovery(step, operation));
  }

  private submitRecovery(step: Operation, abandoned: Operation): void {
    step.isRecovery = true;
    step.at = abandoned.at;
    this.recoveries++;
    step.onSettled = () => {
      this.recoveries--;
      this.ticker?.ref();
    };
    step.attempt?.session.replace(abandoned, step);
    this.again.push(step);
    if (this.ticker === null) this.startTicker();
  }

  private mayHaveExecuted(operation: Operation): boolean {
    const { kind, mayHaveExecuted } = operation;
    return kind.resend !== 'as-is' && (mayHaveExecuted || this.inFlight.has(operation));
  }

  // Traffic methods, which the route calls

  hold(): () => void {
    this.holdCount++;
    return () => {
      this.holdCount--;
      this.flow();
    };
  }

  async drained(msMax: number): Promise<boolean> {
    const deadline = monotonicMs() + msMax;
    while (this.inFlight.size > 0) {
      if (monotonicMs() > deadline) return false;
      await pause(1);
    }
    return true;
  }

  /**
   * Drops the sessions after the cluster was replaced, because the new cluster doesn't know them. A
   * write that is resent under an old session fails with an `UncertainError`.
   */
  replaced(): void {
    for (const session of this.sessions.all) this.sessions.retire(session);
  }

  get mustStay(): boolean {
    return this.staysAtNode || this.isBlocked;
  }

  get isBlocked(): boolean {
    return [...this.inFlight].some(({ kind }) => kind.mayBlock);
  }
}
