/** What a client needs from whatever delivers its commands, such as a RESP connection. */
import type { ReplyTaker } from './reply-queue.js';

/** The connection or other source through which a client sends its commands. */
export interface ClientLink extends ReplyTaker {
  /**
   * True if the client cannot follow redirects. Operations that need the leader are then forwarded
   * to it.
   */
  readonly goesToLeader?: boolean;
  /**
   * True if the client has no accepted connection of its own. It is closed when its login is no
   * longer valid.
   */
  readonly endsWithLogin?: boolean;
  readonly isOfConsole?: boolean;
  /** True if the client only serves one request for metrics, so it needn't fit in memory. */
  readonly isForOneScrape?: boolean;
  /** The user that the certificate of the client names, or null. */
  readonly certificateUser?: string | null;
  /**
   * True if everything was sent, and the link only waits until the client closes the connection.
   */
  readonly lingers?: boolean;
  /** Sends the contents of the client's `output`. Called by Client.flush(). */
  send(): void;
  /**
   * Calls `done` when no I/O process holds any of the replies so far, or with false if the
   * connection closes first. Absent if the link never needs another process to send.
   */
  whenSent?(done: (isSent: boolean) => void): void;
  /** Passes commands to run() as long as there are some and the client is ready. */
  next(): void;
  /** Called when all commands are answered and no more will come. May be called again. */
  end(): void;
  /** Called when the client is closed. The link discards everything that belongs to it. */
  close(): void;
  /** Size, in bytes, of the commands that were read and have not run. */
  readonly inputBytes: number;
  /** Like inputBytes, but including the command that is running. */
  readonly inputBufferBytes: number;
  /** Size, in bytes, of the buffers that the link has for the pieces of streamed replies. */
  readonly pieceBytes?: number;
  /** True if the link is waiting for its own reservation in the clients' memory budget. */
  readonly isWaitingForMemory?: boolean;
  /** Whether more commands can be buffered until the client has read its replies. */
  readonly hasInputRoom: boolean;
}

/** The addresses at both ends of the connection; a socket has these fields. */
export interface Endpoints {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
  /** True if the connection uses TLS. */
  readonly encrypted?: boolean;
}
