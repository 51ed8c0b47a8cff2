/**
 * Handles this node's clients that are blocked in commands such as BLPOP. The node reports them to
 * the leader's wait queue (wait-queue.ts). When an element is available, the leader logs the
 * client's command, and this node replies when it applies that entry. If the reply can't be sent,
 * the element is put back (settlement.ts).
 *
 * A "numbered" command is one sent with TGCACHE ONCE. Its session and number are its "attempt".
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { LogWriter } from '../../group/log-writer.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import { limits } from '../../limits.js';
import type { Clock, Random } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { commandOfAll } from '../../resp/words.js';
import { noLeaderInTime, replyNothing, whileWaiting } from '../../server/clients/blocked.js';
import type { Client } from '../../server/clients/client.js';
import type { BlockingWrites } from '../../server/extension.js';
import type { LocalSpec } from '../../server/local-spec.js';
import type { UsageMeter } from '../../server/metrics/usage.js';
import type { KeyListeners } from '../../server/pushes/key-listeners.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import { replayAnswer } from '../../statemachine/api/sessions.js';
import type { SpecBase, WriteSpec } from '../../statemachine/api/specs.js';
import {
  attemptName,
  type HandOutListener,
  handOutSpec,
  isError,
  nilAnswer,
  noAttempt,
  processName,
  timeoutIn,
  Wait,
  waitedPositions,
} from '../../statemachine/api/waiting.js';
import { waitingLimits } from './limits.js';
import type { WaitAnswer, WaitChanges } from './messages.js';
import { lostOutcome, Settlement } from './settlement.js';
import { SharedTimers } from './shared-timers.js';
import { WaitQueue } from './wait-queue.js';
import type { WaitedKeys } from './waited-keys.js';

export interface WaitingClientsParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly report: Pick<GroupReport, 'raftNumbers'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly settings: SettingsAccess;
  readonly listeners: KeyListeners;
  readonly peerRpc: PeerRpc;
  readonly waitedKeys: WaitedKeys;
  readonly usage: Pick<UsageMeter, 'served'>;
}

/** A client that waits, until its reply is settled. */
interface WaitingClient {
  readonly wait: number;
  readonly client: Client;
  readonly database: number;
  readonly spec: WriteSpec;
  readonly args: Args;
  /** The command as latin1, in the form in which the leader gets it. */
  readonly words: readonly string[];
  readonly attempt: readonly [string, string];
  readonly sinceMs: number;
  /** False until a leader has confirmed that the client is in its queue. */
  isQueued: boolean;
  /** True until a leader has answered a report of this wait. */
  isNew: boolean;
  /** Number of messages about the wait that were sent to a leader. */
  messages: number;
  /** See `BegunWait.usersMark`. */
  usersMark: number;
  /** True if the command must take nothing any more, even if there are elements. */
  isWithdrawn: boolean;
  /** True if the node has been without a leader for so long that the client may have left. */
  isStranded: boolean;
  /** The error that the client of a withdrawn wait gets, or null. */
  refusal: string | null;
  /** True if the client has its reply, or needs none. */
  isAnswered: boolean;
  /** The monotonic time at which the wait timed out or was withdrawn, or null until then. */
  endedMs: number | null;
  /**
   * True once a numbered wait has timed out. This node then logs the command one last time, and the
   * client's session stores the result: an element if there is one, and otherwise nil.
   */
  endsInLog: boolean;
  /** True if another wait of this attempt has got an answer, and this one has asked for it too. */
  asksForAnswer: boolean;
  /** Time in ms that the command took when it found the elements. */
  servedMs: number;
  /** Gives the client a stored reply, or null if it is certain that the command took nothing. */
  readonly resolve: (answer: string | null) => void;
}

/**
 * When a client blocks again after a timeout, reporting it may be delayed by this fraction of its
 * timeout, up to `latenessMsMax`. That lets many reports share one message to the leader.
 */
const latenessShare = 0.02;
const latenessMsMax = 100;
/** After this time the leader is asked again. */
const retryMs = 50;
/** Interval at which a node checks whether waits have ended, and all elements are settled. */
const checkPauseMs = 5;
/**
 * After handing a worker an element, a stopping node keeps serving other connections for this long.
 * Celery, for example, records the job over a second connection, and drops it if that fails.
 */
const afterElementMs = 500;
const unanswered =
  'UNCERTAIN this node cannot wait for the answer: send the command again with the same number';
const unconfirmed =
  'UNCERTAIN this node does not know whether the command has taken an element, because it had no ' +
  'contact with a leader';
const noSpace = 'TRYAGAIN too many clients wait for elements; the command was not executed';

function isNumbered({ attempt }: WaitingClient): boolean {
  return attempt !== noAttempt;
}

/** Returns true if a leader may have run a command for this client that cannot be undone. */
function mayHaveMoved(waiting: WaitingClient): boolean {
  const { spec, args, messages } = waiting;
  return messages > 0 && !isNumbered(waiting) && spec.waiting!.undoneBy(args) === null;
}

export class WaitingClients implements HandOutListener, BlockingWrites {
  readonly queue: WaitQueue;
  /**
   * The node's ID plus a random suffix, which identifies this process in the replicated state, for
   * example as the holder of a handed-out element.
   */
  private readonly owner: string;
  private readonly waits = new Map<number, WaitingClient>();
  /** The newest wait of each client. */
  private readonly byClient = new Map<Client, WaitingClient>();
  /**
   * The numbered waits, by attempt. A client may send the same attempt over several connections.
   */
  private readonly attempts = new Map<string, Set<WaitingClient>>();
  /** The waits whose changes haven't been reported to the leader yet. */
  private readonly unsent = new Set<WaitingClient>();
  /** The number of the newest wait. */
  private last = 0;
  private willSend = false;
  /** Monotonic time at which changes that are not urgent are sent together. */
  private sendAtMs = Number.POSITIVE_INFINITY;
  private cancelSend = () => {};
  /** Waits that are over, but for which an element may be on its way. */
  private readonly ending = new Set<WaitingClient>();
  /** Withdrawn waits that are over here, but that the leader may still have in its queue. */
  private readonly abandoned = new Set<number>();
  /** Clients whose last wait ended without an element. */
  private readonly idle = new WeakSet<Client>();
  /** Changes with every leader and term. */
  private era = '';
  /** False until the leader knows this process, and forgets the clients of the one before. */
  private isKnown = false;
  private readonly writer: LogWriter;
  private readonly timers: SharedTimers;
  private readonly settlement: Settlement;
  private readonly specs = new Map<SpecBase, LocalSpec>();
  /** Monotonic time at which a command for a client of this node began to run, or null. */
  private servingSinceMs: number | null = null;
  /** The wait whose command is running, and whose push messages are held back, or null. */
  private serving: WaitingClient | null = null;
  /** The version of the users that all clients' permissions were last checked against. */
  private usersMark = 0;
  /** Monotonic time at which a client was last given an element that left its key. */
  private lastElementMs = Number.NEGATIVE_INFINITY;
  /** Monotonic time of the last periodic check at which this node knew a leader. */
  private leaderSeenMs = Number.NEGATIVE_INFINITY;
  /** Called for each client that begins to wait. It is set when the node stops. */
  private dismiss: ((client: Client) => void) | null = null;

  constructor(private readonly parts: WaitingClientsParts) {
    const { nodeId, group, clock } = parts;
    this.owner = processName(nodeId, parts.random.bytes(6).toString('hex'));
    this.queue = new WaitQueue(parts);
    this.writer = new LogWriter(group, clock);
    this.timers = new SharedTimers(clock);
    this.settlement = new Settlement(parts, this.owner);
    group.onChange(() => this.leaderMayHaveChanged());
  }

  blocking(spec: WriteSpec): LocalSpec {
    const cached = this.specs.get(spec);
    if (cached !== undefined) return cached;
    const { kind: _kind, opcode: _opcode, check: _check, apply: _apply, ...described } = spec;
    const run: LocalSpec['run'] = (client, args) => this.wait(client, spec, args);
    // Time spent blocked doesn't belong in the slow log. usage.served() reports the command
    // instead, once it has found something.
    const flags = [...spec.flags, 'skip_slowlog'] as const;
    const local: LocalSpec = { ...described, flags, kind: 'local', takesAttempt: true, run };
    this.specs.set(spec, local);
    return local;
  }

  /**
   * The keys for which clients of this node wait, each with its database. With 'reads', only
   * those whose removal ends the wait with an error.
   */
  keyNames(which: 'all' | 'reads'): Set<string> {
    const onlyReads = which === 'reads';
    const names = new Set<string>();
    for (const { spec, args, database, isAnswered } of this.waits.values()) {
      if (isAnswered || (onlyReads && spec.waiting!.reads === undefined)) continue;
      for (const key of waitedPositions(spec, args)) names.add(`${database} ${args.text(key)}`);
    }
    return names;
  }

  /**
   * Returns the number by which key histories identify a wait's client as the author of a change
   * (server/clients/senders.ts), or 0 if that client isn't on this node.
   */
  senderOf(owner: string, wait: number): number {
    return owner === this.owner ? (this.waits.get(wait)?.client.sender ?? 0) : 0;
  }

  private wait(client: Client, spec: WriteSpec, args: Args): Promise<void> {
    const { timeoutAt, reads } = spec.waiting!;
    const at = timeoutAt < 0 ? args.count + timeoutAt : timeoutAt;
    const ms = reads?.timeoutMs(args) ?? (timeoutIn(args, at) as number);
    const kept = args.clone();
    const words = kept.texts(0);
    words[0] = spec.name;
    this.dismiss?.(client);
    return whileWaiting(client, { clock: this.timers, ms }, async (wait) => {
      const delayMs = Math.min(ms * latenessShare, latenessMsMax);
      const endWait = this.parts.waitedKeys.begin(client, spec, kept, words);
      const { waiting, answer } = this.begin(client, spec, kept, words, delayMs);
      wait.onEnd(() => {
        // If the wait ends early because the client should leave this node, the client may only get
        // nil if it gave a timeout, and so expects nil. A numbered command never may, because its
        // session would store that nil permanently.
        const mayBeNil = !wait.isCutShort || (wait.isLimited && !isNumbered(waiting));
        if (client.isGone || !mayBeNil) this.withdraw(waiting);
        else this.timeOut(waiting);
      });
      const found = await answer;
      endWait();
      const isEmpty = found === null || found === nilAnswer;
      if (isEmpty) this.idle.add(client);
      if (isEmpty && wait.hasFailed(client.reply)) return;
      if (found === null) {
        if (waiting.refusal !== null) client.reply.error(waiting.refusal);
        else if (waiting.isStranded) client.finish();
        else if (isNumbered(waiting)) client.reply.error(unanswered);
        else replyNothing(client, wait);
      } else {
        this.parts.usage.served(client, spec, kept, waiting.servedMs);
        this.reply(waiting, found);
      }
    });
  }

  private begin(
    client: Client,
    spec: WriteSpec,
    args: Args,
    words: readonly string[],
    delayMs: number,
  ) {
    const wait = ++this.last;
    let resolve!: WaitingClient['resolve'];
    const answer = new Promise<string | null>((done) => {
      resolve = done;
    });
    const { attempt } = args;
    const { clock, group, listeners } = this.parts;
    const waiting: WaitingClient = {
      wait,
      client,
      database: client.database,
      spec,
      args,
      words,
      attempt: attempt === null ? noAttempt : [attempt.text(0), attempt.text(1)],
      sinceMs: clock.monotonicMs(),
      isQueued: false,
      isNew: true,
      messages: 0,
      usersMark: group.usersMark,
      isWithdrawn: false,
      isStranded: false,
      refusal: null,
      isAnswered: false,
      endedMs: null,
      endsInLog: false,
      asksForAnswer: false,
      servedMs: 0,
      resolve,
    };
    this.waits.set(wait, waiting);
    this.byClient.set(client, waiting);
    listeners.add(this);
    listeners.add(this.settlement);
    if (attempt !== null) {
      const name = attemptName(...waiting.attempt);
      this.attempts.set(name, (this.attempts.get(name) ?? new Set()).add(waiting));
      this.findAnswer(waiting);
    }
    this.unsent.add(waiting);
    this.sendWithin(this.idle.delete(client) ? delayMs : 0);
    return { waiting, answer };
  }

  private reply(waiting: WaitingClient, answer: string): void {
    const { client, wait, spec, args } = waiting;
    // The answer to a numbered command stays in its session, where the client finds it again.
    if (isError(answer) || isNumbered(waiting)) return replayAnswer(answer, client.reply);
    // A hand-out that can't be undone is delivered regardless. It ran while the client still had
    // permission.
    const mayReturn = !this.isFinal(wait);
    // A client that has closed its side has probably given up, and is waiting on another node.
    const isGone = client.isGone && mayReturn;
    const refusal = isGone || !mayReturn ? null : client.denied(spec, args);
    if (isGone || refusal !== null) {
      this.settlement.settle('return', wait);
      if (refusal === null) client.finish();
      else client.reply.error(refusal);
      return;
    }
    replayAnswer(answer, client.reply);
    if (mayReturn) this.lastElementMs = this.parts.clock.monotonicMs();
    this.settlement.replied(client, wait);
  }

  // The end of a wait

  /** Ends the wait when the leader confirms that there is no element. */
  private timeOut(waiting: WaitingClient): void {
    if (!this.waits.has(waiting.wait) || waiting.isWithdrawn) return;
    waiting.endedMs = this.parts.clock.monotonicMs();
    waiting.endsInLog = isNumbered(waiting);
    this.ending.add(waiting);
    this.send(waiting);
  }

  /** Ends the wait when the leader confirms that it has taken nothing, and will take nothing. */
  private withdraw(waiting: WaitingClient, refusal: string | null = null): void {
    if (!this.waits.has(waiting.wait)) return;
    // Nobody will read a closed client's reply, but the leader must still dequeue its wait.
    if (waiting.client.closed) this.answer(waiting, null);
    if (waiting.isWithdrawn) return;
    Object.assign(waiting, { isWithdrawn: true, refusal, endsInLog: false });
    if (waiting.messages === 0 && !isNumbered(waiting)) return this.stop(waiting, null);
    waiting.endedMs = this.parts.clock.monotonicMs();
    this.ending.add(waiting);
    this.send(waiting);
  }

  /** No leader has confirmed the end of this wait in time. */
  private giveUp(waiting: WaitingClient): void {
    const { client, messages, isAnswered, isWithdrawn } = waiting;
    const error = isNumbered(waiting) ? unanswered : messages === 0 ? noLeaderInTime : unconfirmed;
    const isPutBack = !mayHaveMoved(waiting) && lostOutcome(this.parts.settings) === 'return';
    // Workers such as Celery's exit after an error that they don't know, but reconnect after this.
    if (!isAnswered && error === unconfirmed && isPutBack) client.close();
    this.answer(waiting, `-${error}\r\n`);
    if (!isWithdrawn) return this.withdraw(waiting);
    if (messages > 0) this.abandoned.add(waiting.wait);
    this.stop(waiting, null);
  }

  /**
   * Ends the waits that have lasted too long without a leader. If this node is cut off, their
   * clients may have moved on without us hearing of it, and a job that we send them would be lost.
   */
  private endStranded(nowMs: number): void {
    const electionMs = Number(this.parts.settings.redisValue('election-timeout-ms'));
    const beforeMs = nowMs - waitingLimits.leaderlessElectionsMax * electionMs;
    if (this.leaderSeenMs > beforeMs) return;
    for (const waiting of this.waits.values()) {
      if (waiting.isAnswered || waiting.sinceMs > beforeMs) continue;
      // If the command may already have moved a job, the client must stay to hear about it. Its
      // wait is withdrawn as soon as there is a leader to tell.
      if (mayHaveMoved(waiting)) waiting.isStranded = true;
      else waiting.client.close();
    }
  }

  /** Only the first answer counts. */
  private answer(waiting: WaitingClient, answer: string | null): void {
    waiting.isAnswered = true;
    waiting.resolve(answer);
  }

  private stop(waiting: WaitingClient, answer: string | null): void {
    const { wait, client, attempt, isAnswered } = waiting;
    this.waits.delete(wait);
    this.unsent.delete(waiting);
    this.ending.delete(waiting);
    if (this.byClient.get(client) === waiting) this.byClient.delete(client);
    const name = attemptName(...attempt);
    const ofAttempt = this.attempts.get(name);
    if (ofAttempt?.delete(waiting) && ofAttempt.size === 0) this.attempts.delete(name);
    const isUnread = isAnswered || answer === null || isError(answer);
    if (isUnread && this.settlement.has(wait)) this.settlement.settle('return', wait);
    this.answer(waiting, answer);
  }

  /** Called when the client is closed, perhaps after its timeout. */
  forget(client: Client): void {
    const waiting = this.byClient.get(client);
    if (waiting !== undefined) this.withdraw(waiting);
    this.settlement.forget(client);
  }

  // TGCACHE ONCE

  /** The client may have waited at another node before, and its command may have an answer. */
  private findAnswer(waiting: WaitingClient): void {
    const isOpen = this.parts.group.state.sessions.isOpen(commandOfAll(waiting.attempt));
    // This node's state may be out of date, so get the reply through the log.
    if (!isOpen) void this.logCommand(waiting, Wait.new);
  }

  /**
   * Logs a numbered command, retrying until it is applied. It gets any reply stored in its session.
   */
  private async logCommand(waiting: WaitingClient, how: string): Promise<void> {
    const { wait, attempt, spec, args, database } = waiting;
    const command = Array.from({ length: args.count - 1 }, (_, at) => args.view(at + 1));
    const logged = [this.owner, String(wait), how, ...attempt, spec.name, ...command];
    const outcome = await this.writer.write(handOutSpec, logged, limits.waitMsMax, database);
    if ('reply' in outcome && !(outcome.reply instanceof Error)) return;
    this.parts.clock.after(retryMs, () => {
      if (this.waits.has(wait)) void this.logCommand(waiting, how);
    });
  }

  // Leader

  private leaderMayHaveChanged(): void {
    const { group, report } = this.parts;
    const { term } = report.raftNumbers();
    this.queue.leads(group.isLeader ? term : null);
    const era = `${group.leader()?.id} ${term}`;
    if (era !== this.era) {
      this.era = era;
      this.isKnown = false;
      this.sendEach();
    }
    this.introduce();
  }

  /** True if the leader needs a message even if no wait has changed. */
  private get hasNews(): boolean {
    return !this.isKnown || this.abandoned.size > 0;
  }

  private introduce(): void {
    if (this.hasNews) this.sendSoon();
  }

  /** Tells the leader again about all clients. */
  private sendEach(): void {
    for (const waiting of this.waits.values()) {
      waiting.isQueued = false;
      this.send(waiting);
    }
  }

  private send(waiting: WaitingClient): void {
    this.unsent.add(waiting);
    this.sendSoon();
  }

  private sendWithin(ms: number): void {
    if (ms === 0) return this.sendSoon();
    const { clock } = this.parts;
    const atMs = clock.monotonicMs() + ms;
    if (atMs >= this.sendAtMs) return;
    this.cancelSend();
    this.sendAtMs = atMs;
    this.cancelSend = clock.after(ms, () => this.sendSoon());
  }

  private sendSoon(): void {
    if (this.willSend) return;
    this.willSend = true;
    this.parts.clock.endOfIteration(() => {
      this.willSend = false;
      void this.sendAll();
    });
  }

  private async sendAll(): Promise<void> {
    const { group, clock, peerRpc } = this.parts;
    this.cancelSend();
    this.sendAtMs = Number.POSITIVE_INFINITY;
    if (group.leader() === null) return;
    // We aren't notified if a client half-closes after its wait has timed out, so check here.
    for (const waiting of this.unsent) {
      if (waiting.client.isGone || waiting.isStranded) this.withdraw(waiting);
    }
    const { era } = this;
    const unsent = [...this.unsent];
    this.unsent.clear();
    const sent = unsent.filter(({ endsInLog }) => !endsInLog);
    for (const waiting of unsent) if (waiting.endsInLog) void this.logCommand(waiting, Wait.ends);
    if (sent.length === 0 && !this.hasNews) return;
    const changes = this.changesOf(sent);
    const messages = sent.map((waiting) => ++waiting.messages);
    const answer = await peerRpc.callLeader('waiting-clients', changes);
    if (answer !== undefined) for (const wait of changes.withdrawn) this.abandoned.delete(wait);
    if (this.era !== era) return;
    this.isKnown ||= answer !== undefined;
    // A later message may have put a wait into the queue again, so only its answer counts.
    const open = sent.filter((waiting, at) => waiting.messages === messages[at]);
    const again = answer === undefined ? open : this.take(open, answer);
    if (again.length === 0) return;
    clock.after(retryMs, () => {
      for (const waiting of again) if (this.waits.has(waiting.wait)) this.send(waiting);
    });
  }

  private changesOf(sent: readonly WaitingClient[]): Required<WaitChanges> {
    const { clock, group } = this.parts;
    const nowMs = clock.monotonicMs();
    const numbersOf = (isWanted: (waiting: WaitingClient) => boolean) => [
      ...sent.filter(isWanted).map(({ wait }) => wait),
      ...this.abandoned,
    ];
    return {
      owner: this.owner,
      begun: sent
        .filter(({ isQueued, isWithdrawn }) => !isQueued && !isWithdrawn)
        .map(({ wait, database, words, attempt, sinceMs, usersMark, isNew }) => {
          const waitedMs = nowMs - sinceMs;
          return { wait, database, words, attempt, waitedMs, usersMark, isNew };
        }),
      ended: numbersOf(({ endedMs }) => endedMs !== null),
      withdrawn: numbersOf(({ isWithdrawn }) => isWithdrawn),
      appliedIndex: group.appliedIndex,
    };
  }

  /** Returns the waits that must be sent again. */
  private take(sent: readonly WaitingClient[], { ended, refused }: WaitAnswer): WaitingClient[] {
    const [isEnded, isRefused] = [new Set(ended), new Set(refused)];
    return sent.filter((waiting) => {
      const { wait, endedMs } = waiting;
      if (!this.waits.has(wait)) return false;
      waiting.isNew = false;
      // The wait may have been marked for resending while this message was in flight.
      waiting.isQueued = !this.unsent.has(waiting);
      if (isRefused.has(wait)) this.stop(waiting, `-${noSpace}\r\n`);
      else if (isEnded.has(wait)) this.stop(waiting, null);
      else if (endedMs !== null) {
        // An element may be on its way. The leader may also have lost the client.
        waiting.isQueued = false;
        return true;
      }
      return false;
    });
  }

  // HandOutListener

  handingOut(owner: string, wait: number): void {
    if (owner !== this.owner) return;
    this.servingSinceMs = this.parts.clock.monotonicMs();
    const waiting = this.waits.get(wait);
    if (waiting === undefined || waiting.isAnswered) return;
    waiting.client.replies.holdPushes();
    this.serving = waiting;
  }

  handedOut(owner: string, wait: number, answer: string | null, attempt?: string): void {
    this.takeAnswer(owner, wait, answer, attempt);
    // No reply follows for now, so release the push messages that handingOut() held back.
    if (this.serving?.isAnswered === false) this.serving.client.replies.end();
    this.serving = null;
  }

  /** Passes a hand-out's answer to its client. */
  private takeAnswer(owner: string, wait: number, answer: string | null, attempt?: string): void {
    const served = owner === this.owner ? this.waits.get(wait) : undefined;
    if (served !== undefined && this.servingSinceMs !== null) {
      served.servedMs = this.parts.clock.monotonicMs() - this.servingSinceMs;
    }
    this.servingSinceMs = null;
    if (attempt !== undefined) return this.answeredOnce(owner, wait, answer, attempt);
    if (owner !== this.owner || answer === null || this.settlement.has(wait)) return;
    if (isError(answer)) return this.failed(served, answer);
    this.settlement.open(wait);
    if (served === undefined) this.settlement.settle('return', wait);
    else if (this.parts.group.isCurrent || this.isFinal(wait)) this.stop(served, answer);
    else void this.verify(served);
  }

  /**
   * Ends a wait with an error. The state doesn't record errors, so if the wait was reported more
   * than once, the leader could queue it again. In that case, it is withdrawn too.
   */
  private failed(waiting: WaitingClient | undefined, error: string): void {
    if (waiting === undefined) return;
    if (waiting.messages <= 1) return this.stop(waiting, error);
    this.answer(waiting, error);
    this.withdraw(waiting);
  }

  /**
   * Returns true if nobody can take back what this client was given, such as an element that is in
   * another list now, or an entry of a stream. Without the reply, nobody would work on it.
   */
  private isFinal(wait: number): boolean {
    return this.parts.group.state.handedOut.find(this.owner, wait)?.undo === null;
  }

  private answeredOnce(owner: string, wait: number, answer: string | null, attempt: string): void {
    for (const waiting of [...(this.attempts.get(attempt) ?? [])]) {
      if (answer === null) waiting.asksForAnswer = false;
      else if (owner === this.owner && wait === waiting.wait) this.stop(waiting, answer);
      else if (!waiting.asksForAnswer) {
        // Another wait for this attempt got the reply, but the leader still has this one queued.
        // Logging a command here triggers this method again for the other waits, so each only does
        // it once.
        waiting.asksForAnswer = true;
        void this.logCommand(waiting, Wait.new);
      }
    }
  }

  /**
   * Replies only if the element was not taken back. This node was cut off or paused, so the leader
   * may have given it to another client, and another element to this one.
   */
  private async verify(waiting: WaitingClient): Promise<void> {
    const { group, clock } = this.parts;
    const isSure = await group.catchUp();
    if (!this.waits.has(waiting.wait)) return;
    const handed = group.state.handedOut.find(this.owner, waiting.wait);
    if (!isSure) clock.after(retryMs, () => void this.verify(waiting));
    else if (handed !== null) this.stop(waiting, handed.answer);
    else {
      this.settlement.drop(waiting.wait);
      waiting.isQueued = false;
      this.send(waiting);
    }
  }

  /** This process's elements may have changed without a call to handedOut(). */
  replaced(): void {
    const { handedOut } = this.parts.group.state;
    for (const waiting of this.waits.values()) {
      waiting.isQueued = false;
      if (handedOut.find(this.owner, waiting.wait) !== null) continue;
      // The snapshot may cover entries that ran the client's command, and then discarded its reply
      // because the leader considered this process lost. A command such as BLMOVE can't be undone,
      // so its outcome is unknown.
      if (mayHaveMoved(waiting)) {
        this.answer(waiting, `-${unconfirmed}\r\n`);
        this.withdraw(waiting);
      } else this.send(waiting);
    }
    for (const waiting of [...this.waits.values()].filter(isNumbered)) {
      waiting.asksForAnswer = false;
      this.findAnswer(waiting);
    }
    for (const { owner, wait, answer } of handedOut.all) {
      if (owner !== this.owner || this.settlement.has(wait)) continue;
      this.settlement.open(wait);
      const waiting = this.waits.get(wait);
      if (waiting === undefined) this.settlement.settle('return', wait);
      else if (this.isFinal(wait)) this.stop(waiting, answer);
      else void this.verify(waiting);
    }
  }

  /** The leader had no connection to this node, and has removed its clients from the queue. */
  processLost(owner: string): void {
    if (owner === this.owner) this.sendEach();
  }

  settled(): void {}

  // Stops

  /**
   * If the node stopped before this process's elements are settled in the log, they would be put
   * back even though their clients have them.
   */
  settleAll(msMax: number): Promise<void> {
    return this.waitWhile(() => this.settlement.isOpen, msMax);
  }

  /**
   * Resolves when the workers have had the time to record their last jobs, at the latest after
   * `msMax`.
   */
  dismissAll(dismiss: (client: Client) => void, msMax: number): Promise<void> {
    this.dismiss = dismiss;
    for (const { client, isAnswered } of [...this.waits.values()]) if (!isAnswered) dismiss(client);
    const isRecent = () => this.parts.clock.monotonicMs() - this.lastElementMs < afterElementMs;
    return this.waitWhile(() => this.ending.size > 0 || isRecent(), msMax);
  }

  whenDequeued(clients: readonly Client[]): Promise<void> | null {
    const chosen = new Set(clients);
    const ended = [...this.ending].filter(({ client }) => chosen.has(client));
    if (ended.length === 0) return null;
    return this.waitWhile(() => ended.some((each) => this.ending.has(each)), limits.waitMsMax);
  }

  private async waitWhile(holds: () => boolean, msMax: number): Promise<void> {
    const { clock } = this.parts;
    const untilMs = clock.monotonicMs() + msMax;
    while (holds() && clock.monotonicMs() < untilMs) {
      await new Promise<void>((resolve) => clock.after(checkPauseMs, resolve));
    }
  }

  // Periodic checks

  tick(): void {
    const { clock, group } = this.parts;
    const nowMs = clock.monotonicMs();
    if (group.usersMark !== this.usersMark) this.checkRights();
    if (group.leader() === null) this.endStranded(nowMs);
    else this.leaderSeenMs = nowMs;
    for (const waiting of this.ending) {
      // A numbered command can be sent again to a node that has a leader.
      const msMax = isNumbered(waiting) ? limits.waitMsMax : waitingLimits.endedWaitMsMax;
      if (nowMs - waiting.endedMs! > msMax) this.giveUp(waiting);
    }
    this.settlement.tick();
    this.introduce();
    this.queue.tick();
  }

  /**
   * Rechecks permissions after the users change. The leader won't serve a client until that is
   * done.
   */
  private checkRights(): void {
    this.usersMark = this.parts.group.usersMark;
    for (const waiting of this.waits.values()) {
      if (waiting.isWithdrawn || waiting.endsInLog) continue;
      const refusal = waiting.client.denied(waiting.spec, waiting.args);
      waiting.usersMark = this.usersMark;
      if (refusal !== null) this.withdraw(waiting, refusal);
      else {
        waiting.isQueued = false;
        this.send(waiting);
      }
    }
  }
}
