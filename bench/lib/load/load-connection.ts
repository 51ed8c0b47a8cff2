/**
 * One connection of a load. It sends prepared bytes and reports when their replies have arrived.
 */
import net from 'node:net';
import { writeFirstNow } from '../../../src/net/write-now.js';
import type { Load } from './loads.js';
import { ReplyCounter } from './reply-counter.js';

/** The target of a load, as described by Peer. */
export interface Target {
  readonly ports: readonly number[];
  readonly preamble?: string | null;
}

/**
 * All connections of a thread read into it. Otherwise Node.js allocates memory for each read, and
 * long replies would measure this program instead of the server.
 */
const readBuffer = Buffer.allocUnsafeSlow(256 * 1024);

export class LoadConnection {
  private readonly socket: net.Socket;
  private readonly counter = new ReplyCounter();
  private expected = 0;
  private received: (size: number) => void = () => {};

  private constructor(port: number) {
    const callback = (bytes: number) => {
      this.received(bytes);
      return true;
    };
    const onread = { buffer: readBuffer, callback };
    const options = { host: '127.0.0.1', port, noDelay: true, onread };
    this.socket = net.connect(options);
  }

  /** Connection `number` of a load; resolves when it may send. */
  static async open(target: Target, number: number): Promise<LoadConnection> {
    const { ports, preamble = null } = target;
    const connection = new LoadConnection(ports[number % ports.length]!);
    await new Promise<void>((resolve, reject) => {
      connection.socket.once('connect', resolve);
      connection.socket.once('error', reject);
    });
    if (preamble !== null) await connection.exchange(`${preamble}\r\n`, 1);
    return connection;
  }

  /** Calls `replied` with the number of replies each chunk of the socket ended. */
  listen(replied: (replies: number) => void, failed: (error: Error) => void): void {
    this.socket.removeAllListeners('error').on('error', failed);
    this.received = (size) => {
      try {
        const replies = this.counter.feed(readBuffer, size);
        if (replies > 0) replied(replies);
      } catch (error) {
        failed(error as Error);
      }
    };
  }

  send(bytes: Buffer | string): void {
    if (typeof bytes === 'string') return void this.socket.write(bytes);
    // Without the stream, a request costs this program less than its reply costs redis-server.
    const sent = writeFirstNow(this.socket, bytes, bytes.length);
    if (sent < bytes.length) this.socket.write(bytes.subarray(sent));
  }

  /** Sends and waits for all replies. */
  exchange(bytes: Buffer | string, replies: number): Promise<void> {
    this.expected = replies;
    return new Promise((resolve, reject) => {
      this.listen((count) => {
        this.expected -= count;
        if (this.expected === 0) resolve();
      }, reject);
      this.send(bytes);
    });
  }

  close(): void {
    this.socket.removeAllListeners('error').on('error', () => {});
    this.socket.destroy();
  }
}

/** Maximum memory in bytes for prepared requests. */
const preparedBytesMax = 16 * 2 ** 20;
const preparedMin = 64;

/**
 * Prepares requests of `pipeline` operations, so that creating them takes no time during the run.
 * There are as many operations as keys. With fewer, the same keys would be used again while they
 * are still in the caches of the processor, which is not so in a store with that many keys.
 */
export function prepare(load: Load, pipeline: number): Buffer[] {
  const random = (below: number) => Math.floor(Math.random() * below);
  const make = () => Buffer.concat(Array.from({ length: pipeline }, () => load.make(random)));
  const first = make();
  const fitting = Math.floor(preparedBytesMax / first.length);
  const wanted = Math.min(fitting, Math.ceil(load.shape.keys / pipeline));
  return [first, ...Array.from({ length: Math.max(preparedMin, wanted) - 1 }, make)];
}
