/**
 * The interface to which commands write their replies. Commands need not know whether the client
 * uses RESP2 or RESP3. A connection encodes the reply, a follower drops it, and a test records it.
 * Aggregates are written as a header followed by their elements in order.
 */
export interface ReplySink {
  /**
   * Returns whether a reply with this many more bytes would be long, and should be passed to late()
   * as a StreamedReply.
   */
  defers(bytes: number): boolean;
  /**
   * True if the client has no memory for more replies, so that shorter values should be streamed
   * too. Only the output of a client has it, because it differs between nodes.
   */
  readonly isFull?: boolean;
  /** For how many more values `isFull` can be true. Further ones are copied in any case. */
  readonly streamableCount?: number;
  /** Returns how much this sink should hold at most now. See pieceBytesOf(). */
  allowedBytes?(): number;
  /** May be called only after defers() has returned true, or while `isFull`. */
  late(reply: StreamedReply): void;
  /** Writes +OK. */
  ok(): void;
  simple(text: string): void;
  /** `text` begins with the error code and contains no line end, as in "ERR syntax error". */
  error(text: string): void;
  integer(value: number | bigint): void;
  /** Writes the bytes from start to end as a bulk string. They are copied at once. */
  bulk(bytes: Uint8Array, start: number, end: number): void;
  /** Writes latin1 text as a bulk string. */
  text(value: string): void;
  /** Writes a null bulk string in RESP2 and null in RESP3. */
  nil(): void;
  /** Writes a null array in RESP2, for example for an aborted transaction, and null in RESP3. */
  nilArray(): void;
  array(length: number): void;
  /** `length` is the number of pairs. RESP2 uses an array with twice as many elements. */
  map(length: number): void;
  set(length: number): void;
  /**
   * Writes the header of an array of pairs. Call pair() before each of them. RESP2 uses an array
   * with twice as many elements.
   */
  pairs(length: number): void;
  pair(): void;
  /**
   * Writes the header of a map that is an array of arrays in RESP2 (XREAD). Call nested() before
   * each key.
   */
  nestedMap(length: number): void;
  nested(): void;
  /**
   * Writes a bulk string in RESP2. `text` contains the digits if there are more than a double can
   * store.
   */
  double(value: number, text?: string): void;
  /** Writes a bulk string in RESP2. */
  bigNumber(digits: string): void;
  /** Writes 0 or 1 in RESP2. */
  boolean(value: boolean): void;
  /** Writes latin1 text, as a bulk string in RESP2. `format` is "txt" or "mkd". */
  verbatim(format: string, text: string): void;
  /**
   * Writes a reply whose shape depends on the protocol. `write` may be called later, and for both
   * protocols, so it must not read the keyspace.
   */
  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void;
  /** Receives the steps of a command that counts its work. Only the sink of scripts has it. */
  worked?(steps: number): void;
  /** Writes a reply that is already encoded for this connection. The bytes are copied at once. */
  raw(bytes: Uint8Array): void;
  /**
   * Like raw(), for bytes that do not change before the keyspace does. Only sinks that are read
   * before that have this method, and need no copy.
   */
  rawView?(bytes: Uint8Array): void;
}

/**
 * A part of a reply that is produced in pieces, as fast as the client receives it. Other clients
 * are served in between. It shows the state at the time of the command, even if keys change in the
 * meantime.
 */
export interface StreamedReply {
  /** The total length in bytes, which does not change. 0 if it is not known in advance. */
  readonly length: number;
  /** Memory that only this reply uses. */
  readonly heldBytes: number;
  /** True if it collects a result first, and replies with an error if that exceeds a limit. */
  readonly mayFail?: boolean;
  /** Sets what is notified if the value of this reply is copied because it changes. */
  watchCopy?(watcher: CopyWatcher | null): void;
  /**
   * Writes the next piece, unless that needs more work first. Returns true when the reply is
   * complete.
   */
  next(reply: ReplySink): boolean;
  /** Releases the reply if the rest is not needed. It can be called twice. */
  close(): void;
}

export interface CopyWatcher {
  copied(bytes: number): void;
}

/** Returns the size for the next piece of a streamed reply, which is less if memory is short. */
export function pieceBytesOf(reply: ReplySink, usual: number): number {
  return Math.min(usual, reply.allowedBytes?.() ?? usual);
}

/** Returns the three characters that the protocol has for a format. Scripts may name any. */
export function verbatimFormat(format: string): string {
  return format.padEnd(3).slice(0, 3);
}

/** Ignores all replies. It is used for commands from clients of other nodes. */
export const nullSink: ReplySink = {
  defers: () => true,
  late: (reply) => reply.close(),
  ok() {},
  simple() {},
  error() {},
  integer() {},
  bulk() {},
  text() {},
  nil() {},
  nilArray() {},
  array() {},
  map() {},
  set() {},
  pairs() {},
  pair() {},
  nestedMap() {},
  nested() {},
  double() {},
  bigNumber() {},
  boolean() {},
  verbatim() {},
  byProtocol() {},
  raw() {},
};
