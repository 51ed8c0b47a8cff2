/**
 * The clients of this node that wait for elements (BLPOP). The leader has them in its queue (wait-
 * queue.ts), and logs the command for a client when there is an element. This node replies when it
 * applies that command. The element then stays in a table of the state until this node has logged
 * that the reply has left. So it returns to its key if the client, this node or the leader is lost.
 */
import { limits } from '../../limits.js';
import type { Chance, Clock } from '../../ports.js';
import type { Args } from '../../resp/args.js';
import { commandOfAll, type Word } from '../../resp/words.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import type { SpecBase, WriteSpec } from '../../statemachine/command-spec.js';
import { blockingLevel, timeoutIn } from '../../statemachine/commands/blocking.js';
import {
  attemptName,
  isError,
  nilAnswer,
  noAttempt,
  Wait,
} from '../../statemachine/handed-out/hand-out-commands.js';
import {
  type Handed,
  nodeOfProcess,
  processName,
} from '../../statemachine/handed-out/handed-out.js';
import type { DatabaseEvent, KeyListener } from '../../statemachine/keyspace/key-listener.js';
import { handOutSpec, settleSpec } from '../../statemachine/keyspace-commands.js';
import { replayAnswer } from '../../statemachine/once/answers.js';
import type { Client } from '../clients/client.js';
import { replyNothing, whileWaiting } from '../clients/waiting.js';
import type { Group, GroupReport } from '../group.js';
import { LogWriter } from '../links/log-writer.js';
import type { LocalSpec } from '../local-spec.js';
import type { OtherNodes } from '../membership.js';
import type { UsageMeter } from '../metrics/usage.js';
import type { KeyListeners } from '../pushes/key-listeners.js';
import { type WaitAnswer, type WaitChanges, waitingClients } from './messages.js';
import { WaitQueue, waitedKeys } from './wait-queue.js';
import type { WaitedKeys } from './waited-keys.js';

export interface WaitingClientsParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly report: Pick<GroupReport, 'raftInfo'>;
  readonly clock: Clock;
  readonly chance: Chance;
  readonly settings: SettingsAccess;
  readonly listeners: KeyListeners;
  readonly others: OtherNodes;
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
  /** Session and number of TGCACHE ONCE, or `noAttempt`. */
  readonly attempt: readonly [string, string];
  readonly sinceMs: number;
  /** False until a leader has confirmed that the client is in its queue. */
  isQueued: boolean;
  isNew: boolean;
  /** Identifies the users with which the rights of the client were checked. */
  usersMark: number;
  /** The error for a client that has lost its rights meanwhile, or null. */
  refusal: string | null;
  /** Monotonic time at which the client was to stop waiting; null before that. */
  endedMs: number | null;
  /** True if the log decides how the wait ends, and stores that in the session of the client. */
  endsInLog: boolean;
  /** Time in ms that the command took when it found the elements. */
  servedMs: number;
  /** Ends the wait with a stored reply, or with null if there is no element. */
  readonly end: (answer: string | null) => void;
}

/**
 * Time-outs may be late by this share of them, and at most by `latenessMsMax`, so that the leader
 * learns of many together. The same holds for clients that wait again after a time-out.
 */
const latenessShare = 0.02;
const latenessMsMax = 100;
/** After this time the leader is asked again. */
const retryMs = 50;
/**
 * Number of election timeouts after which the leader takes back the elements of a lost node. That
 * node stops answering after half of one (Group.isCurrent).
 */
const lostElections = 1.5;
/** Interval at which a node checks whether a reply has left, and all elements are settled. */
const settlePauseMs = 5;
/**
 * A node that stops serves other connections so long after it has given an element to a worker.
 * Celery, for example, records the job over a second connection, and drops it if that fails.
 */
const afterElementMs = 500;
const unanswered =
  'UNCERTAIN this node cannot wait for the answer: send the command again with the same number';
const noSpace = 'TRYAGAIN too many clients wait for elements; the command was not executed';

function isNumbered({ attempt }: WaitingClient): boolean {
  return attempt !== noAttempt;
}

export class WaitingClients implements KeyListener {
  readonly queue: WaitQueue;
  /** The name of this process in the state. */
  private readonly owner: string;
  private readonly waits = new Map<number, WaitingClient>();
  /** Those of TGCACHE ONCE, by the name of the attempt. */
  private readonly attempts = new Map<string, WaitingClient>();
  /** The waits about which the leader must learn something. */
  private readonly unsent = new Set<WaitingClient>();
  private last = 0;
  private willSend = false;
  /** Monotonic time at which changes that are not urgent are sent together. */
  private sendAtMs = Number.POSITIVE_INFINITY;
  private cancelSend = () => {};
  /** Waits that are over, but for which an element may be on its way. */
  private readonly ending = new Set<WaitingClient>();
  /** Clients whose last wait ended without an element. */
  private readonly idle = new WeakSet<Client>();
  /** Changes with every leader and term. */
  private era = '';
  /** False until the leader knows this process, and forgets the clients of the one before. */
  private isKnown = false;
  private readonly writer: LogWriter;
  /**
   * What becomes of each element that this process was given, until that is in the log. `reply`
   * means that it is being sent, and `logging` that the log is learning the outcome.
   */
  private readonly unsettled = new Map<number, 'reply' | 'done' | 'return' | 'logging'>();
  /** Elements that return although their replies were sent. */
  private readonly restored: Handed[] = [];
  private isLogging = false;
  /** Elements whose clients have sent nothing since, and may not have read the reply. */
  private readonly unread = new Map<Client, Handed & { readonly commands: number }>();
  private unreadBytes = 0;
  /** What happened to whole databases in the current command, whose scripts may be undone. */
  private readonly moved: (readonly [DatabaseEvent, number, number])[] = [];
  /** Number of these events before the running script. */
  private undoableFrom = 0;
  /** Monotonic time at which the leader first found the node of a process to be lost. */
  private readonly lostSince = new Map<string, number>();
  /** Processes whose elements are being returned. */
  private readonly takenBack = new Set<string>();
  private readonly specs = new Map<SpecBase, LocalSpec>();
  /** Monotonic time at which a command for a client of this node began to run, or null. */
  private servingSinceMs: number | null = null;
  /** Identifies the users with which the rights of all clients were last checked. */
  private usersMark = 0;
  /** Monotonic time at which a client was last given an element that left its key. */
  private lastElementMs = Number.NEGATIVE_INFINITY;
  /** Called for each client that begins to wait. It is set when the node stops. */
  private dismiss: ((client: Client) => void) | null = null;

  constructor(private readonly parts: WaitingClientsParts) {
    const { nodeId, group, clock } = parts;
    this.owner = processName(nodeId, parts.chance.bytes(6).toString('hex'));
    this.queue = new WaitQueue(parts);
    this.writer = new LogWriter(group, clock);
    group.onChange(() => this.leaderMayHaveChanged());
  }

  /** Returns the command as clients run it outside of transactions. */
  blocking(spec: WriteSpec): LocalSpec {
    const known = this.specs.get(spec);
    if (known !== undefined) return known;
    const { kind: _kind, opcode: _opcode, check: _check, apply: _apply, ...described } = spec;
    const run: LocalSpec['run'] = (client, args) => this.wait(client, spec, args);
    // The slow log gets the command when it has found something.
    const flags = [...spec.flags, 'skip_slowlog'] as const;
    const local: LocalSpec = { ...described, flags, kind: 'local', takesAttempt: true, run };
    this.specs.set(spec, local);
    return local;
  }

  /**
   * The keys for which clients of this node wait, each with its database. With `onlyReads`, only
   * those whose removal ends the wait with an error.
   */
  keyNames(onlyReads = false): Set<string> {
    const names = new Set<string>();
    for (const { spec, args, database } of this.waits.values()) {
      if (onlyReads && spec.waiting!.reads === undefined) continue;
      for (const key of waitedKeys(spec, args)) names.add(`${database} ${args.text(key)}`);
    }
    return names;
  }

  /** Returns the number of the client (clients/senders.ts), or 0 if it is not at this node. */
  senderOf(owner: string, wait: number): number {
    return owner === this.owner ? (this.waits.get(wait)?.client.sender ?? 0) : 0;
  }

  private wait(client: Client, spec: WriteSpec, args: Args): Promise<void> {
    const { clock } = this.parts;
    const { timeoutAt, reads } = spec.waiting!;
    const at = timeoutAt < 0 ? args.count + timeoutAt : timeoutAt;
    const ms = reads?.timeoutMs(args) ?? (timeoutIn(args, at) as number);
    const kept = args.clone();
    this.dismiss?.(client);
    return whileWaiting(client, { clock, ms }, async (wait) => {
      const delayMs = Math.min(ms * latenessShare, latenessMsMax);
      const endWait = this.parts.waitedKeys.begin(client, spec, kept);
      const { waiting, answer } = this.begin(client, spec, kept, delayMs);
      wait.onEnd(() => {
        const isAnswered = !client.closed && !wait.isCutShort && waiting.refusal === null;
        waiting.endsInLog = isNumbered(waiting) && isAnswered;
        // What it was given could not always be taken back.
        this.stopSoon(waiting, client.closed ? 0 : delayMs);
      });
      const found = await answer;
      endWait();
      const isEmpty = found === null || found === nilAnswer;
      if (isEmpty) this.idle.add(client);
      if (isEmpty && wait.hasFailed(client.reply)) return;
      if (found === null) {
        if (waiting.refusal !== null) client.reply.error(waiting.refusal);
        else if (isNumbered(waiting)) client.reply.error(unanswered);
        else replyNothing(client);
      } else {
        this.parts.usage.served(client, spec, kept, waiting.servedMs);
        this.reply(waiting, found);
      }
    });
  }

  private begin(client: Client, spec: WriteSpec, args: Args, delayMs: number) {
    const wait = ++this.last;
    let end!: WaitingClient['end'];
    const answer = new Promise<string | null>((resolve) => {
      end = resolve;
    });
    const { attempt } = args;
    const waiting: WaitingClient = {
      ...{ wait, client, spec, args, end, database: client.database, servedMs: 0 },
      ...{ sinceMs: this.parts.clock.monotonicMs(), isQueued: false, isNew: true, endedMs: null },
      attempt: attempt === null ? noAttempt : [attempt.text(0), attempt.text(1)],
      ...{ endsInLog: false, usersMark: this.parts.group.usersMark, refusal: null },
    };
    this.waits.set(wait, waiting);
    this.parts.listeners.use(this, true);
    if (attempt !== null) {
      this.attempts.set(attemptName(...waiting.attempt), waiting);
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
    const handed = this.parts.group.handedOut.find(this.owner, wait);
    // Elements that are in another key already were moved while the client had the right.
    const mayReturn = handed?.undo !== null;
    // A client that sends nothing more has probably given up, and waits again elsewhere.
    const isGone = client.isGone && mayReturn;
    const refusal = isGone || !mayReturn ? null : client.denied(spec, args);
    if (isGone || refusal !== null) {
      this.settle('return', wait);
      if (refusal === null) replyNothing(client);
      else client.reply.error(refusal);
      return;
    }
    replayAnswer(answer, client.reply);
    if (handed !== null) this.keep(client, handed);
    if (mayReturn) this.lastElementMs = this.parts.clock.monotonicMs();
    this.settleWhenSent(client, wait);
  }

  /**
   * Ends the wait when the leader confirms that no element is on its way. It is asked within
   * `delayMs`, so that it gets many time-outs together.
   */
  private stopSoon(waiting: WaitingClient, delayMs: number): void {
    if (!this.waits.has(waiting.wait)) return;
    waiting.endedMs ??= this.parts.clock.monotonicMs();
    this.ending.add(waiting);
    // Nobody reads the reply. The leader still has to remove the client from its queue.
    if (waiting.client.closed) waiting.end(null);
    this.unsent.add(waiting);
    this.sendWithin(delayMs);
  }

  private stop(waiting: WaitingClient, answer: string | null): void {
    this.waits.delete(waiting.wait);
    this.unsent.delete(waiting);
    this.ending.delete(waiting);
    const name = attemptName(...waiting.attempt);
    if (this.attempts.get(name) === waiting) this.attempts.delete(name);
    waiting.end(answer);
  }

  // TGCACHE ONCE

  /** The client may have waited at another node before, and its command may have an answer. */
  private findAnswer(waiting: WaitingClient): void {
    const isOpen = this.parts.group.sessions.isOpen(commandOfAll(waiting.attempt));
    // This node may lack recent entries, so the log must say it.
    if (!isOpen) void this.logCommand(waiting, Wait.new);
  }

  /** Logs the command of the client until it is applied. It finds the answer of its session. */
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
    const term = report.raftInfo().get('term');
    this.queue.leads(group.isLeader ? term : null);
    const era = `${group.leader()?.id} ${term}`;
    if (era !== this.era) {
      this.era = era;
      this.isKnown = false;
      this.sendEach();
    }
    // After a start, this node may learn the level of the cluster later than its leader.
    this.introduce();
  }

  private introduce(): void {
    if (!this.isKnown && this.parts.group.level >= blockingLevel) this.sendSoon();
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
    const { group, clock, nodeId, others } = this.parts;
    this.cancelSend();
    this.sendAtMs = Number.POSITIVE_INFINITY;
    const leader = group.leader()?.id;
    if (leader === undefined || (this.unsent.size === 0 && this.isKnown)) return;
    const { era } = this;
    const unsent = [...this.unsent];
    this.unsent.clear();
    const sent = unsent.filter(({ endsInLog }) => !endsInLog);
    for (const waiting of unsent) if (waiting.endsInLog) void this.logCommand(waiting, Wait.ends);
    if (sent.length === 0 && this.isKnown) return;
    const changes = this.changesOf(sent);
    const answer = (await (leader === nodeId
      ? this.queue.change(changes)
      : others.ask(leader, waitingClients, changes))) as WaitAnswer | undefined;
    if (this.era !== era) return;
    this.isKnown ||= answer !== undefined;
    const again = answer === undefined ? sent : this.take(sent, answer);
    if (again.length === 0) return;
    clock.after(retryMs, () => {
      for (const waiting of again) if (this.waits.has(waiting.wait)) this.send(waiting);
    });
  }

  private changesOf(sent: readonly WaitingClient[]): WaitChanges {
    const nowMs = this.parts.clock.monotonicMs();
    return {
      owner: this.owner,
      begun: sent
        .filter(({ isQueued }) => !isQueued)
        .map(({ wait, database, spec, args, attempt, sinceMs, usersMark, isNew }) => {
          const waitedMs = nowMs - sinceMs;
          const words = [spec.name, ...args.texts(1)];
          return { wait, database, words, attempt, waitedMs, usersMark, isNew };
        }),
      ended: sent.filter(({ endedMs }) => endedMs !== null).map(({ wait }) => wait),
    };
  }

  /** Returns the waits that must be sent again. */
  private take(sent: readonly WaitingClient[], { ended, refused }: WaitAnswer): WaitingClient[] {
    const [isEnded, isRefused] = [new Set(ended), new Set(refused)];
    return sent.filter((waiting) => {
      const { wait, endedMs } = waiting;
      if (!this.waits.has(wait)) return false;
      waiting.isNew = false;
      // It may have to be sent again since.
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

  // KeyListener

  handingOut(owner: string): void {
    if (owner === this.owner) this.servingSinceMs = this.parts.clock.monotonicMs();
  }

  handedOut(owner: string, wait: number, answer: string | null, attempt?: string): void {
    const served = owner === this.owner ? this.waits.get(wait) : undefined;
    if (served !== undefined && this.servingSinceMs !== null) {
      served.servedMs = this.parts.clock.monotonicMs() - this.servingSinceMs;
    }
    this.servingSinceMs = null;
    if (attempt !== undefined) return this.answeredOnce(owner, wait, answer, attempt);
    if (owner !== this.owner || answer === null || this.unsettled.has(wait)) return;
    const waiting = this.waits.get(wait);
    if (!isError(answer)) this.unsettled.set(wait, 'reply');
    if (waiting === undefined) {
      if (!isError(answer)) this.settle('return', wait);
    } else if (isError(answer) || this.parts.group.isCurrent || this.isFinal(wait)) {
      this.answered(waiting, answer);
    } else void this.verify(waiting);
  }

  /**
   * Returns true if nobody can take back what this client was given, such as an element that is in
   * another list now, or an entry of a stream. Without the reply, nobody would work on it.
   */
  private isFinal(wait: number): boolean {
    return this.parts.group.handedOut.find(this.owner, wait)?.undo === null;
  }

  private answeredOnce(owner: string, wait: number, answer: string | null, attempt: string): void {
    const waiting = this.attempts.get(attempt);
    if (waiting === undefined || answer === null) return;
    if (owner === this.owner && wait === waiting.wait) this.stop(waiting, answer);
    // The client has waited elsewhere before. The leader still has it in its queue here.
    else void this.logCommand(waiting, Wait.new);
  }

  private answered(waiting: WaitingClient, answer: string): void {
    if (waiting.client.closed && !isError(answer)) this.settle('return', waiting.wait);
    this.stop(waiting, answer);
  }

  /**
   * Replies only if the element was not taken back. This node was cut off or paused, so the leader
   * may have given it to another client, and another element to this one.
   */
  private async verify(waiting: WaitingClient): Promise<void> {
    const { group, clock } = this.parts;
    const isSure = await group.catchUp();
    if (!this.waits.has(waiting.wait)) return;
    const handed = group.handedOut.find(this.owner, waiting.wait);
    if (!isSure) clock.after(retryMs, () => void this.verify(waiting));
    else if (handed !== null) this.answered(waiting, handed.answer);
    else {
      this.unsettled.delete(waiting.wait);
      waiting.isQueued = false;
      this.send(waiting);
    }
  }

  /** The elements of this process may have changed without a call of handedOut(). */
  replaced(): void {
    const { handedOut } = this.parts.group;
    for (const waiting of this.waits.values()) {
      waiting.isQueued = false;
      if (handedOut.find(this.owner, waiting.wait) === null) this.send(waiting);
    }
    for (const waiting of this.attempts.values()) this.findAnswer(waiting);
    for (const { owner, wait, answer } of handedOut.all) {
      if (owner !== this.owner || this.unsettled.has(wait)) continue;
      const waiting = this.waits.get(wait);
      if (waiting === undefined) this.settle('return', wait);
      else if (this.isFinal(wait)) this.answered(waiting, answer);
      else void this.verify(waiting);
    }
  }

  /** The leader had no connection to this node, and has removed its clients from the queue. */
  processLost(owner: string): void {
    if (owner === this.owner) this.sendEach();
  }

  databases(...moved: readonly [DatabaseEvent, number, number]): void {
    this.moved.push(moved);
  }

  undoable(): void {
    this.undoableFrom = this.moved.length;
  }

  undone(): void {
    this.moved.length = this.undoableFrom;
  }

  settled(): void {
    for (const moved of this.moved.splice(0)) this.follow(...moved);
  }

  /** Elements that may return later follow their keys, or are removed with them. */
  private follow(event: DatabaseEvent, one: number, other: number): void {
    for (const [client, kept] of this.unread) {
      const { database } = kept;
      if (event === 'flushall' || (event === 'flushdb' && database === one)) this.drop(client);
      else if (event === 'swapdb' && (database === one || database === other)) {
        this.unread.set(client, { ...kept, database: database === one ? other : one });
      }
    }
  }

  // Elements until they are settled

  private settleWhenSent(client: Client, wait: number): void {
    const { clock } = this.parts;
    const settle = (isSent: boolean) =>
      this.settle(isSent && !client.hasLostReplies ? 'done' : 'return', wait);
    const check = () => {
      const isSending = !client.closed && client.waitingBytes > 0;
      // The client may take long to read earlier replies.
      if (isSending) clock.after(settlePauseMs, check);
      else client.whenSent(settle);
    };
    clock.nextIteration(check);
  }

  private settle(how: 'done' | 'return', wait: number): void {
    this.unsettled.set(wait, how);
    this.logSoon();
  }

  private logSoon(): void {
    if (this.isLogging) return;
    this.isLogging = true;
    this.parts.clock.endOfIteration(() => {
      void this.logSettled().then((isDone) => {
        this.isLogging = false;
        // After a failure, the next tick tries again.
        if (isDone && this.hasUnlogged) this.logSoon();
      });
    });
  }

  private get hasUnlogged(): boolean {
    const isUnlogged = (how: string) => how === 'done' || how === 'return';
    return this.restored.length > 0 || [...this.unsettled.values()].some(isUnlogged);
  }

  /** Returns false if the log has not taken everything. */
  private async logSettled(): Promise<boolean> {
    let isDone = true;
    for (const how of ['done', 'return'] as const) {
      const waits = [...this.unsettled].filter((each) => each[1] === how).map(([wait]) => wait);
      if (waits.length === 0) continue;
      for (const wait of waits) this.unsettled.set(wait, 'logging');
      const isLogged = await this.log(how, this.owner, ...waits.map(String));
      isDone &&= isLogged;
      for (const wait of waits) {
        if (isLogged) this.unsettled.delete(wait);
        else this.unsettled.set(wait, how);
      }
    }
    for (const handed of this.restored.splice(0)) {
      if (!this.returns) continue;
      const { owner, wait, database, undo, due, answer } = handed;
      const words = [owner, String(wait), String(database), undo!, String(due)];
      const isLogged = await this.log('restore', ...words, Buffer.from(answer, 'latin1'));
      if (isLogged) this.unsettled.set(wait, 'return');
      else {
        this.restored.push(handed);
        isDone = false;
      }
    }
    return isDone;
  }

  /**
   * Resolves when the log has everything about the elements of this process, at the latest after
   * `msMax`. Otherwise they would return although their clients have them.
   */
  settleAll(msMax: number): Promise<void> {
    const isOpen = () => this.isLogging || this.unsettled.size > 0 || this.restored.length > 0;
    return this.waitWhile(isOpen, msMax);
  }

  /**
   * Calls `dismiss` for each client that waits, now or later. Resolves when the workers have had
   * the time to record their last jobs, at the latest after `msMax`.
   */
  dismissAll(dismiss: (client: Client) => void, msMax: number): Promise<void> {
    this.dismiss = dismiss;
    for (const { client } of [...this.waits.values()]) dismiss(client);
    const isRecent = () => this.parts.clock.monotonicMs() - this.lastElementMs < afterElementMs;
    return this.waitWhile(() => this.ending.size > 0 || isRecent(), msMax);
  }

  /**
   * Resolves when the leader has removed the ended waits of these clients from its queue, at the
   * latest after `limits.waitMsMax`. Returns null if there are none.
   */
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
      await new Promise<void>((resolve) => clock.after(settlePauseMs, resolve));
    }
  }

  private get returns(): boolean {
    return this.parts.settings.redisValue('lost-pops') === 'return';
  }

  private async log(how: 'done' | 'return' | 'restore', ...words: Word[]): Promise<boolean> {
    const logged = how === 'return' && !this.returns ? 'done' : how;
    const outcome = await this.writer.write(settleSpec, [logged, ...words]);
    return 'reply' in outcome && !(outcome.reply instanceof Error);
  }

  /** Keeps an element until the client proves that it has read the reply. */
  private keep(client: Client, handed: Handed): void {
    this.drop(client);
    const room = limits.unreadElementsBytesMax - handed.answer.length;
    if (handed.undo === null || room < 0) return;
    // The oldest replies are the most likely ones to have been read.
    for (const other of this.unread.keys()) {
      if (this.unreadBytes <= room) break;
      this.drop(other);
    }
    this.unreadBytes += handed.answer.length;
    this.unread.set(client, { ...handed, commands: client.commands });
  }

  private drop(client: Client) {
    const kept = this.unread.get(client);
    if (kept === undefined) return null;
    this.unread.delete(client);
    this.unreadBytes -= kept.answer.length;
    return kept;
  }

  /**
   * Called when the client is closed. If its process was killed before it had read the reply, the
   * system has reset the connection.
   */
  forget(client: Client): void {
    const kept = this.drop(client);
    if (kept === null || !client.hasLostReplies || client.commands !== kept.commands) return;
    const how = this.unsettled.get(kept.wait);
    if (how === 'done') this.settle('return', kept.wait);
    else if (how === undefined || how === 'logging') {
      this.restored.push(kept);
      this.logSoon();
    }
  }

  // Periodic checks

  tick(): void {
    const { clock, group } = this.parts;
    const nowMs = clock.monotonicMs();
    if (group.usersMark !== this.usersMark) this.checkRights();
    for (const waiting of this.ending) {
      const { endedMs, wait } = waiting;
      if (nowMs - endedMs! <= limits.waitMsMax) continue;
      // An element that is being verified, or comes later, returns to its key.
      if (this.unsettled.has(wait)) this.settle('return', wait);
      this.stop(waiting, null);
    }
    if (this.hasUnlogged) this.logSoon();
    this.introduce();
    this.queue.tick();
    const owners = new Set(this.queue.owners);
    if (group.handedOut.count > 0) for (const { owner } of group.handedOut.all) owners.add(owner);
    for (const owner of this.lostSince.keys()) if (!owners.has(owner)) this.lostSince.delete(owner);
    for (const owner of owners) if (this.isLost(owner, nowMs)) void this.takeBack(owner);
  }

  /** The leader serves no client before its node has checked its rights with the newest users. */
  private checkRights(): void {
    this.usersMark = this.parts.group.usersMark;
    for (const waiting of this.waits.values()) {
      if (waiting.endedMs !== null) continue;
      waiting.refusal = waiting.client.denied(waiting.spec, waiting.args);
      waiting.usersMark = this.usersMark;
      if (waiting.refusal !== null) this.stopSoon(waiting, 0);
      else {
        waiting.isQueued = false;
        this.send(waiting);
      }
    }
  }

  /** Returns true if no node can reply to the clients of this process any more. */
  private isLost(owner: string, nowMs: number): boolean {
    const { nodeId, group, settings } = this.parts;
    const id = nodeOfProcess(owner);
    if (id === nodeId) return owner !== this.owner;
    if (!group.isLeader || group.nodes().some((node) => node.id === id && node.connected)) {
      this.lostSince.delete(owner);
      return false;
    }
    const sinceMs = this.lostSince.get(owner) ?? nowMs;
    this.lostSince.set(owner, sinceMs);
    return nowMs - sinceMs > lostElections * Number(settings.redisValue('election-timeout-ms'));
  }

  private async takeBack(owner: string): Promise<void> {
    if (this.takenBack.has(owner)) return;
    this.takenBack.add(owner);
    await this.log('return', owner);
    this.takenBack.delete(owner);
  }
}
