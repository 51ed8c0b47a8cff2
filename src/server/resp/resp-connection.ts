/**
 * Serves a Redis client's socket. It reads commands for its Client, and sends the replies in one
 * write per event loop iteration. Large replies are sent in pieces.
 *
 * There is backpressure in both directions. While too many commands are unanswered, no more input
 * is read. While the client isn't reading its replies, its commands don't run, but its input is
 * still read, because many clients write a whole pipeline before they read anything. Those commands
 * are buffered, since they take less memory than their replies would. Once that buffer is full,
 * they run anyway, until the unread replies reach their own limit. Buffered commands and large ones
 * are only read if the budget that all clients share has memory for them (clients/memory/).
 */

import type { Socket } from 'node:net';
import { agreedLimits } from '../../agreed-limits.js';
import type { Group } from '../../group/group.js';
import { uploadRefusal } from '../../group/refusals.js';
import { limits } from '../../limits.js';
import { RemoteSocket } from '../../net/io/remote-socket.js';
import { type CertificateUsers, certificateUsers } from '../../net/tls/certificate-user.js';
import { partsAfter, writeFirstNow, writeNow } from '../../net/write-now.js';
import type { Clock } from '../../ports.js';
import type { ReplyMemory } from '../../resp/reply-memory.js';
import { ReplyPiece } from '../../resp/reply-piece.js';
import { pieceBytesOf } from '../../resp/reply-sink.js';
import { RequestParser } from '../../resp/request-parser.js';
import type { Client } from '../clients/client.js';
import type { ClientLink } from '../clients/client-link.js';
import type { Connections } from '../clients/connections.js';
import { WaitingPushes } from '../clients/memory/waiting-pushes.js';
import type { StreamedReplies } from '../clients/streamed-replies.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings } from '../live-settings.js';
import type { ResponseTimes } from '../metrics/response-times.js';
import type { ServerStats } from '../metrics/stats.js';
import { HeldInput } from './held-input.js';

/**
 * A connection that lingers after a fatal error is closed once the client is silent for this long.
 */
const lingerSilenceMsMax = 1000;
/**
 * Maximum number of commands that run for one client before other clients are served. The commands
 * of one read from its socket run together, unless they exceed the client's time budget.
 */
const connectionCommandsPerIterationMax = 4096;
/**
 * How much input is read ahead for a client that has used up its time budget, because a reset would
 * discard whatever is still in the socket. One event loop iteration can read this much without
 * waiting.
 */
const preemptedInputBytesMax = 2 * 1024 * 1024;
/** The most push message bytes to queue in a socket that reports its writes asynchronously. */
const pushBurstBytesMax = 4 * 1024 * 1024;

export interface RespConnectionParts {
  readonly group: Pick<Group, 'keyspace' | 'commandMemory'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'nextIteration' | 'wallMs'>;
  readonly connections: Pick<Connections, 'admit'>;
  readonly live: Pick<LiveSettings, 'bulkBytesMax' | 'queryBytesMax' | 'certificateUserPart'>;
  readonly stats: Pick<
    ServerStats,
    'inputBytes' | 'reads' | 'outputBytes' | 'writes' | 'inputDisconnections'
  >;
  readonly answerTimes: ResponseTimes;
  readonly streamedReplies: StreamedReplies;
}

export class RespConnection implements ClientLink {
  readonly client: Client;
  readonly takesLate = true;
  readonly replyMemory: ReplyMemory;
  private readonly certificateUsers: CertificateUsers;
  /** The socket if an I/O process serves it, and otherwise null. */
  private readonly remote: RemoteSocket | null;
  /** Contains the pieces of streamed replies until they are sent. */
  private piece: ReplyPiece | null = null;
  private readonly parser: RequestParser;
  /** Input that the parser hasn't seen yet, usually because it arrived during a stall. */
  private readonly held = new HeldInput();
  private inputPaused = false;
  /** True if the parser has no further complete command. */
  private needsInput = true;
  /**
   * The value of `client.commands` when this connection last yielded to the others (see rest()).
   */
  private commandsAtRest = 0;
  /**
   * Monotonic time in milliseconds since which the soft output limit is exceeded; 0 if it is not
   * exceeded.
   */
  private overSoftSinceMs = 0;
  /** True if the socket has closed, but the remaining commands still run. */
  private isDisconnected = false;
  /** True if the connection ends with an error that the client must receive. */
  private endsBroken = false;
  /** An error reply that closes the connection, even though its input was valid RESP. */
  private refusal: string | null = null;
  /**
   * The Unix time in ms at which the connection started to linger (see end()), or 0 if it hasn't.
   */
  private lingersSinceMs = 0;
  /**
   * The callback for completed writes. Only TLS sockets need one, because they always complete a
   * write asynchronously, while plain sockets usually do so within write().
   */
  private readonly onSent: (() => void) | undefined;

  constructor(
    readonly socket: Socket,
    private readonly server: RespConnectionParts,
  ) {
    this.parser = new RequestParser(server.group.commandMemory);
    this.replyMemory = server.streamedReplies.memory;
    this.certificateUsers = certificateUsers(socket);
    this.remote = socket instanceof RemoteSocket ? socket : null;
    this.client = server.connections.admit(this, socket);
    this.onSent = this.client.isEncrypted ? () => this.recycle() : undefined;
    socket.on('end', () => this.client.inputEnded());
    socket.on('drain', () => this.onDrain());
    socket.on('error', ({ syscall }: NodeJS.ErrnoException) => {
      this.client.hasFailed = true;
      this.client.hasLostReplies ||= syscall === 'write';
      this.disconnected();
    });
    socket.on('close', () => this.disconnected());
  }

  /**
   * A program may send a pipeline and exit without reading. The first replies then cause a reset,
   * which must not discard the commands that were only waiting for their turn.
   */
  private disconnected(): void {
    const { client } = this;
    if (this.isDisconnected || client.closed) return;
    this.notePreemption();
    if (!client.delayed.isActive || client.isClosingOrClosed || client.stall === 'busy') {
      return client.close();
    }
    client.discardReplies();
    this.isDisconnected = true;
    client.inputEnded();
  }

  private notePreemption(): void {
    const { client } = this;
    const hasCommands = this.inputBytes > 0 || client.stall !== null;
    client.delayed.update(hasCommands && (client.delayed.isActive || client.isWaitingForTurn));
  }

  get certificateUser(): string | null {
    return this.certificateUsers[this.server.live.certificateUserPart];
  }

  // Input

  /**
   * Parses and runs commands directly from the read buffer. That buffer is reused when this
   * returns, so anything left over must be copied, by either `parser.keep()` or `hold()`.
   */
  receive(bytes: Buffer): void {
    const { client } = this;
    const { stats } = this.server;
    stats.inputBytes += bytes.length;
    client.receivedBytes += bytes.length;
    stats.reads++;
    client.markActive();
    if (client.isClosingOrClosed) return;
    // New input gets a new deadline for waiting for a leader or for capacity.
    if (client.stall === null) client.parkedUntilMs = 0;
    const isNext = this.needsInput && !this.inputPaused && this.held.byteLength === 0;
    if (!isNext || !client.isReady) return this.hold(bytes);
    const { answerTimes } = this.server;
    if (client.pending === 0 && this.parser.buffered === 0) answerTimes.asked(client);
    this.feed(bytes);
    this.next();
    if (this.parser.buffered > 0 || client.replies.isSilent) answerTimes.forget(client);
    this.parser.keep(!this.inputPaused);
    if (client.commands - this.commandsAtRest >= connectionCommandsPerIterationMax) this.rest();
  }

  /**
   * Lets other connections run. One event loop iteration may read several MiB from a socket, and
   * that many short commands would block all others.
   */
  private rest(): void {
    this.commandsAtRest = this.client.commands;
    this.socket.pause();
    this.server.clock.nextIteration(() => {
      if (!this.inputPaused) this.socket.resume();
    });
  }

  private feed(bytes: Buffer): void {
    const { live } = this.server;
    this.parser.bulkBytesMax = live.bulkBytesMax;
    this.parser.queryBytesMax = live.queryBytesMax;
    this.parser.feed(bytes);
  }

  next(): void {
    for (;;) {
      this.runCommands();
      if (!this.client.isReady || this.parser.failed || !this.reserve()) break;
      const bytes = this.held.shift();
      if (bytes === null) break;
      this.feed(bytes);
    }
    this.notePreemption();
    // The client is gone, so nobody would receive the result of its blocking command.
    if (this.isDisconnected && this.client.stall === 'busy') this.client.close();
    if (!this.parser.failed && !this.client.closed) this.adjustInput();
  }

  /** Returns whether there is memory for the rest of an incomplete command or transaction. */
  private reserve(): boolean {
    const { memory, session } = this.client;
    const { expected, held } = this.parser;
    const bytes = session.queuedBytes + expected;
    const refusal = bytes === 0 ? null : uploadRefusal(this.server.group.keyspace(), bytes);
    if (refusal !== null) {
      this.parser.error = this.refusal = refusal;
      memory.releaseCommand();
      this.endWithError();
      return false;
    }
    if (!memory.reserveCommand(bytes, session.queuedBytes + held)) return false;
    this.remote?.expect(memory.hasReserved ? expected - held : 0);
    return true;
  }

  private runCommands(): void {
    const { client, parser } = this;
    while (client.isReady) {
      parser.authenticated = client.isAuthenticated;
      this.needsInput = !parser.next();
      if (this.needsInput) {
        if (parser.failed) this.endWithError();
        return;
      }
      client.run(parser.args);
    }
  }

  private hold(bytes: Buffer): void {
    this.held.push(bytes);
    this.adjustInput();
    // Once the held input is full, the commands must run even though the client isn't reading its
    // replies. The flush at the end of this event loop iteration resumes them.
    if (this.client.stall === 'unread' && !this.client.buffers.isBehind)
      this.client.scheduleFlush();
  }

  /**
   * Pauses or resumes reading from the socket. A client that is behind on reading its replies may
   * still send input, because it may be writing a whole pipeline before it reads.
   */
  private adjustInput(): void {
    const { memory, stall, delayed } = this.client;
    const bytes = this.held.byteLength;
    // Don't read ahead for a stalled client. For example, a PUBLISH may be waiting for slow
    // subscribers, and buffering more of that client's input would use memory that their messages
    // need.
    const mayReadAhead = delayed.isActive && stall === null && bytes < preemptedInputBytesMax;
    let isFull: boolean;
    if (stall === 'unread') isFull = !this.hasInputRoom || !memory.reserveBacklog(bytes);
    else if (mayReadAhead && memory.reserveSpare(bytes)) {
      isFull = memory.isWaiting;
    } else {
      memory.shrinkBacklog(bytes);
      // If commands are already waiting for memory, reading further ahead would only take more of
      // it.
      const isAhead = stall === null && !memory.hasSpace && this.inputBytes > 0;
      isFull = isAhead || memory.isWaiting || bytes >= serverLimits.connectionHeldBytesMax;
    }
    if (isFull === this.inputPaused) return;
    this.inputPaused = isFull;
    if (isFull) this.socket.pause();
    else this.socket.resume();
  }

  get hasInputRoom(): boolean {
    return this.held.byteLength < serverLimits.connectionUnreadInputMax;
  }

  get inputBytes(): number {
    return this.parser.buffered + this.held.byteLength;
  }

  get inputBufferBytes(): number {
    return this.parser.held + this.held.byteLength;
  }

  // Output

  send(): void {
    const { output } = this.client;
    if (this.isDisconnected) return this.client.discardReplies();
    if (output.isEmpty) return this.recycle();
    if (this.client.pending === 0) this.server.answerTimes.answered(this.client);
    // Don't write directly if there is an I/O process, whose job is to make that system call.
    if (this.remote === null) output.offer(this.writeFirst);
    if (output.isEmpty) return this.recycle();
    this.write(output.takeParts());
    if (!output.hasLate) return;
    this.writePushes();
    this.server.streamedReplies.add(this);
  }

  /**
   * Writes queued push messages immediately, as many as the socket accepts. If they only got the
   * time that is allotted to streamed replies, subscribers couldn't keep up with a publisher.
   */
  private writePushes(): void {
    const { client, socket } = this;
    const { output } = client;
    if (this.isFull) return;
    const reportsLater = this.remote !== null || client.isEncrypted;
    // If memory is short, the limit drops so far that we stop as soon as the kernel leaves any
    // bytes unsent.
    const bytesMax = reportsLater ? pieceBytesOf(output, pushBurstBytesMax) : 1;
    while (output.nextLate instanceof WaitingPushes && socket.writableLength < bytesMax) {
      this.makePiece();
    }
  }

  /** True if a 'drain' event will follow. A small backlog of unsent replies doesn't cause one. */
  private get isFull(): boolean {
    return this.socket.writableLength > 0 && this.socket.writableNeedDrain;
  }

  /** Writes the first `length` bytes directly, and returns how many the kernel has accepted. */
  private readonly writeFirst = (bytes: Buffer, length: number): number => {
    const { stats } = this.server;
    const sent = writeFirstNow(this.socket, bytes, length);
    if (sent > 0) stats.writes++;
    stats.outputBytes += sent;
    this.client.sentBytes += sent;
    return sent;
  };

  writePiece(): boolean {
    const { client } = this;
    if (client.closed || this.isDisconnected || this.isFull) return false;
    this.makePiece();
    if (client.output.nextLate !== null) return true;
    if (!client.closed) client.scheduleFlush();
    return false;
  }

  private makePiece(): void {
    const { client } = this;
    const { output } = client;
    this.recycle();
    const takesLate = false;
    this.piece ??= new ReplyPiece(undefined, takesLate, this.replyMemory);
    const { piece } = this;
    piece.protocol = client.protocol;
    piece.allowedBytes = output.allowedBytes;
    const bytesMax = pieceBytesOf(piece, agreedLimits.streamedPieceBytes);
    const made: Buffer[] = [];
    let bytes = 0;
    while (bytes < bytesMax) {
      const late = output.nextLate;
      if (late === null) break;
      const isWhole = late.next(piece);
      bytes += piece.byteLength;
      made.push(...piece.takeParts());
      if (!isWhole) break;
      late.close();
      output.endLate();
      made.push(...output.takeParts());
    }
    this.write(this.writeLent(made, piece));
    client.buffers.pieceSent();
  }

  get pieceBytes(): number {
    return this.piece?.allocatedBytes ?? 0;
  }

  /**
   * Writes parts that may refer to the keyspace, and so are only valid until it changes. Returns
   * whatever the kernel didn't accept, copied where necessary so that it can be queued.
   */
  private writeLent(parts: readonly Buffer[], piece: ReplyPiece): readonly Buffer[] {
    const { stats } = this.server;
    const sent = writeNow(this.socket, parts);
    if (sent > 0) stats.writes++;
    stats.outputBytes += sent;
    this.client.sentBytes += sent;
    return piece.takeBack(partsAfter(parts, sent));
  }

  private write(parts: readonly Buffer[]): void {
    if (parts.length === 0) return;
    const { socket } = this;
    const { stats } = this.server;
    stats.writes++;
    if (parts.length > 1) socket.cork();
    for (const part of parts) {
      stats.outputBytes += part.length;
      this.client.sentBytes += part.length;
      socket.write(part, this.onSent);
    }
    if (parts.length > 1) socket.uncork();
    if (socket.writableLength > this.client.outputLimit.hardBytes) this.client.closeAtOutputLimit();
    else this.recycle();
  }

  /** Reuses the replies' buffers, provided that the kernel has accepted all output. */
  private recycle(): void {
    if (this.socket.writableLength > 0) return;
    this.client.output.recycle();
    this.piece?.recycle();
  }

  private onDrain(): void {
    const { client } = this;
    client.markActive();
    if (client.subscriptions.any) client.flushInTurn();
    else client.scheduleFlush();
  }

  get unsentBytes(): number {
    return this.isDisconnected ? 0 : this.socket.writableLength;
  }

  whenSent(done: (isSent: boolean) => void): void {
    if (this.remote === null) done(true);
    else this.remote.whenSent(done);
  }

  check(nowMs: number): void {
    this.checkOutput(nowMs);
    this.checkEnd();
  }

  /** Closes a client that has too much unread output, or has had it for too long. */
  private checkOutput(nowMs: number): void {
    const { client } = this;
    const { softBytes, softMs } = client.outputLimit;
    const unread = client.replies.unreadLength;
    const { connectionOutputHardMax: bytesMax } = serverLimits;
    if (client.buffers.outputBytes > bytesMax)
      client.closeAtOutputLimit(`its unread output exceeds ${bytesMax} bytes`);
    else if (softBytes === 0 || unread <= softBytes) this.overSoftSinceMs = 0;
    else if (this.overSoftSinceMs === 0) this.overSoftSinceMs = nowMs;
    else if (nowMs - this.overSoftSinceMs > softMs) client.closeAtOutputLimit();
  }

  // End of the connection

  /**
   * Ends the connection after a parser error or a refusal. The error reply must follow the replies
   * to any pending commands, so this is called again once the last of them has been answered.
   */
  private endWithError(): void {
    const { client } = this;
    if (this.parser.tooLarge) {
      this.server.stats.inputDisconnections++;
      if (this.parser.error === null)
        client.closeAtLimit('a command exceeds client-query-buffer-limit');
    }
    if (this.parser.error === null) return client.close();
    if (client.pending > 0) return;
    client.replyError(this.refusal ?? `ERR Protocol error: ${this.parser.error}`);
    this.endsBroken = true;
    client.finish();
  }

  /**
   * Closes the connection gracefully. After an error, it lingers, because the client may still be
   * sending a large argument that was refused. If we closed immediately, the kernel would answer
   * that data with a reset, and the client would never receive the error.
   */
  end(): void {
    const { client, socket } = this;
    if (this.isDisconnected) client.close();
    else if (!this.endsBroken || client.hasEndedInput) socket.destroySoon();
    else if (!this.lingers) {
      client.markActive();
      this.lingersSinceMs = client.lastActiveMs;
      socket.end();
      socket.resume();
    }
  }

  get lingers(): boolean {
    return this.lingersSinceMs > 0;
  }

  /** Closes a client that has had enough time to read the error. */
  private checkEnd(): void {
    const { client } = this;
    if (!this.lingers) return;
    const now = this.server.clock.wallMs();
    const isSilent = now - client.lastActiveMs > lingerSilenceMsMax;
    if (isSilent || now - this.lingersSinceMs > limits.lingerMsMax) client.close();
  }

  close(): void {
    this.held.clear();
    this.socket.destroy();
  }
}
