/**
 * Stands in for the socket of a client that an I/O process serves. Both processes have the
 * connection open. The I/O process reads from it and writes short replies. The node writes long
 * replies itself, since copying them between the processes would take longer. Only one of the two
 * has unsent bytes at any time, so replies stay in order. With TLS, only the I/O process writes.
 */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { agreedLimits } from '../../agreed-limits.js';
import { limits } from '../../limits.js';
import { netLimits } from '../limits.js';
import type { Receive } from '../read-into.js';
import { type FrameWriter, signals } from './frames.js';
import type { TlsFacts } from './messages.js';

type OnSent = (isSent: boolean) => void;

export class RemoteSocket extends EventEmitter {
  /** Bytes that we have given to the I/O process, and that it hasn't reported as sent yet. */
  private unreported = 0;
  /** The total number of bytes that the I/O process has reported as sent on this connection. */
  private reported = 0;
  /**
   * The callers of whenSent(), each with the value of `reported` that it waits for. There is at
   * most one for each unsent reply, so the limits of the client's output bound them.
   */
  private readonly awaited: { readonly bytes: number; readonly done: OnSent }[] = [];
  private needsDrain = false;
  private isPaused = false;
  /**
   * Flow control for input: how many more bytes the I/O process may read from the client and
   * deliver here. giveCredit() raises it to `creditMax` again.
   */
  private credit: number = limits.clientReadBytes;
  private creditMax: number = limits.clientReadBytes;
  /**
   * Input that was in flight when the connection was paused, with null for the end of the input.
   * The process gets no new credit until this is empty, so it holds at most the credit plus one
   * read.
   */
  private readonly early: (Buffer | null)[] = [];
  /** Set when the TLS handshake is complete, as in the sockets of node:tls. */
  encrypted = false;
  authorized = false;
  private certificate: TlsFacts['certificate'] = {};

  constructor(
    /** Identifies this connection on the channel to the I/O process, which `frames` writes to. */
    private readonly id: number,
    /** The node's own socket for the same connection. */
    private readonly own: Socket & { readonly _handle?: object | null },
    private readonly frames: FrameWriter,
    private receive: Receive,
  ) {
    super();
    own.on('drain', () => this.emit('drain'));
    own.on('error', (error) => this.emit('error', error));
    own.on('close', () => {
      frames.signal(id, signals.closed);
      this.emit('close');
      for (const { done } of this.awaited.splice(0)) done(false);
    });
  }

  get remoteAddress(): string | undefined {
    return this.own.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.own.remotePort;
  }

  get localAddress(): string | undefined {
    return this.own.localAddress;
  }

  get localPort(): number | undefined {
    return this.own.localPort;
  }

  getPeerCertificate(): TlsFacts['certificate'] {
    return this.certificate;
  }

  /** Completes the TLS handshake. Further data comes from the client, and is emitted as `data`. */
  secured({ authorized, certificate }: TlsFacts): void {
    this.encrypted = true;
    this.authorized = authorized;
    this.certificate = certificate;
    this.receive = (bytes) => this.emit('data', bytes);
  }

  /** The descriptor for writeNow(). Absent while the I/O process may have something to send. */
  get _handle(): object | null {
    return this.unreported === 0 ? (this.own._handle ?? null) : null;
  }

  /**
   * The number of unsent bytes. Up to `ioUnreportedBytes` of short replies count as sent, because
   * the I/O process usually waits for the client's next input before it reports having sent them.
   */
  get writableLength(): number {
    const isShort = this.unreported <= netLimits.ioUnreportedBytes;
    return this.own.writableLength + (isShort ? 0 : this.unreported);
  }

  get writableNeedDrain(): boolean {
    return this.needsDrain || this.own.writableNeedDrain;
  }

  /**
   * `onSent` is only called if the node writes the bytes itself. See whenSent() for other bytes.
   */
  write(data: Buffer | string, onSent?: () => void): void {
    const { own } = this;
    const bytes = typeof data === 'string' ? Buffer.from(data) : data;
    const isLong = bytes.length >= agreedLimits.streamedValueBytesMin && !this.encrypted;
    if (own.writableLength > 0 || (isLong && this.unreported === 0)) {
      own.write(bytes, onSent);
      return;
    }
    if (own.destroyed) return;
    this.unreported += bytes.length;
    this.needsDrain ||= this.unreported > netLimits.ioUnreportedBytes;
    this.frames.data(this.id, bytes);
  }

  /**
   * Calls `done` with true once the I/O process has written everything so far to the kernel, or
   * with false if the connection closes first.
   */
  whenSent(done: OnSent): void {
    if (this.unreported === 0 || this.own.destroyed) {
      done(this.unreported === 0);
      return;
    }
    this.awaited.push({ bytes: this.reported + this.unreported, done });
    this.frames.signal(this.id, signals.sent);
  }

  cork(): void {
    this.own.cork();
  }

  uncork(): void {
    this.own.uncork();
  }

  setKeepAlive(isOn: boolean, delayMs: number): void {
    this.own.setKeepAlive(isOn, delayMs);
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    // Like a socket, this delivers no input before the caller has returned.
    process.nextTick(() => this.deliverEarly());
  }

  private deliverEarly(): void {
    while (!this.isPaused && !this.own.destroyed) {
      const input = this.early.shift();
      if (input === undefined) return this.giveCredit();
      this.deliver(input);
    }
  }

  private deliver(input: Buffer | null): void {
    if (input === null) return void this.emit('end');
    this.credit -= input.length;
    this.receive(input);
  }

  /** Lets the process read further ahead, because there is memory for this many more bytes. */
  expect(bytes: number): void {
    this.creditMax = Math.max(limits.clientReadBytes, Math.min(bytes, netLimits.ioWaitingBytesMax));
  }

  /** Tops up the credit once half of it is used, which saves sending a signal for every read. */
  private giveCredit(): void {
    if (this.isPaused || 2 * this.credit > this.creditMax) return;
    this.frames.signal(this.id, signals.read, this.creditMax - this.credit);
    this.credit = this.creditMax;
  }

  end(): void {
    if (this.own.writableLength > 0) this.own.end();
    else this.frames.signal(this.id, signals.end);
  }

  destroySoon(): void {
    if (this.own.writableLength > 0) this.own.destroySoon();
    else this.frames.signal(this.id, signals.closeWhenSent);
  }

  destroy(): void {
    this.own.destroy();
  }

  // What the I/O process reports

  /** Receives input, or null at its end. The bytes are only valid until this returns. */
  received(input: Buffer | null): void {
    if (this.isPaused || this.early.length > 0) this.early.push(input && Buffer.from(input));
    else {
      this.deliver(input);
      this.giveCredit();
    }
  }

  sent(bytes: number): void {
    this.unreported -= bytes;
    this.reported += bytes;
    const { awaited } = this;
    while (awaited.length > 0 && awaited[0]!.bytes <= this.reported) awaited.shift()!.done(true);
    if (!this.needsDrain || this.unreported > netLimits.ioUnreportedBytes) return;
    this.needsDrain = false;
    this.emit('drain');
  }

  signal(signal: number): void {
    if (signal === signals.end) this.received(null);
    else if (signal === signals.failed) this.fail('the connection has failed');
    else if (signal === signals.closed) this.destroy();
  }

  /** Closes the connection with an error, because replies may have been lost. */
  fail(reason: string): void {
    this.own.destroy(new Error(reason));
  }
}
