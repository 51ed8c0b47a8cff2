/**
 * Handles one connection to the PSYNC port, from either a replica or a client that asks for the
 * replicas' status. A replica is sent a snapshot if it needs one, and then the stream of changes,
 * as fast as it reads them.
 */

import { createHash, timingSafeEqual } from 'node:crypto';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Args } from '../../resp/args.js';
import { RequestParser } from '../../resp/request-parser.js';
import { moveLimits } from '../limits.js';
import type { TargetName } from '../rdb/targets.js';
import type { ChangeLog } from './change-log.js';
import type { FullCopy } from './full-copy.js';

/** The login that followers must send. */
export interface FollowerLogin {
  /** If absent, the default user. Null accepts any name. */
  readonly user?: string | null | undefined;
  /** If empty, every login is accepted. */
  readonly password: string;
}

/** The state of a follower, as operators see it. */
export interface FollowerStatus {
  /** The follower's IP address and the port that it listens on. */
  readonly address: string;
  /** Whether it is waiting for the snapshot, receiving it, loading it, or receiving changes. */
  readonly state: 'waiting' | 'copying' | 'loading' | 'following';
  /** The snapshot's size and how much of it has been sent. Both are 0 after a partial resync. */
  readonly copyBytes: number;
  readonly sentBytes: number;
  /** The number of bytes of changes that the follower hasn't acknowledged. */
  readonly behindBytes: number;
  /** Time since its last sign of life. */
  readonly silentMs: number;
}

/** What a connection needs of the server. */
export interface FollowerParts {
  readonly log: ChangeLog;
  readonly login: FollowerLogin;
  /** The connection is closed if the other side neither reads nor sends for this long. */
  readonly silenceMsMax: number;
  /** Passes this follower's `reads` on to KeysAndChanges.admit(). */
  readonly admit: () => void;
  readonly copy: () => Promise<FullCopy>;
  readonly takeOver: (id: string, offset: number) => Promise<void>;
  readonly wait: (followers: number, isOver: () => boolean) => Promise<number | string>;
  readonly info: () => string;
  readonly note: (line: string) => void;
}

const okay = '+OK\r\n';
const offsetDigitsMax = 16;

export class Follower {
  private readonly parser = new RequestParser();
  private state: FollowerStatus['state'] | 'client' | 'closed' = 'client';
  private isLoggedIn: boolean;
  /** The format that the follower can read, judging by its handshake. Null if it isn't a server. */
  reads: TargetName | null = null;
  private listeningPort = '';
  private copy: FullCopy | null = null;
  private sentBytes = 0;
  /** The next position in the log to send. */
  private position = 0;
  /** The last offset that the follower acknowledged, or -1. */
  private confirmed = -1;
  /** Whether it has received all keys, but confirmed nothing since. */
  private isLoading = false;
  /** True while the socket's write buffer is full. */
  private isFull = false;
  private aliveAtMs = performance.now();
  private drained = () => {};

  constructor(
    private readonly socket: Socket,
    private readonly parts: FollowerParts,
  ) {
    this.isLoggedIn = parts.login.password === '';
    this.parser.authenticated = this.isLoggedIn;
    this.parser.queryBytesMax = moveLimits.followerQueryBytesMax;
    socket.on('drain', () => {
      this.isFull = false;
      this.aliveAtMs = performance.now();
      this.drained();
      this.send();
    });
    socket.on('error', () => {});
    socket.on('close', () => this.closed());
  }

  /** Returns null for a connection that does not replicate. */
  get status(): FollowerStatus | null {
    const { copy, sentBytes } = this;
    if (this.state === 'client' || this.state === 'closed') return null;
    const state = this.isLoading ? 'loading' : this.state;
    const behindBytes = this.parts.log.end - Math.max(this.confirmed, copy?.from ?? 0);
    const silentMs = performance.now() - this.aliveAtMs;
    const copyBytes = copy?.length ?? 0;
    return { address: this.address, state, copyBytes, sentBytes, behindBytes, silentMs };
  }

  /** Whether it has confirmed all changes before this position. */
  hasAll(position: number): boolean {
    return this.state === 'following' && !this.isLoading && this.confirmed >= position;
  }

  private get address(): string {
    const { remoteAddress = 'unknown', remotePort } = this.socket;
    return `${remoteAddress}:${this.listeningPort || remotePort}`;
  }

  receive(bytes: Buffer): void {
    // While a follower loads the keys, it sends empty lines.
    this.aliveAtMs = performance.now();
    const { parser } = this;
    parser.feed(bytes);
    while (parser.next()) this.run(parser.args);
    if (parser.error !== null) this.reply(`-ERR Protocol error: ${parser.error}\r\n`);
    // The buffer of `bytes` is about to be reused, so an incomplete command must be copied.
    if (parser.failed) this.socket.destroySoon();
    else parser.keep();
  }

  /** Sends the next changes. Call it when there are new ones. */
  send(): void {
    const { log } = this.parts;
    while (this.state === 'following') {
      if (this.position < log.start) {
        return this.end('has fallen behind by more than the backlog, and must copy all keys again');
      }
      if (this.isFull || this.position === log.end) return;
      const bytes = log.read(this.position, moveLimits.followerWriteBytes);
      this.position += bytes.length;
      this.isFull = !this.socket.write(bytes);
    }
  }

  /** Called every second. */
  tick(): void {
    // Send an empty line as a keepalive while the snapshot is being prepared.
    if (this.state === 'waiting') return void this.socket.write('\n');
    // Don't time out ordinary clients, which are silent while they wait for a reply.
    if (this.state === 'client' && this.isLoggedIn) return;
    if (performance.now() - this.aliveAtMs > this.parts.silenceMsMax) {
      this.end('has stopped responding');
    }
  }

  /** Closes the connection. Followers connect again. */
  end(why: string): void {
    if (this.status !== null) this.parts.note(`${this.address} ${why}`);
    this.closed();
    this.socket.destroy();
  }

  private closed(): void {
    this.state = 'closed';
    this.copy?.release();
    this.copy = null;
    this.drained();
  }

  private reply(text: string): void {
    // After PSYNC, a reply would corrupt the replication stream.
    if (this.state === 'client') this.socket.write(text);
  }

  private run(args: Args): void {
    if (args.is(0, 'AUTH')) return this.logIn(args);
    if (!this.isLoggedIn) return this.reply('-NOAUTH Authentication required.\r\n');
    if (args.is(0, 'REPLCONF')) this.configure(args);
    else if (args.is(0, 'PING')) this.reply('+PONG\r\n');
    else if (this.state !== 'client') return;
    else if (args.is(0, 'PSYNC') && args.count >= 3) void this.start(args);
    else if (args.is(0, 'SYNC')) void this.copyAll(false);
    else if (args.is(0, 'WAIT') && args.count === 3) void this.wait(args);
    else if (args.is(0, 'INFO')) {
      const text = this.parts.info();
      this.reply(`$${Buffer.byteLength(text)}\r\n${text}\r\n`);
    } else if (args.is(0, 'QUIT')) {
      this.reply(okay);
      this.socket.destroySoon();
    } else {
      this.reply(
        '-ERR this port only serves PSYNC, SYNC, INFO and WAIT: connect to a tgcache node ' +
          'instead\r\n',
      );
    }
  }

  private logIn(args: Args): void {
    const { user = 'default', password } = this.parts.login;
    const givenUser = args.count > 2 ? args.text(1) : 'default';
    const given = args.count > 1 ? Buffer.from(args.view(args.count - 1)) : Buffer.alloc(0);
    const isRight =
      timingSafeEqual(digest(given), digest(password)) && givenUser === (user ?? givenUser);
    if (password === '' || isRight) {
      this.isLoggedIn = true;
      this.parser.authenticated = true;
      return this.reply(okay);
    }
    this.reply('-WRONGPASS invalid username-password pair or user is disabled.\r\n');
  }

  private configure(args: Args): void {
    for (let at = 1; at + 1 < args.count; at += 2) {
      if (args.is(at, 'ACK')) {
        this.confirmed = Number(args.text(at + 1, offsetDigitsMax)) || 0;
        this.isLoading = false;
        return;
      }
      if (args.is(at, 'GETACK')) return;
      if (args.is(at, 'LISTENING-PORT')) {
        this.listeningPort = args.text(at + 1, 5);
        this.reads ??= 'redis7.0';
      }
      // Redis announces this capability since 8.0. It doesn't say whether it has modules such as
      // JSON, so we choose `redis7.4`, which is Redis 8.0's RDB format without the modules' types.
      if (args.is(at, 'CAPA') && args.is(at + 1, 'RDB-CHANNEL-REPL')) this.reads = 'redis7.4';
      // Only Valkey sends its version.
      const version = args.is(at, 'VERSION') ? Number.parseInt(args.text(at + 1, 5), 10) : 0;
      if (version >= 9) this.reads = 'valkey9';
    }
    this.reply(okay);
  }

  /**
   * Handles PSYNC, whose arguments are the follower's replication ID and the next offset it needs.
   */
  private async start(args: Args): Promise<void> {
    const { log, note, takeOver } = this.parts;
    this.parts.admit();
    const id = args.text(1);
    // PSYNC numbers the stream's bytes from 1, whereas positions in the log start at 0.
    const next = Number(args.text(2)) - 1;
    if (args.count > 3 && args.is(3, 'FAILOVER')) {
      this.state = 'waiting';
      const refusal = await takeOver(id, next).then(
        () => null,
        (error: Error) => error.message,
      );
      if (this.isClosed) return;
      if (refusal !== null) {
        this.state = 'client';
        return this.reply(`-ERR ${refusal}\r\n`);
      }
    } else if (id !== log.id || !(next >= log.start && next <= log.end)) return this.copyAll(true);
    this.socket.write(`+CONTINUE ${log.id}\r\n`);
    this.follow(next);
    note(`${this.address} resumed where it left off`);
  }

  /** Sends all keys. `hasOffset` is true for PSYNC, and false for the older SYNC command. */
  private async copyAll(hasOffset: boolean): Promise<void> {
    const { log, note } = this.parts;
    if (!hasOffset) this.parts.admit();
    this.state = 'waiting';
    try {
      const copy = await this.parts.copy();
      if (this.isClosed) return copy.release();
      this.copy = copy;
      await copy.written;
      if (copy.logId !== log.id)
        throw new Error('the changes that followed the snapshot are no longer available');
      if (hasOffset) this.socket.write(`+FULLRESYNC ${log.id} ${copy.from}\r\n`);
      await this.sendCopy(copy);
    } catch (error) {
      if (this.isClosed) return;
      note(`${this.address} did not receive all keys: ${(error as Error).message}`);
      // The follower will retry immediately, and snapshots are costly.
      await sleep(moveLimits.followerRetryMs, undefined, { ref: false });
      if (!this.isClosed) this.end('was disconnected, so that it will try again');
    }
  }

  private get isClosed(): boolean {
    return this.state === 'closed';
  }

  private async sendCopy(copy: FullCopy): Promise<void> {
    if (this.isClosed) return;
    this.state = 'copying';
    this.aliveAtMs = performance.now();
    this.socket.write(`$${copy.length}\r\n`);
    while (this.sentBytes < copy.length!) {
      const bytes = await copy.read(this.sentBytes, moveLimits.followerWriteBytes);
      if (this.isClosed) return;
      this.isFull = !this.socket.write(bytes);
      if (this.isFull) await new Promise<void>((resolve) => (this.drained = resolve));
      if (this.isClosed) return;
      this.sentBytes += bytes.length;
    }
    this.isLoading = true;
    this.follow(copy.from);
    this.copy = null;
    copy.release();
  }

  private follow(position: number): void {
    this.position = position;
    this.confirmed = position;
    this.state = 'following';
    this.aliveAtMs = performance.now();
    this.send();
  }

  private async wait(args: Args): Promise<void> {
    const [followers, timeoutMs] = [Number(args.text(1)), Number(args.text(2))];
    if (!(followers >= 0 && timeoutMs >= 0)) {
      return this.reply('-ERR value is not an integer or out of range\r\n');
    }
    // As in Redis, 0 means no limit.
    const untilMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : performance.now() + timeoutMs;
    const isOver = () => this.isClosed || performance.now() > untilMs;
    const result = await this.parts.wait(followers, isOver);
    this.reply(typeof result === 'number' ? `:${result}\r\n` : `-INCOMPLETE ${result}\r\n`);
  }
}

/** Hashes a password, because a constant-time comparison needs inputs of equal length. */
function digest(text: string | Buffer): Buffer {
  return createHash('sha256').update(text).digest();
}
