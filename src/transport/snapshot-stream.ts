/**
 * Sends and receives a snapshot on its own connection. The sender waits for the kernel after each
 * frame, and the receiver stops reading whenever the installation falls behind, so each side only
 * holds a few chunks. Every chunk carries its position, and the last frame carries the totals and a
 * checksum, so a snapshot either arrives whole or fails, and two streams' chunks can't get mixed
 * up.
 */
import { crc32 } from '../codec/checksums.js';
import {
  decodeChunk,
  decodeSnapshotEnd,
  decodeSnapshotResult,
  decodeSnapshotStart,
  encodeChunkPosition,
  encodeSnapshotEnd,
  encodeSnapshotResult,
  encodeSnapshotStart,
  type SnapshotStart,
} from '../codec/snapshot-stream.js';
import { TgError } from '../errors.js';
import type { Clock, TransportHandler } from '../ports.js';
import type { NodeId } from '../raft/types.js';
import { ChunkQueue } from './chunk-queue.js';
import { frameType } from './frame.js';
import { transportLimits } from './limits.js';
import type { PeerConnection } from './peer-connection.js';
import type { SnapshotGate } from './snapshot-gate.js';

/** Calls `onIdle` if the counter that `moved` returns hasn't changed for `idleMs`. */
class IdleWatch {
  readonly stop: () => void;
  #moved = -1;
  #movedAtMs: number;

  constructor(clock: Clock, idleMs: number, moved: () => number, onIdle: () => void) {
    this.#movedAtMs = clock.monotonicMs();
    this.stop = clock.every(idleMs / 4, () => {
      const now = clock.monotonicMs();
      const count = moved();
      if (count !== this.#moved) {
        this.#moved = count;
        this.#movedAtMs = now;
      } else if (now - this.#movedAtMs >= idleMs) {
        onIdle();
      }
    });
  }
}

export class SnapshotSender {
  readonly result: Promise<void>;
  readonly #start: SnapshotStart;
  readonly #chunks: AsyncIterable<Uint8Array>;
  #settle!: { resolve: () => void; reject: (error: Error) => void };
  #settled = false;

  constructor(start: SnapshotStart, chunks: AsyncIterable<Uint8Array>) {
    this.#start = start;
    this.#chunks = chunks;
    this.result = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
  }

  /** Starts sending in the background. `result` settles with the outcome. */
  run(connection: PeerConnection, clock: Clock, idleMs: number): void {
    const frames = connection.frames;
    const watch = new IdleWatch(
      clock,
      idleMs,
      () => frames.bytesSent + frames.bytesRead,
      () => frames.close('a snapshot that makes no progress'),
    );
    const done = () => watch.stop();
    this.result.then(done, done);
    this.#send(connection).catch((error: unknown) => {
      this.#fail(asError(error));
      frames.close('the snapshot could not be read');
    });
  }

  onFrame(connection: PeerConnection, type: number, payload: Uint8Array): void {
    if (type !== frameType.snapshotResult) throw new TgError('PROTOCOL', `unasked frame ${type}`);
    const refusal = decodeSnapshotResult(payload);
    if (refusal === null) this.#done();
    else this.#fail(new Error(`snapshot refused by the peer: ${refusal}`));
    connection.frames.close('the snapshot stream is over');
  }

  onClose(reason: string): void {
    this.#fail(new Error(`snapshot not sent: ${reason}`));
  }

  async #send({ frames }: PeerConnection): Promise<void> {
    let chunks = 0;
    let bytes = 0;
    let checksum = 0;
    await frames.writeSlowly(frameType.snapshotStart, encodeSnapshotStart(this.#start));
    for await (const chunk of this.#chunks) {
      if (this.#settled) return;
      const position = encodeChunkPosition({ chunks, bytes });
      await frames.writeSlowly(frameType.snapshotChunk, [position, chunk]);
      chunks++;
      bytes += chunk.length;
      checksum = crc32(chunk, checksum);
    }
    const end = encodeSnapshotEnd({ chunks, bytes, checksum });
    await frames.writeSlowly(frameType.snapshotEnd, [end]);
  }

  #done(): void {
    this.#settled = true;
    this.#settle.resolve();
  }

  #fail(error: Error): void {
    this.#settled = true;
    this.#settle.reject(error);
  }
}

export interface SnapshotReceiverOptions {
  readonly from: NodeId;
  readonly handler: TransportHandler;
  readonly gate: SnapshotGate;
  readonly clock: Clock;
  readonly idleMs: number;
}

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  readonly #connection: PeerConnection;
  readonly #queue: ChunkQueue;
  readonly #watch: IdleWatch;
  #started = false;
  #ended = false;
  #paused = false;
  #chunks = 0;
  #bytes = 0;
  #checksum = 0;
  /** The counter that #signOfLife() advances. */
  #signs = 0;

  constructor(connection: PeerConnection, options: SnapshotReceiverOptions) {
    const { frames } = connection;
    this.#connection = connection;
    this.#options = options;
    this.#queue = new ChunkQueue(transportLimits.snapshotQueueBytesMax, {
      onFull: () => this.#pause(),
      onRoom: () => this.#resume(),
    });
    this.#watch = new IdleWatch(
      options.clock,
      options.idleMs,
      () => frames.bytesRead + this.#signOfLife(),
      () => frames.close('a snapshot that makes no progress'),
    );
  }

  onFrame(type: number, payload: Uint8Array): void {
    if (type === frameType.snapshotStart && !this.#started) this.#start(payload);
    else if (type === frameType.snapshotChunk && this.#started && !this.#ended)
      this.#chunk(payload);
    else if (type === frameType.snapshotEnd && this.#started && !this.#ended) this.#end(payload);
    else throw new TgError('PROTOCOL', `frame ${type} out of place in a snapshot`);
  }

  onClose(reason: string): void {
    this.#watch.stop();
    this.#queue.fail(new Error(`snapshot not received: ${reason}`));
  }

  #start(payload: Uint8Array): void {
    const { from, handler, gate } = this.#options;
    const { group, term, meta } = decodeSnapshotStart(payload);
    const frames = this.#connection.frames;
    this.#started = true;
    const abort = (reason: string) => {
      this.#queue.fail(new Error(reason));
      this.#answer(reason);
    };
    gate
      .run(group, term, abort, async () => {
        if (frames.closed) throw new Error('the sender is gone');
        await handler.onSnapshot(from, group, term, meta, this.#queue);
      })
      .then(
        () => this.#answer(null),
        (error: unknown) => this.#answer(asError(error).message),
      );
  }

  #chunk(payload: Uint8Array): void {
    const { position, chunk } = decodeChunk(payload);
    if (position.chunks !== this.#chunks || position.bytes !== this.#bytes) {
      throw new TgError('PROTOCOL', 'a snapshot chunk out of place');
    }
    this.#chunks++;
    this.#bytes += chunk.length;
    this.#checksum = crc32(chunk, this.#checksum);
    this.#queue.push(chunk);
  }

  #end(payload: Uint8Array): void {
    const end = decodeSnapshotEnd(payload);
    if (
      end.chunks !== this.#chunks ||
      end.bytes !== this.#bytes ||
      end.checksum !== this.#checksum
    ) {
      throw new TgError('PROTOCOL', 'a snapshot whose totals do not fit');
    }
    this.#ended = true;
    this.#queue.end();
  }

  /** Sends the result and closes. An aborted installation calls this twice; the first call wins. */
  #answer(refusal: string | null): void {
    this.#watch.stop();
    const result = encodeSnapshotResult(refusal);
    this.#connection.frames.finish(
      frameType.snapshotResult,
      [result],
      'the snapshot stream is over',
    );
  }

  /**
   * Returns a counter that advances while the sender is waiting for this side, so that the wait
   * doesn't count as idle time. It also pings the sender, to keep it from timing out.
   */
  #signOfLife(): number {
    if (!this.#paused && !this.#ended) return this.#signs;
    this.#connection.frames.write(frameType.ping);
    return ++this.#signs;
  }

  #pause(): void {
    this.#paused = true;
    this.#connection.frames.pause();
  }

  #resume(): void {
    this.#paused = false;
    this.#connection.frames.resume();
  }
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
