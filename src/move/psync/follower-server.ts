/**
 * Acts as a Redis master for Redis, Valkey and other programs that speak PSYNC. Each follower first
 * gets a snapshot of all keys, and then every change. See README.md for how to use it.
 */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../limits.js';
import { type HostPort, isLoopback, withoutMapping } from '../../net/host-port.js';
import { ReadBuffer } from '../../net/read-into.js';
import { Listener } from '../../net/sockets.js';
import { moveLimits } from '../limits.js';
import { ChangeLog } from './change-log.js';
import { Follower, type FollowerLogin, type FollowerStatus } from './follower.js';
import { FullCopy } from './full-copy.js';
import type { ChangeSink, Command, KeysAndChanges } from './keys-and-changes.js';

/**
 * Handles a FAILOVER from the old master. It must wait until `source` has everything up to this
 * offset in the old master's stream, and then call `prepare`, after which the source's changes are
 * replicated to the old master.
 */
export type TakeOver = (id: string, offset: number, prepare: () => Promise<void>) => Promise<void>;

export interface FollowerServerOptions {
  readonly source: KeysAndChanges;
  readonly login: FollowerLogin;
  /** At least this many bytes of the newest changes are held in memory, for all followers. */
  readonly backlogBytes: number;
  /** Receives messages about the followers, for the operator. */
  readonly note: (line: string) => void;
  /**
   * If absent, FAILOVER is refused. Otherwise, the old master continues as a follower without
   * needing a copy of the keys.
   */
  readonly takeOver?: TakeOver;
  /**
   * Followers that are silent for this long are disconnected. The default is Redis's 60 seconds.
   */
  readonly silenceMsMax?: number;
}

const tickMs = 1000;
/** Send regular pings, because a follower treats a minute of silence as a lost connection. */
const pingEveryTicks = 10;
const silenceMsDefault = 60_000;
const waitStepMs = 10;

const protectedText =
  '-DENIED this port has no password, so it only accepts connections from the same machine\r\n';

export class FollowerServer {
  private readonly followers = new Set<Follower>();
  private readonly log: ChangeLog;
  private readonly listener: Listener;
  private copy: FullCopy | null = null;
  /** Resolves once the source has started to feed the log. Null before the first follower. */
  private begun: Promise<void> | null = null;
  private timer: NodeJS.Timeout | undefined;
  private ticks = 0;
  /** The replication ID and offset at which a master handed over, or '' if none has. */
  private takenOverAt = '';

  constructor(private readonly options: FollowerServerOptions) {
    this.log = new ChangeLog(options.backlogBytes);
    this.listener = new Listener({
      buffer: new ReadBuffer(limits.clientReadBytes),
      allowHalfOpen: false,
      keepAlive: true,
      refusal: (socket) => this.refusal(socket),
      onSocket: (socket) => this.accept(socket),
      onError: (error) => options.note(`The port for followers failed: ${error.message}`),
    });
  }

  /** Port 0 means any free port. Rejects if the port is not available. */
  async start({ host, port }: HostPort): Promise<void> {
    await this.listener.start(host, port);
    this.timer = setInterval(() => this.tick(), tickMs);
  }

  get port(): number {
    return this.listener.port;
  }

  status(): readonly FollowerStatus[] {
    return [...this.followers].flatMap(({ status }) => status ?? []);
  }

  close(): Promise<void> {
    clearInterval(this.timer);
    return this.listener.closeNow();
  }

  private refusal({ remoteAddress }: Socket): string | null {
    const isLocal = isLoopback(withoutMapping(remoteAddress ?? '127.0.0.1'));
    if (this.options.login.password === '' && !isLocal) return protectedText;
    return this.followers.size < moveLimits.followersMax
      ? null
      : '-ERR max number of clients reached\r\n';
  }

  private accept(socket: Socket): (bytes: Buffer) => void {
    const { login, note, silenceMsMax = silenceMsDefault } = this.options;
    const follower: Follower = new Follower(socket, {
      log: this.log,
      login,
      note,
      silenceMsMax,
      admit: () => this.admit(follower),
      copy: () => this.currentCopy(),
      takeOver: (id, offset) => this.takeOver(follower, id, offset),
      wait: (followers, isOver) => this.wait(followers, isOver),
      info: () => this.info(),
    });
    this.followers.add(follower);
    socket.on('close', () => this.followers.delete(follower));
    return (bytes) => follower.receive(bytes);
  }

  private tick(): void {
    for (const follower of this.followers) follower.tick();
    this.ticks++;
    if (this.ticks % pingEveryTicks === 0 && this.status().length > 0) this.writeAlone(['PING']);
  }

  /** `follower` is passed explicitly, because it has no `status` yet. */
  private admit(follower: Follower): void {
    const all = [...this.followers].filter((each) => each === follower || each.status !== null);
    this.options.source.admit(all.flatMap(({ reads }) => reads ?? []));
  }

  private begin(): Promise<void> {
    const sink: ChangeSink = {
      bytesMax: this.options.backlogBytes,
      write: (changes) => {
        for (const [database, commands] of changes) this.log.write(database, commands);
        this.send();
      },
      restart: () => this.restart(0, null),
    };
    this.begun ??= this.options.source.follow(sink).catch((error) => {
      this.begun = null;
      throw error;
    });
    return this.begun;
  }

  /**
   * Returns the snapshot that other followers are receiving, or a new one if there is none or it is
   * too old. The caller must release it.
   */
  private async currentCopy(): Promise<FullCopy> {
    await this.begin();
    const { log, options } = this;
    // A finished snapshot is too old once the later changes exceed half of the backlog.
    if (!this.copy?.isUsable(log, log.end - options.backlogBytes / 2)) {
      this.copy = new FullCopy(log, options.source);
    }
    this.copy.retain();
    return this.copy;
  }

  /** Starts a new stream at this offset. All followers except `kept` need a full copy again. */
  private restart(at: number, kept: Follower | null): void {
    this.log.restart(at);
    this.takenOverAt = '';
    for (const each of this.followers) {
      if (each !== kept && each.status !== null) each.end('must copy all keys again');
    }
  }

  private async takeOver(follower: Follower, id: string, offset: number): Promise<void> {
    const { takeOver } = this.options;
    if (takeOver === undefined) throw new Error('this port does not take part in a FAILOVER');
    // The old master retries if it lost the connection before our reply. The log is already set up.
    const position = `${id} ${offset}`;
    if (position === this.takenOverAt) return;
    await takeOver(id, offset, async () => {
      await this.begin();
      // The changes up to here came from the old server, which must not run them again.
      await this.options.source.caughtUp();
      this.restart(offset, follower);
    });
    this.takenOverAt = position;
  }

  private writeAlone(command: Command): void {
    this.log.writeAlone(command);
    this.send();
  }

  private send(): void {
    for (const follower of this.followers) follower.send();
  }

  /**
   * Implements WAIT. Returns how many followers have caught up, or a description of the data that
   * couldn't be sent to them. `isOver` returns true after the timeout or a disconnect.
   */
  private async wait(followers: number, isOver: () => boolean): Promise<number | string> {
    // Wait until a follower has its snapshot. Right after REPLICAOF it may not have connected yet,
    // and only writing the snapshot reveals any keys that its RDB format can't hold, which WAIT
    // must report.
    const isWaiting = () => this.status().every(({ state }) => state === 'waiting');
    while (isWaiting() && followers > 0 && !isOver()) await sleep(waitStepMs);
    let end = Number.POSITIVE_INFINITY;
    let id = '';
    let lacking: string | null = null;
    const catchingUp = this.begun?.then(() => this.options.source.caughtUp());
    catchingUp?.then(
      (missing) => {
        [end, id, lacking] = [this.log.end, this.log.id, missing];
        this.writeAlone(['REPLCONF', 'GETACK', '*']);
      },
      () => {},
    );
    const isOtherStream = () => id !== '' && id !== this.log.id;
    const reached = () => [...this.followers].filter((each) => each.hasAll(end)).length;
    while (reached() < followers && lacking === null && !isOtherStream() && !isOver()) {
      await sleep(waitStepMs);
    }
    if (isOtherStream()) return isOver() ? 0 : this.wait(followers, isOver);
    return lacking ?? reached();
  }

  /** Returns the reply to INFO, in the format of Redis's replication section. */
  private info(): string {
    const { log } = this;
    const followers = this.status();
    const lines = followers.map(({ address, state, behindBytes, silentMs }, at) => {
      const [, host, port] = /^(.*):(\d+)$/.exec(address)!;
      const name = state === 'following' ? 'online' : 'send_bulk';
      const addressAndState = `ip=${host},port=${port},state=${name}`;
      const offset = log.end - behindBytes;
      const lag = Math.floor(silentMs / 1000);
      return `slave${at}:${addressAndState},offset=${offset},lag=${lag}`;
    });
    return [
      '# Replication',
      'role:master',
      `connected_slaves:${followers.length}`,
      ...lines,
      `master_replid:${log.id}`,
      `master_repl_offset:${log.end}`,
      '',
    ].join('\r\n');
  }
}
