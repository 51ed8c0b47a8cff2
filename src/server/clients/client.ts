/**
 * Takes one client's commands from its link to their replies, in order, until the client is closed.
 * It tracks which commands are stalled or pending, and decides when the next one may run. A client
 * has no socket. Instead, its link delivers the commands and sends the replies (client-link.ts).
 * Its settings are in Session, its unsent replies in ReplyQueue, and its memory use in
 * ClientBuffers.
 *
 * Commands run one at a time. While a command is stalled, the link doesn't deliver the next one, so
 * the stalled command's arguments remain valid.
 */

import type { Group, Refusal, SessionReadSpec } from '../../group/group.js';
import type { Origin, ReadTracker } from '../../group/origin.js';
import { withoutMapping } from '../../net/host-port.js';
import type { Clock } from '../../ports.js';
import { Args } from '../../resp/args.js';
import type { Push } from '../../resp/push.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { KeyspaceSpec, SpecBase } from '../../statemachine/api/specs.js';
import type { Login } from '../acl/login.js';
import { type PermissionChecks, recheckCommand, recheckForwarded } from '../acl/rechecks.js';
import type { User } from '../acl/user.js';
import type { Faults } from '../faults.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings, OutputLimit } from '../live-settings.js';
import { type AwaitedExec, awaitExec } from './awaited-exec.js';
import { ClientBuffers } from './client-buffers.js';
import type { ClientLink, Endpoints } from './client-link.js';
import { DelayedPipeline } from './delayed-pipeline.js';
import type { Deliveries, Recipient } from './deliveries.js';
import type { LargeWrites } from './large-writes.js';
import type { ClientsBudget } from './memory/budget.js';
import { ClientMemory } from './memory/client-memory.js';
import { budgetLimits } from './memory/limits.js';
import { ReplyQueue } from './reply-queue.js';
import { type ClientCommand, Session } from './session.js';
import { mayBeSlow } from './slow-specs.js';
import { type Subscriber, Subscriptions } from './subscriptions.js';
import { TimeBudget } from './time-budget.js';

/** The reason why a command cannot be dispatched now. */
export type Stall =
  /** Pending commands must be answered first. */
  | 'drain'
  /** The client must read earlier replies first. */
  | 'unread'
  /**
   * The command waits for something outside this client, such as a leader, the end of CLIENT PAUSE,
   * or other clients' large writes.
   */
  | 'wait'
  /** A local command is running. */
  | 'busy';

export interface ClientParts {
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs' | 'after' | 'nextIteration'>;
  readonly group: Pick<
    Group,
    'write' | 'read' | 'defer' | 'keyspace' | 'leader' | 'isLeader' | 'hooks'
  >;
  readonly dispatcher: { dispatch(client: Client, args: Args): Stall | null };
  readonly clientScheduler: { flushSoon(client: Client): void };
  readonly deliveries: Pick<Deliveries, 'add'>;
  /** The clients whose PUBLISH is waiting for earlier messages to be delivered. */
  readonly publishers: { has(client: Client): boolean };
  /** The clients whose change of subscriptions is waiting for the same reason. */
  readonly subscribers: { has(client: Client): boolean };
  readonly largeWrites: Pick<LargeWrites, 'has' | 'answered'>;
  readonly usage: { usualMs(spec: SpecBase): number };
  /** Measures how long clients wait for replies. `forget` drops a client's current measurement. */
  readonly answerTimes: { forget(client: Client): void };
  readonly budget: Pick<ClientsBudget, 'input' | 'output' | 'pushes' | 'unreadBytesMax'>;
  readonly live: Pick<LiveSettings, 'normalOutput' | 'pubsubOutput'>;
  readonly stats: { commands: number; outputDisconnections: number; noteError(text: string): void };
  readonly acl: PermissionChecks & { readonly openLogin: Login };
  readonly redirects: { shouldForward(client: Client): boolean };
  readonly extensions: { readonly router: { movedWithTls(error: string): string } | null };
  readonly activeClients: { add(client: Client): void };
  readonly senders: { add(client: Client): number };
  readonly faults: Pick<Faults, 'report'>;
  readonly onWarning: (fields: Record<string, unknown>, text: string) => void;
  readonly onClose: (client: Client) => void;
}

const noArgs = new Args();

export class Client implements Origin, Subscriber, Recipient {
  /** The address without the port, so that it is the same for all clients on one machine. */
  readonly host: string;
  /** The address and port in the format of CLIENT LIST. */
  readonly address: string;
  readonly localAddress: string;
  readonly isEncrypted: boolean;
  pending = 0;
  /** True if the client was closed because of an exception. */
  hadException = false;
  lastWrite = 0;
  seenIndex = 0;
  tracker: ReadTracker | null = null;
  readonly session: Session;
  readonly subscriptions = new Subscriptions();
  readonly openedAtMs: number;
  lastActiveMs: number;
  lastSpec: ClientCommand | null = null;
  /** Number of commands that the client has sent. */
  commands = 0;
  /** Numbers of bytes that its RESP connection has received and sent. */
  receivedBytes = 0;
  sentBytes = 0;
  /**
   * Monotonic time in milliseconds at which commands stop waiting for a leader, or for an
   * overloaded node to accept them. Later commands share this deadline, or each would wait for the
   * full timeout in turn. 0 if no command has waited since the last one that was accepted.
   */
  parkedUntilMs = 0;
  /** Number of errors that it has received. */
  errors = 0;
  stall: Stall | null = null;
  /** True if flush() will be called at the end of this event loop iteration. */
  isDirty = false;
  awaitsDelivery = false;
  /** The size of the messages that pushInTurn() has queued since the last flush. */
  undeliveredBytes = 0;
  /** True while the client is in ActiveClients. */
  isListedActive = false;
  /** True after finish(): the client takes no more commands, but its replies are still sent. */
  private isClosing = false;
  /** True after close(): nothing more is run or sent. */
  closed = false;
  /** True if the client was closed before all replies were sent. */
  hasLostReplies = false;
  /** True if the connection has ended with an error, such as a reset. */
  hasFailed = false;
  /**
   * True if the client has closed its side of the connection. It may still wait for its replies
   * (printf ... | nc), but most clients have given up and send the command again elsewhere. So
   * commands that cannot begin at once are never run, unless they were only `delayed`.
   */
  hasEndedInput = false;
  readonly replies: ReplyQueue;
  readonly memory: ClientMemory;
  readonly buffers: ClientBuffers;
  readonly time: TimeBudget;
  readonly delayed: DelayedPipeline;
  /** Arguments of the newest command. */
  private args = noArgs;
  /** Set while the only pending command is an EXEC for which later commands must wait. */
  private awaitedExec: AwaitedExec | null = null;
  /** True from beginLocalReply() to endLocalReply(). */
  private isReplyLocal = false;
  /**
   * Caches the number by which the key history identifies this client (senders.ts), with the user
   * and client name that it was issued for.
   */
  private sentAs = { number: 0, user: '', name: '' };

  constructor(
    readonly id: number,
    ends: Endpoints,
    private readonly link: ClientLink,
    private readonly parts: ClientParts,
  ) {
    this.openedAtMs = parts.clock.wallMs();
    this.lastActiveMs = this.openedAtMs;
    this.host = withoutMapping(ends.remoteAddress ?? '');
    this.address = shown(ends.remoteAddress, ends.remotePort);
    this.localAddress = shown(ends.localAddress, ends.localPort);
    this.isEncrypted = ends.encrypted === true;
    const noteError = (text: string) => {
      this.errors++;
      parts.stats.noteError(text);
    };
    this.replies = new ReplyQueue(noteError, link, parts.budget);
    if (link.takesLate) {
      this.replies.output.replyBytesMax = () => this.replyBytesMax;
    }
    if (this.isEncrypted) {
      // The state machine's MOVED errors contain a plain-text address, because it doesn't know how
      // the client is connected. Replace it with the TLS address.
      const withTls = (error: string) => parts.extensions.router?.movedWithTls(error) ?? error;
      this.replies.output.adaptError = this.replies.later.adaptError = withTls;
    }
    this.memory = new ClientMemory(parts.budget, this);
    this.buffers = new ClientBuffers(this, link, parts.budget);
    this.time = new TimeBudget(parts.clock, this);
    this.delayed = new DelayedPipeline(parts);
    this.session = new Session(parts.acl.openLogin, link.endsWithLogin === true);
  }

  get database(): number {
    return this.session.database;
  }

  get user(): User {
    return this.session.user;
  }

  get logFields() {
    return { user: this.user.name, client: this.address, clientName: this.session.name };
  }

  get sender(): number {
    const { user, name } = this.session;
    const { sentAs } = this;
    if (sentAs.number === 0 || sentAs.user !== user.name || sentAs.name !== name) {
      this.sentAs = { number: this.parts.senders.add(this), user: user.name, name };
    }
    return this.sentAs.number;
  }

  get isLastInPipeline(): boolean {
    return this.link.inputBytes === 0;
  }

  get noTouch(): boolean {
    return this.session.noTouch;
  }

  get protocol(): 2 | 3 {
    return this.replies.protocol;
  }

  get isAuthenticated(): boolean {
    return this.session.isAuthenticated;
  }

  get certificateUser(): string | null {
    return this.link.certificateUser ?? null;
  }

  get goesToLeader(): boolean {
    return this.link.goesToLeader === true || this.session.goesToLeader;
  }

  get isOfConsole(): boolean {
    return this.link.isOfConsole === true;
  }

  /** Whether the client waits for events: messages of channels, MONITOR or changes to keys. */
  get listens(): boolean {
    const { monitors, follows } = this.session;
    return this.subscriptions.any || monitors || follows;
  }

  // What the group asks about its operations' sender. Origin documents these members.

  /** True after READONLY, with which the client accepts stale reads. */
  get stale(): boolean {
    return this.session.readOnly;
  }

  forwardsToLeader(): boolean {
    return this.parts.redirects.shouldForward(this);
  }

  get isGone(): boolean {
    return this.hasEndedInput || this.closed;
  }

  /**
   * tgcache's own clients, which send TGCACHE FORWARD, will resend the failed commands. Later
   * commands in their pipeline must not run first, so the connection accepts no more.
   */
  leaderLost(): void {
    if (this.hasEndedInput) this.delayed.leaderLost();
    if (this.session.goesToLeader) this.finish();
  }

  denied(spec: SpecBase, args: Args): string | null {
    return recheckCommand(this.parts.acl, this, spec, args);
  }

  deniedSince(index: number, spec: SpecBase, args: Args): string | null {
    return recheckForwarded(this, index, spec, args);
  }

  // Commands

  /** Whether another command may be run now. */
  get isReady(): boolean {
    return (
      this.stall === null &&
      !this.isClosing &&
      !this.closed &&
      !this.time.isResting &&
      (this.pending === 0
        ? !this.memory.mustRepay
        : this.awaitedExec === null &&
          this.pending < serverLimits.connectionPendingMax &&
          !this.time.isBooked &&
          this.memory.hasSpace)
    );
  }

  /** Whether its next command is being held back so that other clients can be served. */
  get isWaitingForTurn(): boolean {
    if (this.time.isResting || (this.time.isBooked && this.pending > 0)) return true;
    if (this.stall !== 'wait') return false;
    const { publishers, subscribers, largeWrites } = this.parts;
    return publishers.has(this) || subscribers.has(this) || largeWrites.has(this);
  }

  /**
   * Runs a command. Call this only while `isReady`. The arguments must remain unchanged until the
   * client is ready again.
   */
  run(args: Args): void {
    this.parts.stats.commands++;
    this.commands++;
    this.args = args;
    this.dispatch();
  }

  /** Dispatches the stalled command again, then continues with the next ones. */
  resume(): void {
    // A client may be woken both by the end of its wait and by a change of state. The second call
    // has nothing left to do.
    if (this.isClosingOrClosed || this.stall === null || this.stall === 'busy') return;
    this.dispatch();
    this.link.next();
  }

  private dispatch(): void {
    const { args, replies, session } = this;
    if (replies.skips === 'this') {
      // The skipped reply belongs to the command before this one, so that reply must be complete.
      if (this.pending > 0) {
        this.stall = 'drain';
        return;
      }
      replies.turnOn();
    }
    const { skips } = replies;
    const stall = this.parts.dispatcher.dispatch(this, args);
    this.stall = stall;
    if (!this.isListedActive) this.parts.activeClients.add(this);
    // Clear the result so that the next command asks the leader again, but not while the request is
    // still in progress.
    if (session.secondCheck !== 'asked') session.secondCheck = 'none';
    if (skips === 'next' && (stall === null || stall === 'busy')) replies.skips = 'this';
    if (session.caching === 'next' && stall === null) this.endCaching();
    if (stall === null && session.queued === null) this.memory.releaseCommand();
  }

  /** CLIENT CACHING applies to the next command, or to the whole next transaction. */
  private endCaching(): void {
    const { session, lastSpec } = this;
    if (session.queued === null && lastSpec?.name !== 'caching') session.caching = null;
  }

  /**
   * Passes an operation to the group, which may answer it at once. Returns the reason if it was not
   * accepted.
   */
  submit(spec: KeyspaceSpec | SessionReadSpec, args: Args): Refusal | null {
    const { group } = this.parts;
    const { session } = this;
    if (this.hasEndedInput && this.delayed.isOvertaken() && spec.kind === 'write')
      return 'changing-leader';
    const isCaching = session.caching === 'next';
    if (isCaching) session.caching = 'pending';
    if (session.execution !== null) {
      // The group writes the reply to this EXEC, perhaps immediately.
      this.isReplyLocal = false;
      this.awaitedExec = awaitExec(this, session.execution);
    }
    if (this.pending === 0) this.time.clearBookings();
    const refusal =
      spec.kind === 'write' ? group.write(this, spec, args) : group.read(this, spec, args);
    if (refusal === null) {
      this.delayed.hasAdvanced = true;
      this.countPending(args.byteLength, spec);
    } else {
      if (isCaching) session.caching = 'next';
      this.awaitedExec = null;
    }
    return refusal;
  }

  private countPending(bytes: number, spec: KeyspaceSpec | SessionReadSpec | null): void {
    if (this.pending === 0) return;
    this.memory.submitted(bytes, this.pending, spec);
    if (spec !== null && mayBeSlow(spec)) this.time.book(this.parts.usage.usualMs(spec));
  }

  /** Called when a command starts to wait for an event, which isn't the node's latency. */
  beganWaiting(): void {
    this.parts.answerTimes.forget(this);
  }

  /** Records that the client is not idle, so that `timeout` does not close it. */
  markActive(): void {
    if (!this.isListedActive) this.parts.activeClients.add(this);
    this.lastActiveMs = this.parts.clock.wallMs();
  }

  /** Called when an asynchronous local command has finished. */
  done(): void {
    this.stall = null;
    if (this.session.caching === 'next') this.endCaching();
    if (this.session.queued === null) this.memory.releaseCommand();
    // Time spent waiting for a reply isn't idle time.
    this.markActive();
    this.replies.end();
    this.scheduleFlush();
  }

  // Replies

  /** After writing a reply here, call answered() or done() to complete it. */
  get reply(): ReplySink {
    const sink = this.replies.next;
    return this.awaitedExec ?? sink;
  }

  /**
   * The client is closed if a single reply reaches this size. This is a last resort for local
   * commands, whose replies the state machine doesn't limit.
   */
  private get replyBytesMax(): number {
    // A local command's reply is only limited here if the command has no keys and isn't a TGCACHE
    // subcommand. That exempts XREAD on a change feed, and the TGCACHE subcommands that copy keys
    // to other servers, which limit the size of their replies themselves.
    const isUnchecked =
      this.isReplyLocal && this.lastSpec?.keys.first === 0 && this.lastSpec.container !== 'tgcache';
    return isUnchecked ? this.parts.group.keyspace().budget.bytesMax : Number.POSITIVE_INFINITY;
  }

  get output(): ReplyBuffer {
    return this.replies.output;
  }

  answered(): void {
    const { awaitedExec } = this;
    if (awaitedExec !== null) {
      this.awaitedExec = null;
      awaitedExec.settle();
    }
    if (this.session.caching === 'pending') this.session.caching = null;
    this.replies.end();
    this.memory.answered();
    this.parts.largeWrites.answered(this);
    // Clients that are answered later in this iteration must see that this memory is in use.
    if (this.output.byteLength > budgetLimits.unreadBytesMin) this.buffers.measure();
    this.scheduleFlush();
  }

  /**
   * Returns the sink for a reply that is made at this node. Call endLocalReply() when it is
   * complete.
   */
  beginLocalReply(): ReplySink {
    this.isReplyLocal = true;
    return this.pending === 0 ? this.replies.next : this.replies.later;
  }

  /**
   * Queues the reply that was written to beginLocalReply(): immediately, or after the replies to
   * pending commands.
   */
  endLocalReply(): void {
    this.isReplyLocal = false;
    const bytes = this.replies.later.take();
    if (bytes !== null) {
      this.parts.group.defer(this, bytes);
      this.countPending(bytes.length, null);
    }
    // The reply to an EXEC may still have to come from the group.
    if (this.pending === 0 && this.session.execution === null) this.replies.end();
    this.flushSoon();
  }

  /** Answers the current command with an error. */
  replyError(text: string): void {
    this.beginLocalReply().error(text);
    this.endLocalReply();
  }

  /**
   * Sends a push message. All push messages must use this method, so that none ends up inside a
   * reply.
   */
  push(message: Push): void {
    if (this.closed) return;
    this.replies.push(message);
    this.scheduleFlush();
  }

  /**
   * Like push(), for a message that may go to many subscribers. They are flushed in turns, with
   * limited time per event loop iteration (deliveries.ts).
   */
  pushInTurn(message: Push): void {
    if (this.closed) return;
    this.replies.push(message);
    this.undeliveredBytes += message.length;
    this.flushInTurn();
  }

  /** Like scheduleFlush(), but shares a time budget with the other subscribers. */
  flushInTurn(): void {
    if (this.replies.length > this.outputLimit.hardBytes) return this.closeAtOutputLimit();
    if (!this.isListedActive) this.parts.activeClients.add(this);
    this.parts.deliveries.add(this);
  }

  // Unread output

  /** The limits for output that the client does not read. */
  get outputLimit(): OutputLimit {
    const { live } = this.parts;
    return this.listens ? live.pubsubOutput : live.normalOutput;
  }

  whenSent(done: (isSent: boolean) => void): void {
    if (this.link.whenSent === undefined) done(true);
    else this.link.whenSent(done);
  }

  // The budget of all clients

  get isWaitingForNode(): boolean {
    return this.pending > 0 || this.stall === 'wait';
  }

  /**
   * When memory is short, this tells whether an unfinished command is the client's own fault, in
   * which case the client may be closed.
   */
  get uploader(): Client | null {
    return this.stall === 'busy' || this.isWaitingForNode ? null : this;
  }

  get hasBacklog(): boolean {
    return this.replies.pushBytes > budgetLimits.unreadBytesMin;
  }

  memoryGranted(): void {
    if (this.closed) return;
    this.markActive();
    this.link.next();
    if (this.hasEndedInput) this.flushSoon();
  }

  // Flushing

  /** Called when there is output to send, or when the client may be finished. */
  scheduleFlush(): void {
    if (this.replies.length > this.outputLimit.hardBytes) this.closeAtOutputLimit();
    else this.flushSoon();
  }

  private flushSoon(): void {
    if (!this.isListedActive) this.parts.activeClients.add(this);
    if (this.output.hasOverflowed && !this.closed)
      return this.closeAtOutputLimit('one reply exceeds command-memory-limit');
    if (this.isDirty) return;
    this.isDirty = true;
    this.parts.clientScheduler.flushSoon(this);
  }

  /**
   * Sends the replies at the end of the event loop iteration, then continues with commands that
   * were held back.
   */
  flush(): void {
    this.isDirty = false;
    this.undeliveredBytes = 0;
    if (this.closed) return this.buffers.measure();
    const { length } = this.output;
    this.link.send();
    this.memory.flushed(length, this.output.length);
    this.buffers.measure();
    if (this.stall === null) this.link.next();
    else if (this.stall === 'drain' && this.pending === 0) this.resume();
    else if (this.stall === 'unread' && !this.buffers.isBehind) this.resume();
    if (!this.isDirty && this.canEndLink) this.link.end();
  }

  // Closing

  get isClosingOrClosed(): boolean {
    return this.isClosing || this.closed;
  }

  /** True if every command has been answered, and no more will run. */
  private get canEndLink(): boolean {
    if (this.pending > 0 || this.stall === 'busy' || !this.output.isEmpty) return false;
    return this.isClosing || (this.hasEndedInput && this.isReady && !this.memory.isWaiting);
  }

  /** Called when the client has closed its side of the connection and sends no more commands. */
  inputEnded(): void {
    if (!this.hasEndedInput) this.delayed.clientLeft({ isParked: this.parkedUntilMs !== 0 });
    this.hasEndedInput = true;
    this.session.blocked?.hurry();
    if (this.stall === 'wait') this.resume();
    this.scheduleFlush();
  }

  /** Accepts no more commands, and closes the client when all replies are sent. */
  finish(): void {
    if (this.link.lingers === true) return this.close();
    this.isClosing = true;
    this.session.blocked?.hurry();
    this.scheduleFlush();
  }

  /** Drops its unsent replies and all later ones. */
  discardReplies(): void {
    this.hasLostReplies ||= this.buffers.outputBytes > 0;
    this.replies.close();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.discardReplies();
    this.session.blocked?.end();
    this.link.close();
    this.memory.close();
    this.buffers.measure();
    this.parts.onClose(this);
  }

  closeAtOutputLimit(cause = 'its unread output exceeds client-output-buffer-limit'): void {
    if (!this.closed) this.parts.stats.outputDisconnections++;
    this.closeAtLimit(cause);
  }

  /** Closes the client and logs the cause, because the client doesn't receive an error. */
  closeAtLimit(cause: string): void {
    if (this.closed) return;
    this.parts.onWarning(this.logFields, `closed the client ${this.address}: ${cause}`);
    this.close();
  }

  /** Closes the client after an exception in the work `what`, as a reply may be half written. */
  fail(what: string, error: unknown): void {
    this.parts.faults.report(what, error);
    this.hadException = true;
    this.close();
  }
}

function shown(given: string | undefined, port: number | undefined): string {
  const host = withoutMapping(given ?? '?');
  return `${host.includes(':') ? `[${host}]` : host}:${port ?? 0}`;
}
