/**
 * One end of a simulated TCP connection. It is a stream like a socket of node:net, so node:http and
 * Redis clients can use it. A side that does not read makes the other one wait, each side can be
 * closed by itself, and a socket that is closed with unread input resets the connection.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { HostPort } from '../../../src/net/host-port.js';
import type { Scheduler } from './scheduler.js';

/** A process with connections. */
export interface Endpoint {
  readonly region: string;
  /** Runs the function in the process, unless that has ended. */
  enter(run: () => void): void;
}

export interface SimSocketOptions {
  readonly endpoint: Endpoint;
  readonly local: HostPort;
  readonly remote: HostPort;
  readonly allowHalfOpen: boolean;
  /** Runs functions at the other side, in order. */
  readonly path: { push(arrive: () => void, bytes?: number): void };
  readonly wires: {
    readonly scheduler: Scheduler;
    readonly bytesPerMs: number | null;
    readonly sockets: Set<SimSocket>;
    onSent(socket: SimSocket, bytes: Buffer): void;
  };
}

/** Maximum number of bytes that were sent and that the other process has not read. */
export const windowBytes = 1024 * 1024;
/** Maximum number of bytes in one event `data`, as in Node.js. */
const readBytes = 64 * 1024;
/** With limited bandwidth, bytes arrive in pieces of this size. */
const packetBytes = 8192;

export function systemError(call: string, code: string, address = ''): Error {
  return Object.assign(new Error(`${call} ${code} ${address}`.trim()), { code, syscall: call });
}

export class SimSocket extends Duplex {
  readonly endpoint: Endpoint;
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Null until the connection is accepted. */
  peer: SimSocket | null = null;
  connecting = false;
  timeout = 0;
  bytesRead = 0;
  /** The smaller value of the two sides applies to both directions. */
  windowBytes = windowBytes;
  /** The write that does not fit into the window yet. */
  private unsent: { bytes: Buffer; readonly done: () => void } | null = null;
  private unreadByPeer = 0;
  /** What the system has received and the process has not read. */
  private arrived: Buffer[] = [];
  /** What follows the bytes that have arrived. */
  private ending: 'end' | Error | null = null;
  private wantsInput = true;
  private isReadDue = false;
  private hasSentEnd = false;
  private isClosed = false;
  private resets = false;
  private activeAtMs = 0;
  /** The time of the next check of `timeout`. */
  private checkAtMs = Number.POSITIVE_INFINITY;

  constructor(private readonly options: SimSocketOptions) {
    // The default size differs between versions of Node.js, and a seed must run alike on all.
    super({ allowHalfOpen: options.allowHalfOpen, highWaterMark: 16 * 1024 });
    this.endpoint = options.endpoint;
    [this.localAddress, this.localPort] = [options.local.host, options.local.port];
    [this.remoteAddress, this.remotePort] = [options.remote.host, options.remote.port];
    options.wires.sockets.add(this);
  }

  asSocket(): Socket {
    return this as unknown as Socket;
  }

  /** Called when the other side has accepted the connection. */
  connected(): void {
    this.run(() => {
      this.connecting = false;
      this.emit('connect');
      this.emit('ready');
    });
  }

  // Output

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.unsent = { bytes, done };
    this.flush();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), 'buffer', done);
  }

  private flush(): void {
    const { unsent } = this;
    if (unsent === null || this.isClosed) return;
    const window = Math.min(this.windowBytes, this.peer?.windowBytes ?? windowBytes);
    const part = Buffer.from(unsent.bytes.subarray(0, window - this.unreadByPeer));
    if (part.length > 0) {
      unsent.bytes = unsent.bytes.subarray(part.length);
      this.unreadByPeer += part.length;
      this.activeAtMs = this.scheduler.now;
      this.options.wires.onSent(this, part);
      const size = this.options.wires.bytesPerMs === null ? part.length : packetBytes;
      for (let at = 0; at < part.length; at += size) {
        const packet = part.subarray(at, at + size);
        this.options.path.push(() => this.peer?.receive(packet), packet.length);
      }
    }
    if (unsent.bytes.length > 0) return;
    this.unsent = null;
    unsent.done();
  }

  private wasRead(bytes: number): void {
    this.unreadByPeer -= bytes;
    if (this.unsent !== null) this.scheduler.after(0, () => this.run(() => this.flush()));
  }

  // Input

  private receive(bytes: Buffer): void {
    if (this.isClosed) return this.sendReset();
    this.arrived.push(bytes);
    this.readSoon();
  }

  override _read(): void {
    this.wantsInput = true;
    if (this.arrived.length > 0 || this.ending !== null) this.readSoon();
  }

  private readSoon(): void {
    if (this.isReadDue) return;
    this.isReadDue = true;
    this.scheduler.after(0, () => this.run(() => this.readArrived()));
  }

  private readArrived(): void {
    this.isReadDue = false;
    if (this.wantsInput && this.arrived.length > 0) {
      const bytes = this.takeArrived();
      this.activeAtMs = this.scheduler.now;
      this.bytesRead += bytes.length;
      this.peer?.wasRead(bytes.length);
      this.wantsInput = this.push(bytes);
    }
    const { ending } = this;
    // A socket that was accepted in a paused state learns of a reset only when it is used.
    if (ending instanceof Error && !this.readableFlowing && this.listenerCount('error') === 0)
      return void this.once('resume', () => this.readSoon());
    if (this.wantsInput && this.arrived.length > 0) this.readSoon();
    else if (ending instanceof Error) this.destroy(ending);
    else if (ending === 'end' && this.arrived.length === 0) {
      this.ending = null;
      this.push(null);
      this.read(0);
    }
  }

  private takeArrived(): Buffer {
    const parts: Buffer[] = [];
    for (let room = readBytes; room > 0 && this.arrived.length > 0; ) {
      const first = this.arrived[0]!;
      parts.push(first.subarray(0, room));
      if (first.length > room) this.arrived[0] = first.subarray(room);
      else this.arrived.shift();
      room -= first.length;
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }

  // The end of the connection

  override _final(done: () => void): void {
    this.sendEnd();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.vanish();
    done(error);
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once('finish', () => this.destroy());
  }

  resetAndDestroy(): this {
    this.resets = true;
    return this.destroy();
  }

  /** Closes this side without an event, as when its process is killed. */
  vanish(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.options.wires.sockets.delete(this);
    this.scheduler.settled();
    if (this.resets || this.arrived.length > 0) this.sendReset();
    else this.sendEnd();
    this.arrived = [];
  }

  /** Called when the connection was refused or reset. */
  breakBy(error: Error): void {
    if (!(this.ending instanceof Error)) this.ending = error;
    this.readSoon();
  }

  private sendEnd(): void {
    if (this.hasSentEnd) return;
    this.hasSentEnd = true;
    this.options.path.push(() => this.peer?.receiveEnd());
  }

  private receiveEnd(): void {
    this.ending ??= 'end';
    this.readSoon();
  }

  private sendReset(): void {
    this.options.path.push(() => this.peer?.breakBy(systemError('read', 'ECONNRESET')));
  }

  // Options of sockets

  /** Emits `timeout` when nothing was sent or received for `ms`. 0 turns that off. */
  setTimeout(ms: number, listener?: () => void): this {
    this.timeout = ms;
    this.activeAtMs = this.scheduler.now;
    if (listener !== undefined && ms === 0) this.off('timeout', listener);
    else if (listener !== undefined) this.once('timeout', listener);
    this.checkTimeout();
    return this;
  }

  private checkTimeout(): void {
    const dueMs = this.activeAtMs + this.timeout;
    if (this.timeout === 0 || dueMs >= this.checkAtMs) return;
    if (dueMs <= this.scheduler.now) return void this.emit('timeout');
    this.checkAtMs = dueMs;
    this.scheduler.at(dueMs, () => {
      if (this.checkAtMs !== dueMs) return;
      this.checkAtMs = Number.POSITIVE_INFINITY;
      this.run(() => this.checkTimeout());
    });
  }

  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  private get scheduler(): Scheduler {
    return this.options.wires.scheduler;
  }

  private run(run: () => void): void {
    this.endpoint.enter(() => {
      if (!this.isClosed) run();
      this.scheduler.settled();
    });
  }
}
