/** Reads the bodies of HTTP requests, and builds commands from them. */

import type { IncomingMessage } from 'node:http';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import { Args } from '../../resp/args.js';
import { bytesOf, gapBytes, putAll, type Word } from '../../resp/words.js';
import type { Caller } from './caller.js';
import { HttpError } from './http-error.js';
import { httpLimits } from './limits.js';
import type { RequestMemory } from './request-memory.js';

/** Nothing else uses a body's buffer, so there is nothing to do when the log takes it over. */
const ownerOfBody = { letGo: () => {} };

/** Size of the buffer for a body before memory is reserved for it. */
const firstBytes = 4096;

/** The request whose body is read, and its client. */
interface Sender {
  readonly request: IncomingMessage;
  readonly caller: Caller;
}

/** Throws HttpError 408 if the next part of a body is late, or other clients need its memory. */
function inTime<T>(
  part: Promise<T>,
  clock: Pick<Clock, 'after'>,
  memory: RequestMemory,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const late = (text: string) => () => reject(new HttpError(408, text, { connection: 'close' }));
    const text = `nothing of the body came for ${httpLimits.httpIdleMsMax / 1000} s`;
    const cancel = clock.after(httpLimits.httpIdleMsMax, late(text));
    memory.giveUpBody = late('the body has stalled, and other clients need its memory');
    part.then(resolve, reject).finally(cancel);
  }).finally(() => {
    memory.giveUpBody = null;
  });
}

/**
 * All of a node's clients share one memory budget (`maxmemory-clients`), so reading a body waits
 * until memory for it has been reserved.
 */
export class Bodies {
  /** For each request passed to keep(), a getter for its body, or null until that is read. */
  private readonly kept = new WeakMap<IncomingMessage, (() => Uint8Array) | null>();

  constructor(private readonly clock: Pick<Clock, 'after'>) {}

  /** Keeps the body of a request that may have to be sent to another shard after it was read. */
  keep(request: IncomingMessage): void {
    this.kept.set(request, null);
  }

  /** Returns the body if keep() was called and it has already been read, and otherwise null. */
  readBefore(request: IncomingMessage): Uint8Array | null {
    return this.kept.get(request)?.() ?? null;
  }

  /**
   * Yields the parts of a body as they arrive. `needed` returns the memory that the body will take
   * once this many bytes have arrived. Throws HttpError 408 if no more arrive.
   */
  async *parts(
    { request, caller }: Sender,
    needed: (received: number) => number,
  ): AsyncGenerator<Buffer> {
    let received = 0;
    // A refused client must be able to read the answer, so the connection is not destroyed.
    const parts = request.iterator({ destroyOnReturn: false }) as AsyncIterableIterator<Buffer>;
    let isWaiting = false;
    try {
      for (;;) {
        isWaiting = true;
        const { value, done } = await inTime(parts.next(), this.clock, caller.memory);
        isWaiting = false;
        if (done === true) return;
        received += value.length;
        const bytes = needed(received);
        await caller.memory.reserveBody(bytes, Math.min(bytes, received));
        // A client that sends a long body slowly is not idle.
        caller.client.markActive();
        yield value;
      }
    } finally {
      // If a read is still pending, return() would block until it completes.
      if (!isWaiting) await parts.return?.();
    }
  }

  /**
   * Reads a body as one argument of a command, between the arguments `before` and `after`. Memory
   * grows with the bytes received, not with Content-Length. Throws HttpError 413 if the body is
   * longer than `most` bytes, and 408 if it stops arriving.
   */
  async command(
    sender: Sender,
    before: readonly Word[],
    after: readonly Word[],
    most: number,
  ): Promise<Args> {
    const announced = Number(sender.request.headers['content-length'] ?? 0);
    if (announced > most) throw tooLong(most);
    const args = new Args();
    const [first, last] = [before.map(bytesOf), after.map(bytesOf)];
    const around = [...first, ...last].reduce((sum, part) => sum + part.length + gapBytes, 0);
    const front = limits.takenRoomBytes + around;
    let bytes = Buffer.allocUnsafeSlow(front + Math.min(announced || firstBytes, firstBytes));
    args.reset(bytes);
    args.owner = ownerOfBody;
    const start = putAll(args, bytes, limits.takenRoomBytes, first);
    let end = start;
    for await (const piece of this.parts(sender, (received) => Math.max(announced, received))) {
      if (end + piece.length - start > most) throw tooLong(most);
      if (front + end - start + piece.length > bytes.length) {
        // Pages of this buffer that are not written to take no memory yet.
        const size = announced > 0 ? front + announced : 2 * bytes.length + piece.length;
        const wider = Buffer.allocUnsafeSlow(size);
        bytes.copy(wider, 0, 0, end);
        bytes = wider;
        args.rebase(wider, 0);
      }
      piece.copy(bytes, end);
      end += piece.length;
    }
    args.push(start, end);
    // Logging a large command shifts its arguments within the buffer, so create the view on demand.
    if (this.kept.has(sender.request)) this.kept.set(sender.request, () => args.view(first.length));
    putAll(args, bytes, end + gapBytes, last);
    return args;
  }

  /** Reads the whole body. Throws the same errors as command(). */
  async read(sender: Sender, most: number): Promise<Uint8Array> {
    return (await this.command(sender, [], [], most)).view(0);
  }
}

function tooLong(most: number): HttpError {
  return new HttpError(413, `the body is longer than ${most} bytes`);
}
