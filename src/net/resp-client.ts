/**
 * A minimal RESP2 client for one connection, which sends commands and returns their replies in
 * order. It doesn't log in, retry or reconnect. The command line, links between clusters and
 * jepsen-lite build on it. With the `clock` and `connect` options, it can run in simulated time.
 */
import type { Socket } from 'node:net';
import type { Clock } from '../ports.js';
import { isBroken, type Reply, ReplyReader } from '../resp/reply.js';
import type { HostPort } from './host-port.js';
import { dial, nameLookups } from './sockets.js';
import type { Connect } from './tls/client-tls.js';

/** The server refused a command. The connection can still be used. */
export class ErrorReply extends Error {}

/** Either side closed the connection, without an error. */
export class ConnectionClosed extends Error {
  constructor() {
    super('connection closed');
  }
}

export interface RespClientOptions {
  /** If absent, the timers of the process are used. */
  readonly clock?: Pick<Clock, 'after'>;
  /** Opens the socket, for example with TLS or on a simulated network. The default is plain TCP. */
  readonly connect?: Connect | undefined;
  /** Returns the error that callers get when the connection has ended for this reason. */
  readonly explain?: (cause: Error) => Error;
  /** Sees each reply first. Returns true if it is not to count as the reply to a command. */
  readonly intercept?: (reply: Reply) => boolean;
}

/** Commands that were sent together. */
interface Waiting {
  readonly count: number;
  readonly replies: Reply[];
  /** Called with null when there are all replies. */
  readonly end: (error: Error | null) => void;
}

const processClock: Pick<Clock, 'after'> = {
  after: (delayMs, run) => {
    const timer = setTimeout(run, delayMs);
    return () => clearTimeout(timer);
  },
};

export class RespClient {
  /** Resolves with the reason when the connection has ended. */
  readonly ended: Promise<Error>;
  receivedBytes = 0;
  protected readonly socket: Socket;
  private readonly clock: Pick<Clock, 'after'>;
  private readonly reader = new ReplyReader((reply) => this.take(reply));
  private readonly waiting: Waiting[] = [];
  private endedBy: Error | null = null;
  private onEnd: (error: Error) => void = () => {};
  private silence: { readonly ms: number; readonly text: string } | null = null;
  private cancelSilence: () => void = () => {};

  /** Starts to connect. Commands can be sent at once. */
  constructor(
    private readonly dialed: HostPort,
    private readonly options: RespClientOptions = {},
  ) {
    this.clock = options.clock ?? processClock;
    this.ended = new Promise((resolve) => {
      this.onEnd = resolve;
    });
    this.socket = dial(dialed, { open: options.connect });
    this.socket.on('data', (chunk: Buffer) => this.receive(chunk));
    this.socket.on('error', (error) => this.close(error));
    this.socket.on('close', () => this.close());
  }

  get isClosed(): boolean {
    return this.endedBy !== null;
  }

  /** Whether a command waits for its reply. */
  get isWaiting(): boolean {
    return this.waiting.length > 0;
  }

  /**
   * Sends `count` encoded commands, and returns their replies. A command that fails yields an
   * ErrorReply. Rejects if the connection closes, which also happens after `timeoutMs`.
   */
  send(bytes: Buffer, count: number, timeoutMs: number | null = null): Promise<readonly Reply[]> {
    return new Promise((resolve, reject) => {
      if (this.endedBy !== null) return reject(this.endedBy);
      const cancel = timeoutMs === null ? null : this.closeAfter(timeoutMs);
      const replies: Reply[] = [];
      const end = (error: Error | null) => {
        cancel?.();
        if (error === null) resolve(replies);
        else reject(error);
      };
      this.waiting.push({ count, replies, end });
      this.socket.write(bytes);
    });
  }

  /** Ends the connection after this time, unless the returned function is called before. */
  closeAfter(ms: number, text = `no answer in ${ms} ms`): () => void {
    return this.clock.after(ms, () => {
      const delay = this.socket.connecting ? nameLookups.delayOf(this.dialed.host) : null;
      this.close(new Error(delay ?? text));
    });
  }

  /** Ends the connection with this text if nothing is received for this time. Null is no limit. */
  limitSilence(limit: { readonly ms: number; readonly text: string } | null): void {
    this.cancelSilence();
    this.silence = limit;
    if (limit === null || this.isClosed) return;
    this.cancelSilence = this.closeAfter(limit.ms, limit.text);
  }

  /** Commands that wait for their replies are rejected, and so are later ones. */
  close(cause: Error = new ConnectionClosed()): void {
    if (this.isClosed) return;
    const error = this.options.explain?.(cause) ?? cause;
    this.endedBy = error;
    this.cancelSilence();
    this.socket.destroy();
    for (const { end } of this.waiting.splice(0)) end(error);
    this.onEnd(error);
  }

  private receive(chunk: Buffer): void {
    this.receivedBytes += chunk.length;
    this.limitSilence(this.silence);
    try {
      this.reader.take(chunk);
    } catch (error) {
      // The parser fails if a reply has too many elements or levels.
      this.close(new Error('a reply cannot be read', { cause: error }));
    }
  }

  /** A broken reply is invalid RESP, after which replies can't be matched to their commands. */
  private take(reply: Reply): void {
    if (isBroken(reply)) return this.close(reply);
    if (this.options.intercept?.(reply)) return;
    const [first] = this.waiting;
    if (first === undefined) return;
    first.replies.push(reply instanceof Error ? new ErrorReply(reply.message) : reply);
    if (first.replies.length < first.count) return;
    this.waiting.shift();
    first.end(null);
  }
}
