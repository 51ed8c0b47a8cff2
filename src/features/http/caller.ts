/**
 * Runs commands for HTTP requests. Each caller is an ordinary client of the server, except that
 * this class stands in for its socket. So the command table, permissions, limits, slow log and
 * CLIENT LIST all apply to HTTP requests too.
 */

import type { Socket } from 'node:net';
import { type CertificateUsers, certificateUsers } from '../../net/tls/certificate-user.js';
import type { Args } from '../../resp/args.js';
import { type Reply, ReplyReader } from '../../resp/reply.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { Client } from '../../server/clients/client.js';
import type { ClientLink, Endpoints } from '../../server/clients/client-link.js';
import type { Server } from '../../server/server.js';
import { ForwardedSocket } from './forwarding/forwarded-socket.js';
import { failedClient } from './http-error.js';
import { httpLimits } from './limits.js';
import { RequestMemory } from './request-memory.js';

/** Receives a streamed reply piece by piece, as its command produces it. */
export interface PieceTaker {
  /** Receives bytes as RESP sends them: the length, the value and a line end. */
  take(pieces: readonly Buffer[]): void;
  /** While true, no more pieces are passed on until resume() is called. */
  readonly isFull: boolean;
}

interface Asked {
  readonly resolve: (reply: Reply) => void;
  /** If this receives the reply, the promise resolves with null. */
  readonly pieces: PieceTaker | null;
}

/** The errors for commands that a closed client didn't run, or whose outcome is unknown. */
const notTaken = 'TRYAGAIN the node takes no more commands of this client; nothing was done';
const loggedOut = 'NOAUTH the login has ended; nothing was done';
const notKnown = 'UNCERTAIN the node has closed the client: it may or may not take effect';
const tooLong =
  `UNCERTAIN the answers are longer than ${httpLimits.httpRepliesBytesMax} bytes, so the node ` +
  'has closed the client: what changes something may or may not take effect';

/** The socket of the requests, or only its addresses if the replies are not sent there. */
type CallerEnds = Endpoints & Partial<Pick<Socket, 'writableLength' | 'writableNeedDrain'>>;

export type CallerParts = Pick<
  Server,
  'connections' | 'streamedReplies' | 'live' | 'budget' | 'group' | 'clock'
>;

export class Caller implements ClientLink {
  readonly client: Client;
  readonly memory: RequestMemory;
  /** Receives push messages, which do not answer a command. */
  onPush: (push: Reply) => void = () => {};
  onClose: () => void = () => {};
  readonly takesLate = true;
  readonly goesToLeader = true;
  readonly endsWithLogin = true;
  private readonly certificateUsers: CertificateUsers;
  /** Null unless another shard has forwarded the request. */
  private readonly forwarded: ForwardedSocket | null;
  isOfConsole = false;
  /**
   * A socket's link can buffer further commands until its client has read its replies. Here,
   * commands arrive through ask(), so there is no such buffer.
   */
  readonly hasInputRoom = false;
  readonly inputBytes = 0;
  private readonly commands: Args[] = [];
  private readonly asked: Asked[] = [];
  /** Bytes of the replies since the client was last idle. */
  replyBytes = 0;
  /** What `replyBytes` will be when the current streamed reply ends, or 0 before it begins. */
  private collectedMax = 0;
  /** Whether the last reply was a status such as OK, and not a string. */
  saidStatus = false;
  private readonly piece = new ReplyBuffer();
  private readonly reader = new ReplyReader((reply) => this.replied(reply));

  constructor(
    private readonly server: CallerParts,
    private readonly ends: CallerEnds,
    readonly isForOneScrape = false,
  ) {
    this.certificateUsers = certificateUsers(ends);
    this.forwarded = ends instanceof ForwardedSocket ? ends : null;
    const { input, ofShards, passingOn } = server.budget;
    const pool =
      this.forwarded === null ? input : this.forwarded.sender.isRouted ? ofShards : passingOn;
    this.memory = new RequestMemory(pool, this, server.group);
    this.client = server.connections.admit(this, ends);
    // A piece of a streamed reply may be no larger than one client's limit on unread output. That
    // limit is a function, because it drops when memory is short.
    this.piece.allowedBytes = server.budget.unreadBytesMax;
  }

  get certificateUser(): string | null {
    return this.certificateUsers[this.server.live.certificateUserPart];
  }

  /** Whether all commands are answered. */
  get isIdle(): boolean {
    return this.asked.length === 0;
  }

  /**
   * Runs a command. Commands run and are answered in the order of the calls. If the client is
   * closed, the promise resolves with an Error and does not reject, because the caller may have
   * stopped waiting for some of its promises.
   */
  ask(command: Args, pieces: PieceTaker | null = null): Promise<Reply> {
    return new Promise((resolve) => {
      const { isClosingOrClosed, isAuthenticated } = this.client;
      if (isClosingOrClosed) return resolve(new Error(isAuthenticated ? notTaken : loggedOut));
      this.client.markActive();
      if (this.isIdle) this.replyBytes = 0;
      this.asked.push({ resolve, pieces });
      this.commands.push(command);
      this.next();
    });
  }

  private replied(reply: Reply): void {
    const asked = this.asked.shift();
    this.saidStatus = this.reader.isStatus(reply);
    if (asked === undefined) this.onPush(reply);
    else asked.resolve(reply);
  }

  // The methods below implement ClientLink.

  get inputBufferBytes(): number {
    return this.memory.bytes;
  }

  get unsentBytes(): number {
    return this.ends.writableLength ?? 0;
  }

  get isWaitingForMemory(): boolean {
    return this.memory.isWaiting;
  }

  next(): void {
    while (this.commands.length > 0 && this.client.isReady && this.reserve()) {
      this.client.run(this.commands.shift()!);
      if (this.forwarded !== null && this.client.lastSpec?.flags.includes('blocking')) {
        this.forwarded.askForReceipt();
      }
    }
  }

  whenSent(done: (isSent: boolean) => void): void {
    if (this.forwarded === null) done(true);
    else void this.forwarded.delivered(this.server.clock).then(done);
  }

  send(): void {
    const { output } = this.client;
    if (output.isEmpty) return;
    try {
      this.read(output.takeParts());
    } catch (error) {
      this.client.fail('an HTTP request', error);
    }
    if (output.hasLate) this.server.streamedReplies.add(this);
  }

  private read(parts: readonly Buffer[]): void {
    for (const part of parts) {
      this.replyBytes += part.length;
      this.reader.take(part);
    }
    // Push messages are not kept in memory, so they do not count.
    if (this.replyBytes > httpLimits.httpRepliesBytesMax && !this.isIdle)
      this.client.closeAtLimit(
        `the replies to one HTTP request exceed ${httpLimits.httpRepliesBytesMax} bytes`,
      );
  }

  writePiece(): boolean {
    const { client, piece } = this;
    const { output } = client;
    const pieces = this.asked[0]?.pieces ?? null;
    const late = output.nextLate;
    if (client.closed || late === null) return false;
    if (pieces === null ? !this.mayRead(late.length) : pieces.isFull) return false;
    client.markActive();
    // The client is reading its replies.
    client.memory.unreadChecks = 0;
    const isWhole = late.next(piece);
    const made = piece.takeParts();
    if (pieces === null) this.read(made);
    else pieces.take(made);
    if (client.closed) return false;
    if (!isWhole) return true;
    late.close();
    output.endLate();
    this.collectedMax = 0;
    if (pieces !== null) this.replied(null);
    this.read(output.takeParts());
    if (output.hasLate) return true;
    client.scheduleFlush();
    return false;
  }

  /** Returns whether the next piece can be collected, or passed to onPush. */
  private mayRead(length: number): boolean {
    if (this.isIdle) return this.ends.writableNeedDrain !== true;
    this.collectedMax ||= this.replyBytes + length;
    return this.reserve();
  }

  /** Returns whether there is memory for the replies. If not, `resume` is called later. */
  private reserve(): boolean {
    const { collectedMax, replyBytes } = this;
    return this.memory.reserveReplies(Math.max(collectedMax, replyBytes), replyBytes, this.resume);
  }

  /** Continues when there is memory, or when the receiver of a streamed reply has capacity. */
  readonly resume = (): void => {
    this.next();
    if (this.client.output.hasLate) this.server.streamedReplies.add(this);
  };

  end(): void {
    this.client.close();
  }

  close(): void {
    this.commands.length = 0;
    this.memory.release();
    const isTooLong = this.replyBytes > httpLimits.httpRepliesBytesMax;
    const why = this.client.hadException ? failedClient : isTooLong ? tooLong : notKnown;
    for (const { resolve } of this.asked.splice(0)) resolve(new Error(why));
    this.onClose();
  }
}
