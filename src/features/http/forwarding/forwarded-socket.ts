/**
 * An in-memory socket for a request that another shard has forwarded. The HTTP listener serves it
 * like a real connection, so all routes, limits and permissions apply.
 */

import { Duplex } from 'node:stream';
import type { Clock } from '../../../ports.js';
import { httpLimits } from '../limits.js';
import type { Sender } from './other-shards.js';

export class ForwardedSocket extends Duplex {
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Called when takeAnswer() has more bytes to return, and when the socket closes. */
  onChange: () => void = () => {};
  /** True when the whole answer is written. A socket that closes before that has cut it off. */
  isComplete = false;
  /**
   * True if the response may contain a popped element, which is put back unless it is delivered.
   */
  awaitsReceipt = false;
  /** Reports whether the response reached the original client. Only the first call counts. */
  settle: (isDelivered: boolean) => void = () => {};
  private readonly receipt: Promise<boolean>;
  private hasWritten = false;
  private written: Buffer[] = [];
  private writtenBytes = 0;
  /** The byte that takeAnswer() has withheld, if any. */
  private readonly heldBack: Buffer[] = [];
  private resumeWriting: (() => void) | null = null;

  constructor(
    readonly sender: Sender,
    request: readonly Uint8Array[],
  ) {
    super();
    this.remoteAddress = sender.address;
    this.remotePort = sender.port;
    this.receipt = new Promise((resolve) => {
      this.settle = resolve;
    });
    for (const piece of request) this.push(piece);
    this.once('close', () => this.onChange());
  }

  /** Asks the forwarding node to confirm delivery. Must be called before the response ends. */
  askForReceipt(): void {
    this.awaitsReceipt = true;
  }

  /** Resolves to whether the replies so far have reached the client that made the request. */
  delivered(clock: Pick<Clock, 'after'>): Promise<boolean> {
    if (!this.awaitsReceipt) return Promise.resolve(true);
    return new Promise((resolve) => {
      const cancel = clock.after(httpLimits.undeliveredMsMax, () => {
        if (!this.hasWritten) resolve(!this.destroyed);
      });
      void this.receipt.then(resolve).finally(cancel);
    });
  }

  /** True if there are bytes to take, or the socket has closed. */
  get hasNews(): boolean {
    return this.writtenBytes > 0 || this.destroyed;
  }

  get isDrained(): boolean {
    return this.writtenBytes === 0;
  }

  /** Returns the next bytes of the answer. */
  takeAnswer(): readonly Buffer[] {
    const taken = this.heldBack.splice(0);
    for (let space: number = httpLimits.forwardedPieceBytes; space > 0 && !this.isDrained; ) {
      const first = this.written.shift()!;
      if (first.length > space) this.written.unshift(first.subarray(space));
      taken.push(first.subarray(0, space));
      this.writtenBytes -= taken.at(-1)!.length;
      space -= first.length;
    }
    // A client may disconnect as soon as it has the last byte, which would look like a failed
    // delivery. So that byte is held back until the end of the response.
    if (this.awaitsReceipt && !this.destroyed && taken.length > 0) {
      const last = taken.pop()!;
      taken.push(last.subarray(0, -1));
      this.heldBack.push(Buffer.from(last.subarray(-1)));
    }
    const { resumeWriting } = this;
    if (resumeWriting !== null && this.isDrained) {
      this.resumeWriting = null;
      resumeWriting();
    }
    return taken;
  }

  destroySoon(): void {
    if (this.writableFinished) this.destroy();
    else this.end().once('finish', () => this.destroy());
  }

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.hasWritten = true;
    this.writtenBytes += bytes.length;
    const isFull = this.writtenBytes >= httpLimits.forwardedPieceBytes;
    // The writer may use its buffer again after `done`.
    if (bytes.length > 0) this.written.push(isFull ? bytes : Buffer.from(bytes));
    if (isFull) this.resumeWriting = done;
    else done();
    this.onChange();
  }

  override _final(done: () => void): void {
    this.isComplete = true;
    done();
  }
}

/** Returns null unless another shard has forwarded the request. */
export function senderOf({ socket }: { readonly socket: object }): Sender | null {
  return socket instanceof ForwardedSocket ? socket.sender : null;
}
