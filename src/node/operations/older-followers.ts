/**
 * Executes commands that followers of release 0.3.0 forward: those that may take long, commands of
 * 256 KiB and more, and all writes of a follower that lags. Later releases send all writes in
 * batches (sent-batches.ts). Each client of a follower is an origin of its own here, which keeps
 * its commands in order. The replies of one event loop iteration are sent in one message.
 *
 * Release 0.5.0 no longer works together with 0.3.0. Delete this file then, the two kinds of
 * messages that it uses, and `olderFollowers` in node-parts.ts and log-runner.ts.
 */
import { ApplicationKind } from '../../codec/application.js';
import { type ByteReader, GrowingWriter } from '../../codec/byte-cursor.js';
import { Layout } from '../../codec/layout.js';
import { TgError } from '../../errors.js';
import type { Group, Origin, Refusal } from '../../group/group.js';
import { refusalText, usersChanging } from '../../group/refusals.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import { Args } from '../../resp/args.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { databaseOf, isAttempt, opcodeOf } from '../../statemachine/batch-format.js';
import type { KeyspaceSpec } from '../../statemachine/command-spec.js';
import { findSpec } from '../../statemachine/keyspace-commands.js';
import type { StateMachine } from '../../statemachine/state-machine.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import { HeldMessages } from './held-messages.js';

interface ForwardHead {
  /** This is the first field, so that received() can read it. */
  readonly session: number;
  /** Identifies the version of the users with which the follower checked the commands. */
  readonly usersMark: number;
  readonly count: number;
}

interface ReplyHead {
  readonly session: number;
  /** The replies may show the effects of log entries up to this index. */
  readonly index: number;
  readonly count: number;
}

const forwardHead = new Layout<ForwardHead>({ session: 'u32', usersMark: 'u32', count: 'u32' });
const replyHead = new Layout<ReplyHead>({ session: 'u32', index: 'integer', count: 'u32' });

export interface OlderFollowersOptions {
  readonly group: Group;
  readonly clock: Clock;
  readonly state: { readonly machine: Pick<StateMachine, 'appliedIndex'> };
  /** The users as they are applied here (current-users.ts). */
  readonly users: Pick<CurrentUsers, 'mark'>;
  /** True while leadership is being transferred or is new here. Commands wait then. */
  readonly isHeld: () => boolean;
  /** Returns false if the message was certainly not sent. */
  readonly send: (to: NodeId, ...payload: readonly Uint8Array[]) => boolean;
}

const unknownText = 'ERR the leader runs an older version that does not know this command';
const notLeaderText = 'TRYAGAIN leadership changed before the command was executed';

export class OlderFollowers {
  private readonly sessions = new Map<NodeId, Session>();
  private readonly args = new Args();
  private readonly held: HeldMessages;
  /** The newest session of each follower, and its session at the last onPeerDown. */
  private readonly named = new Map<NodeId, number>();
  private readonly broken = new Map<NodeId, number>();

  constructor(private readonly options: OlderFollowersOptions) {
    const execute = (from: NodeId, reader: ByteReader) => this.executeAll(from, reader);
    this.held = new HeldMessages({ ...options, execute });
  }

  /** True if all received commands were answered. */
  get isIdle(): boolean {
    return this.held.isEmpty && [...this.sessions.values()].every(({ isIdle }) => isIdle);
  }

  /**
   * Receives commands of a follower. `isOld` means that the follower may not know yet that a
   * connection broke and replies were lost. It would mistake the next replies for the lost ones, so
   * this connection must end too.
   *
   * @throws TgError PROTOCOL in that case, and when the message is damaged.
   */
  received(from: NodeId, reader: ByteReader, isOld = false): void {
    const session = reader.peekU32();
    if (isOld && this.broken.get(from) === session) {
      throw new TgError('PROTOCOL', 'commands after others whose replies were lost');
    }
    this.named.set(from, session);
    this.held.received(from, reader);
  }

  /** Same as HeldMessages.resume(). */
  resume(): void {
    this.held.resume();
  }

  private executeAll(from: NodeId, reader: ByteReader): void {
    const head = forwardHead.take(reader, {});
    const session = this.sessionOf(from, head.session);
    // The follower will fail these commands and start another session.
    if (session.ended) return;
    const sameUsers = head.usersMark === this.options.users.mark;
    for (let left = head.count; left > 0; left--) {
      const origin = session.stream(reader.u32(), reader.u8() === 3 ? 3 : 2);
      const code = reader.u32();
      this.readArguments(reader);
      if (isAttempt(code)) this.args.takeAttempt();
      origin.database = databaseOf(code);
      const spec = findSpec(opcodeOf(code));
      // The follower may run a newer version.
      if (spec === undefined) session.replyError(origin, unknownText);
      else if (!sameUsers) session.replyError(origin, usersChanging);
      else this.execute(session, origin, spec);
    }
  }

  private readArguments(reader: ByteReader): void {
    this.args.reset(reader.bytes);
    for (let left = reader.u32(); left > 0; left--) {
      const length = reader.u32();
      const start = reader.skip(length);
      this.args.push(start, start + length);
    }
  }

  /** Commands of a disconnected follower continue, but their replies are dropped. */
  peerDown(peer: NodeId): void {
    this.held.peerDown(peer);
    this.sessions.get(peer)?.end();
    this.sessions.delete(peer);
    const session = this.named.get(peer);
    if (session !== undefined) this.broken.set(peer, session);
  }

  private sessionOf(from: NodeId, id: number): Session {
    const known = this.sessions.get(from);
    if (known !== undefined && known.id === id) return known;
    known?.end();
    const session = new Session(id, from, this.options);
    this.sessions.set(from, session);
    return session;
  }

  private execute(session: Session, origin: ForwardedOrigin, spec: KeyspaceSpec): void {
    const { group } = this.options;
    const error = spec.kind === 'write' ? spec.check(this.args, group.level) : null;
    if (error !== null) return session.replyError(origin, error);
    const refusal =
      spec.kind === 'write'
        ? group.write(origin, spec, this.args)
        : group.read(origin, spec, this.args);
    if (refusal !== null) session.replyError(origin, this.textOf(refusal, spec));
    else session.accepted(origin);
  }

  private textOf(refusal: Refusal, spec: KeyspaceSpec): string {
    if (refusal === 'not-leader' || refusal === 'no-leader') return notLeaderText;
    return refusalText(refusal, this.options.group, spec, this.args);
  }
}

/** The commands of one follower until it fails some of them and starts another session. */
class Session {
  readonly scratch = new ReplyBuffer();
  private readonly streams = new Map<number, ForwardedOrigin>();
  private readonly replies = new GrowingWriter();
  private replyCount = 0;
  /** True when no more replies are sent. */
  ended = false;

  constructor(
    readonly id: number,
    private readonly node: NodeId,
    private readonly options: OlderFollowersOptions,
  ) {}

  get isIdle(): boolean {
    return this.streams.size === 0 && this.replyCount === 0;
  }

  stream(id: number, protocol: 2 | 3): ForwardedOrigin {
    let origin = this.streams.get(id);
    if (origin === undefined) {
      origin = new ForwardedOrigin(id, this);
      this.streams.set(id, origin);
    }
    origin.protocol = protocol;
    return origin;
  }

  /**
   * Called when the group has accepted a command. A write first runs the reads that wait, and the
   * answer to the last of them has ended the stream.
   */
  accepted(origin: ForwardedOrigin): void {
    if (origin.pending > 0) this.streams.set(origin.id, origin);
  }

  replyError(origin: ForwardedOrigin, error: string): void {
    origin.reply.error(error);
    if (origin.pending > 0) this.options.group.defer(origin, this.scratch.take()!);
    // Nothing was pending, or the group has just executed everything that was.
    if (origin.pending === 0) this.answered(origin);
  }

  /** Sends the reply in `scratch`, which belongs to the oldest pending command of `origin`. */
  answered(origin: ForwardedOrigin): void {
    const bytes = this.scratch.take() ?? new Uint8Array(0);
    if (origin.pending === 0) this.streams.delete(origin.id);
    if (this.ended) return;
    if (this.replyCount++ === 0) this.options.clock.endOfIteration(() => this.flush());
    this.replies.u32(origin.id);
    this.replies.u32(bytes.length);
    this.replies.bytes(bytes);
  }

  end(): void {
    this.ended = true;
  }

  private flush(): void {
    const index = this.options.state.machine.appliedIndex;
    const kind = Uint8Array.of(ApplicationKind.forwardReply);
    const head = replyHead.encode({ session: this.id, index, count: this.replyCount });
    const replies = this.replies.take();
    this.replyCount = 0;
    // After a lost message, later replies would be mistaken for the lost ones, because only their
    // order identifies them.
    if (!this.ended && !this.options.send(this.node, kind, head, replies)) this.end();
  }
}

class ForwardedOrigin implements Origin {
  protocol: 2 | 3 = 2;
  database = 0;
  pending = 0;
  lastWrite = 0;
  seenIndex = 0;
  readonly stale = false;
  readonly tracker = null;

  constructor(
    readonly id: number,
    private readonly session: Session,
  ) {}

  /**
   * Forwards again, because the follower does not know yet that this node is no longer the leader.
   */
  forwardsToLeader(): boolean {
    return true;
  }

  /** One buffer serves all origins, because replies are written one after another. */
  get reply(): ReplySink {
    this.session.scratch.protocol = this.protocol;
    return this.session.scratch;
  }

  answered(): void {
    this.session.answered(this);
  }
}
