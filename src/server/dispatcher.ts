/**
 * Validates a client's command, and then either runs it locally or passes it to the group. If the
 * command has to wait, the dispatcher returns a stall and is called again later with the same
 * command, so every check must be safe to repeat.
 *
 * Replies stay in command order. One that is produced here while earlier commands are pending is
 * queued behind theirs.
 */

import { TgError } from '../errors.js';
import type { Group, Refusal, SessionReadSpec } from '../group/group.js';
import { seenBy } from '../group/nodes.js';
import { isTransient, noAuth, redirectsClient, refusalText } from '../group/refusals.js';
import { limits } from '../limits.js';
import type { Clock } from '../ports.js';
import { Args } from '../resp/args.js';
import { execSpec } from '../statemachine/api/commands.js';
import { namesOrderedSession } from '../statemachine/api/sessions.js';
import { fullName, type KeyspaceSpec, type WriteSpec } from '../statemachine/api/specs.js';
import type { Acl } from './acl/acl.js';
import { provisionalRefusal } from './acl/provisional.js';
import { withRights } from './acl/script-rights.js';
import { undoExecution } from './clients/awaited-exec.js';
import type { Client, Stall } from './clients/client.js';
import type { ClientPause } from './clients/client-pause.js';
import type { ClientScheduler } from './clients/client-scheduler.js';
import { hashImportSpec } from './clients/fieldsets.js';
import type { LargeWrites } from './clients/large-writes.js';
import type { Maintenance } from './clients/maintenance.js';
import type { Redirects } from './clients/redirects.js';
import type { Session } from './clients/session.js';
import { hasLongKey, keyTooLong, resolve, unknownCommand } from './command-checks.js';
import type { AnySpec, CommandTable } from './command-table.js';
import type { BlockingWrites, Diversion } from './extension.js';
import type { Extensions } from './extensions.js';
import type { Faults } from './faults.js';
import { serverLimits } from './limits.js';
import type { LiveSettings } from './live-settings.js';
import type { LocalSpec, Outcome } from './local-spec.js';
import type { UsageMeter } from './metrics/usage.js';
import { alreadyOnce, attemptFault, blocksInOrder, noWrite, onlyExec, splitOnce } from './once.js';
import type { HeldPublishers } from './pushes/held-publishers.js';
import type { HeldSubscribers } from './pushes/held-subscribers.js';
import type { Monitors } from './pushes/monitors.js';
import { RefusedPipelines } from './refused-pipelines.js';
import { isFinal, SkippedNumbers } from './skipped-numbers.js';

export interface DispatcherParts {
  readonly nodeId: string;
  readonly table: CommandTable;
  readonly group: Group;
  readonly clock: Clock;
  readonly live: LiveSettings;
  readonly acl: Acl;
  readonly publishers: Pick<HeldPublishers, 'holds'>;
  readonly subscribers: Pick<HeldSubscribers, 'holds'>;
  readonly largeWrites: Pick<LargeWrites, 'holds' | 'submitted'>;
  readonly usage: UsageMeter;
  readonly monitors: Monitors;
  readonly pause: ClientPause;
  readonly maintenance: Maintenance;
  readonly redirects: Pick<Redirects, 'recordMoved'>;
  readonly clientScheduler: ClientScheduler;
  readonly extensions: Extensions;
  readonly faults: Pick<Faults, 'report'>;
}

/** Commands that MULTI does not queue. */
const notQueued: ReadonlySet<string> = new Set([
  'exec',
  'discard',
  'multi',
  'watch',
  'quit',
  'reset',
]);

/** A subcommand such as HIMPORT DISCARD is queued, although it has one of those names. */
const isQueuedByMulti = ({ name, container }: AnySpec) =>
  container !== undefined || !notQueued.has(name);

/**
 * Returns whether the group's refusal stops MULTI from queueing the command. Transient refusals
 * don't, because EXEC waits them out, for example until there is a leader. A follower only
 * redirects a write that has keys, and only if nothing is watched. Reads need no leader, and EXEC
 * itself handles transactions that have no keys or that watch keys on this node.
 */
function refusesQueueing(refusal: Refusal, spec: AnySpec, session: Session): boolean {
  if (refusal === 'not-leader') {
    return spec.kind === 'write' && spec.keys.first > 0 && session.watchCount === 0;
  }
  return !isTransient(refusal);
}

/**
 * The only commands that a subscribed RESP2 client may send, because it cannot distinguish other
 * replies from messages.
 */
const fromSubscriber: ReadonlySet<string> = new Set([
  'subscribe',
  'unsubscribe',
  'psubscribe',
  'punsubscribe',
  'ssubscribe',
  'sunsubscribe',
  'ping',
  'quit',
  'reset',
]);

/** An EXEC that had to wait is dispatched again after its own SUBSCRIBE has already run. */
function maySubscriberSend({ session }: Client, { name }: AnySpec): boolean {
  return fromSubscriber.has(name) || session.execution !== null;
}

function notFromSubscriber(name: string): string {
  return (
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET ` +
    'are allowed in this context'
  );
}

/**
 * Returns whether the reply is usually shorter than the command. Delaying such a command until the
 * client has read its replies would save no memory.
 */
function hasShortReply(client: Client, spec: AnySpec, args: Args): boolean {
  if (spec.kind === 'write') return !client.memory.expectsLongerReply(args.byteLength);
  return spec.flags.includes('pubsub');
}

const nothing = new Uint8Array(0);
/** Approximate memory of a queued command in addition to its bytes. */
const queuedOverheadBytes = 200;

export class Dispatcher {
  private once: AnySpec | null = null;
  /** The two parts of the current TGCACHE ONCE command. They are reused for each one. */
  private readonly attempt = new Args();
  private readonly refusedPipelines = new RefusedPipelines({
    monotonicMs: () => this.parts.clock.monotonicMs(),
  });
  private readonly command = new Args();
  private readonly skippedNumbers = new SkippedNumbers();
  /** True if the current TGCACHE ONCE command is over without having reached the log. */
  private isSkipped = false;

  constructor(private readonly parts: DispatcherParts) {}

  /** Call this once the command table is complete. */
  commandsAdded(): void {
    this.once = this.parts.table.named('tgcache|once');
  }

  dispatch(client: Client, args: Args): Stall | null {
    const named = this.parts.table.find(args);
    if (named === null) return this.refuse(client, unknownCommand(args));
    const spec = resolve(named, args, client.session.queued !== null);
    if (typeof spec === 'string') return this.refuse(client, spec, named);
    if (spec === this.once) return this.dispatchOnce(client, spec, args);
    client.lastSpec = spec;
    if (!client.isAuthenticated && !spec.flags.includes('no_auth')) {
      return this.refuse(client, noAuth, spec);
    }
    if (!client.session.isConfirmed && this.parts.acl.mustConfirm(client, spec)) return 'wait';
    if (hasLongKey(spec, args)) return this.refuse(client, keyTooLong, spec);
    if (!client.session.user.unrestricted) {
      const verdict = this.parts.acl.judge(client, spec, args);
      if (verdict === 'wait') return 'wait';
      if (verdict === 'loading') {
        // Redis accepts these commands while loading, so some clients exit if one is refused.
        const hasNoTimeout = spec.flags.includes('pubsub');
        if (this.mayWait(client, verdict, hasNoTimeout)) return 'wait';
        return this.refuse(client, refusalText(verdict, this.parts.group, spec, args), spec);
      }
      if (verdict !== null) return this.refuse(client, verdict.error, spec);
    }
    const unconfirmed = client.session.isProvisional
      ? this.checkProvisional(client, spec, args)
      : null;
    if (unconfirmed !== null) return this.refuseProvisional(client, spec, args, unconfirmed);
    if (client.protocol === 2 && client.subscriptions.any && !maySubscriberSend(client, spec)) {
      return this.refuse(client, notFromSubscriber(spec.name), spec);
    }
    const mode = client.session.maintenance;
    const moving = mode === null ? null : this.parts.maintenance.before(client, mode, spec);
    if (moving !== null) return this.refuse(client, moving, spec);
    const { pause } = this.parts;
    if (pause.hasBegun && pause.holds(spec, args, client.session)) {
      if (!client.hasEndedInput) {
        this.parts.clientScheduler.park(client);
        return 'wait';
      }
      client.finish();
      return null;
    }
    const diversion = this.parts.extensions.router?.route(client, spec, args) ?? null;
    if (diversion !== null) return this.divert(client, spec, args, diversion);
    // PUBLISH waits while subscribers or other nodes can't keep up. Inside MULTI, it waits here,
    // before it is queued, because EXEC can't pause halfway.
    if (this.parts.publishers.holds(client, spec, args)) return 'wait';
    if (client.session.queued !== null && isQueuedByMulti(spec)) {
      return this.enqueue(client, spec, args);
    }
    // This wait ends early if the client's input buffer fills up too (see RespConnection).
    if (client.buffers.isBehind && !hasShortReply(client, spec, args)) return 'unread';
    return this.parts.subscribers.holds(client, spec, args) ?? this.execute(client, spec, args);
  }

  /** For EXEC, rechecks the queued commands, because the node's status may have changed. */
  private checkProvisional({ session }: Client, spec: AnySpec, args: Args): Refusal | null {
    const commands = spec.name === 'exec' ? session.commandsOfExec(args) : [{ spec, args }];
    for (const each of commands) {
      const refusal = provisionalRefusal(each.spec, each.args, this.parts.group);
      if (refusal !== null) return refusal;
    }
    return null;
  }

  private refuseProvisional(client: Client, spec: AnySpec, args: Args, why: Refusal): Stall | null {
    // Some clients exit if a subscription is refused, but all resubscribe on a new connection.
    const subscribes = spec.name.endsWith('subscribe');
    if (redirectsClient(why)) {
      if (!subscribes) return this.sendAway(client, spec, args, why);
      client.finish();
      return null;
    }
    if (this.mayWait(client, why, subscribes)) return 'wait';
    return this.refuse(client, this.textOf(why, client, spec, args), spec);
  }

  /** Carries out the shard router's decision that the command can't run here now. */
  private divert(client: Client, spec: AnySpec, args: Args, diversion: Diversion): Stall | null {
    if (diversion.kind === 'wait') return 'wait';
    const { session } = client;
    const { kind, error } = diversion;
    if (diversion.kind === 'refused' && diversion.isLasting === true) this.skipAttempt();
    if (spec.name === 'exec') {
      // A pending WATCH would otherwise be recorded after the end of the transaction.
      if (session.watchMissing && client.pending > 0) return 'drain';
      undoExecution(client);
      session.endTransaction();
      this.parts.usage.rejected(spec);
      return this.replyError(client, error);
    }
    const isQueued = session.queued !== null && isQueuedByMulti(spec);
    if (isQueued && kind === 'moved') return this.enqueue(client, spec, args, error);
    return this.refuse(client, error, spec);
  }

  /** Dispatches the command inside TGCACHE ONCE like any other, together with its attempt. */
  private dispatchOnce(client: Client, once: AnySpec, args: Args): Stall | null {
    if (args.attempt !== null) return this.refuse(client, alreadyOnce, once);
    splitOnce(args, this.attempt, this.command);
    const attempt = this.skippedNumbers.bridge(client, this.attempt);
    this.command.attempt = attempt;
    this.isSkipped = false;
    const stall = this.dispatch(client, this.command);
    if (this.isSkipped && stall === null) this.skippedNumbers.add(client, attempt);
    // Releases the buffer, which may be large.
    this.attempt.reset(nothing);
    this.command.reset(nothing);
    return stall;
  }

  /**
   * Runs a command that has passed the checks. Local commands also call it. For example, a client's
   * EXEC packs the queued commands into a single command, and passes that in here.
   */
  execute(client: Client, spec: AnySpec, args: Args): Stall | null {
    const { group } = this.parts;
    if (spec.kind === 'local') return this.runLocal(client, spec, args);
    if (spec.kind === 'write') {
      const { attempt } = args;
      const fault = attempt === null ? null : attemptFault(client.session.user, attempt);
      const error = fault ?? this.checkArguments(spec, args);
      if (error !== null) return this.fail(client, error, spec);
      const { waiting } = spec;
      const blocks =
        waiting !== undefined &&
        waiting.reads?.timeoutMs(args) !== null &&
        !waiting.findsNothing?.(args);
      if (blocks && attempt !== null && namesOrderedSession(attempt)) {
        return this.fail(client, blocksInOrder, spec);
      }
      const writes = blocks ? this.parts.extensions.blockingWrites : null;
      if (writes !== null) return this.runBlocking(writes, client, spec, args);
      // A large command's buffer can become the log entry. But MONITOR still has to read the
      // command afterward, so the log must copy the bytes instead.
      if (this.parts.monitors.any) args.owner = null;
      const read =
        attempt === null ? spec.readFor?.(args, group.keyspace(), client.database) : undefined;
      return this.submit(client, read ?? spec, args);
    }
    if (spec.kind === 'session-read') {
      // A read that prepares a write, such as WATCH, can't be wrapped in TGCACHE ONCE.
      if (args.attempt !== null && spec.beforeWrite === true) {
        return this.refuse(client, noWrite(fullName(spec)), spec);
      }
      const error = spec.begin?.(client, args) ?? null;
      if (error !== null) return this.fail(client, error, spec);
    }
    args.attempt = null;
    this.isSkipped = true;
    return this.submit(client, spec, args);
  }

  private checkArguments(spec: WriteSpec, args: Args): string | null {
    // A transaction's commands are checked when they run, and finding their level here is slow.
    if (spec === execSpec) return null;
    // Accept arguments that need a higher cluster level. They either raise the level, or are
    // refused later with an error that lists the members that are too old.
    return spec.check(args, Math.max(this.parts.group.level, spec.levelOf?.(args) ?? 0));
  }

  /** Passes a command to the group. If it is refused, the client waits or gets an error. */
  private submit(client: Client, spec: KeyspaceSpec | SessionReadSpec, args: Args): Stall | null {
    const logged = spec === hashImportSpec ? client.session.fieldsets.expand(args) : args;
    const bytes = logged.byteLength;
    const isLarge = bytes >= serverLimits.largeWriteBytesMin && spec.kind === 'write';
    if (isLarge && this.parts.largeWrites.holds(client, bytes)) return 'wait';
    const sent =
      spec.group === 'scripting' ? withRights(this.parts.nodeId, client, spec, args) : null;
    const refusal =
      sent === null ? client.submit(spec, logged) : client.submit(sent.spec, sent.args);
    if (refusal === null || !isTransient(refusal)) client.parkedUntilMs = 0;
    if (refusal === null) {
      if (isLarge && client.pending > 0) this.parts.largeWrites.submitted(client, bytes);
      if (this.parts.monitors.any) this.parts.monitors.notify(client, spec, args);
      return null;
    }
    if (redirectsClient(refusal)) return this.sendAway(client, spec, args, refusal);
    if (isTransient(refusal) && !this.refusedPipelines.includes(client, args)) {
      if (this.mayWait(client, refusal)) return 'wait';
      this.refusedPipelines.add(client, args);
    }
    undoExecution(client);
    this.parts.usage.rejected(spec);
    return this.replyError(client, this.textOf(refusal, client, spec, args));
  }

  /** Closes the connection after the error, so that the client looks for another node. */
  private sendAway(client: Client, spec: AnySpec, args: Args, why: Refusal): null {
    undoExecution(client);
    this.parts.usage.rejected(spec);
    client.replyError(this.textOf(why, client, spec, args));
    client.finish();
    return null;
  }

  /** Runs a blocking command, such as BLPOP. It also waits while there is no leader. */
  private runBlocking(
    writes: BlockingWrites,
    client: Client,
    spec: WriteSpec,
    args: Args,
  ): Stall | null {
    const refusal = this.parts.group.writeRefusal(spec, args, client);
    if (redirectsClient(refusal)) return this.sendAway(client, spec, args, refusal);
    // While this node's disk hangs, it can't apply entries, so it couldn't deliver an element that
    // the leader popped for this client.
    if (refusal === 'hung-disk' && this.mayWait(client, refusal)) return 'wait';
    if (refusal === null || isTransient(refusal)) {
      return this.runLocal(client, writes.blocking(spec), args);
    }
    this.parts.usage.rejected(spec);
    return this.replyError(client, this.textOf(refusal, client, spec, args));
  }

  private textOf(refusal: Refusal, client: Client, spec: AnySpec, args: Args): string {
    if (refusal === 'not-leader') this.parts.redirects.recordMoved(client);
    return refusalText(refusal, seenBy(client, this.parts.group), spec, args);
  }

  /**
   * Parks the client if the refusal is likely to clear up soon, so that a short election looks like
   * a delay instead of an error. The command is dispatched again when the node's status changes.
   * Returns false if it must be refused now. With `hasNoTimeout`, or while the refusal is
   * `hung-disk`, the wait has no time limit.
   */
  mayWait(client: Client, refusal: Refusal, hasNoTimeout = false): boolean {
    if (!isTransient(refusal) || redirectsClient(refusal)) return false;
    if (client.hasEndedInput && !client.delayed.mayWait(refusal)) return false;
    const { clock, clientScheduler } = this.parts;
    const now = clock.monotonicMs();
    if (client.parkedUntilMs === 0) client.parkedUntilMs = now + limits.waitMsMax;
    if (now >= client.parkedUntilMs && !hasNoTimeout && refusal !== 'hung-disk') return false;
    clientScheduler.park(client);
    return true;
  }

  private runLocal(client: Client, spec: LocalSpec, args: Args): Stall | null {
    if (args.attempt !== null && spec.takesAttempt !== true) {
      return this.refuse(client, noWrite(fullName(spec)), spec);
    }
    if (client.pending > 0 && spec.anytime !== true) return 'drain';
    const outcome = this.runMetered(client, spec, args);
    const { errors } = client;
    client.endLocalReply();
    if (outcome === undefined) return null;
    if (typeof outcome === 'string') return outcome;
    outcome
      .catch((error: unknown) => {
        // A TgError isn't a bug. It reports a failure such as a snapshot that couldn't be written.
        const isBug = !(error instanceof TgError) || error.code === 'INVARIANT';
        if (isBug) this.parts.faults.report(`the command ${fullName(spec)}`, error);
        client.reply.error(`ERR ${error instanceof Error ? error.message : String(error)}`);
      })
      .finally(() => {
        if (client.errors !== errors) this.parts.usage.failedLate(spec);
        client.done();
      });
    return 'busy';
  }

  private runMetered(client: Client, spec: LocalSpec, args: Args): Outcome {
    const { usage, monitors } = this.parts;
    if (spec.delegates === true) return spec.run(client, args, client.beginLocalReply());
    const begun = usage.begin(spec, args);
    let outcome: Outcome;
    try {
      outcome = spec.run(client, args, client.beginLocalReply());
    } catch (error) {
      // A blocking write may be partway into the log, so closing the client isn't enough.
      if (spec.flags.includes('write')) throw error;
      return client.fail(`the command ${fullName(spec)}`, error);
    }
    if (typeof outcome === 'string') {
      usage.undoBegin();
      return outcome;
    }
    usage.end(client, spec, args, begun);
    if (monitors.any) monitors.notify(client, spec, args);
    return outcome;
  }

  /**
   * Queues a command inside MULTI. If `moved` is given, that MOVED error is the reply instead of
   * QUEUED.
   */
  private enqueue(client: Client, spec: AnySpec, args: Args, moved?: string): Stall | null {
    const { session } = client;
    const { group, live } = this.parts;
    if (args.attempt !== null) return this.refuse(client, onlyExec, spec);
    if (spec.flags.includes('no_multi')) {
      return this.refuse(client, 'ERR Command not allowed inside a transaction', spec);
    }
    if (spec.kind !== 'local' && moved === undefined) {
      const refusal = group.writeRefusal(spec, args, client);
      if (refusal !== null && refusesQueueing(refusal, spec, session)) {
        return this.refuse(client, this.textOf(refusal, client, spec, args), spec);
      }
    }
    const bytes = args.byteLength + queuedOverheadBytes;
    if (session.queuedBytes + bytes > live.queryBytesMax) {
      const text = 'ERR the transaction exceeds client-query-buffer-limit';
      return this.refuse(client, text, spec);
    }
    session.queuedBytes += bytes;
    session.queued!.push({ spec, args: args.keep() });
    if (moved !== undefined) {
      session.isRedirected = true;
      return this.replyError(client, moved);
    }
    client.beginLocalReply().simple('QUEUED');
    client.endLocalReply();
    return null;
  }

  /**
   * Refuses a command before it can be queued. Inside MULTI, EXEC will then abort (Redis:
   * flagTransaction).
   */
  private refuse(client: Client, error: string, spec?: AnySpec): Stall | null {
    const { session } = client;
    const isExec = spec?.name === 'exec';
    if (isExec && session.watchMissing && client.pending > 0) return 'drain';
    if (spec !== undefined) this.parts.usage.rejected(spec);
    if (isExec) {
      undoExecution(client);
      session.endTransaction();
      const cause = error.replace(/^ERR /, '');
      return this.replyError(client, `EXECABORT Transaction discarded because of: ${cause}`);
    }
    if (session.queued !== null) {
      session.dirty = true;
      session.isWorthRetrying ||= !isFinal(error);
    }
    return this.replyError(client, error);
  }

  /** Lets an ordered session's later writes pass the current command, which won't be logged. */
  skipAttempt(): void {
    this.isSkipped = true;
  }

  /** Replies that a command has failed, for example because of its arguments. */
  fail(client: Client, error: string, spec: AnySpec): null {
    this.parts.usage.failed(spec);
    return this.replyError(client, error);
  }

  private replyError(client: Client, error: string): null {
    this.isSkipped ||= isFinal(error);
    client.replyError(error);
    return null;
  }
}
