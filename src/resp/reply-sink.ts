/**
 * The interface to which commands write their replies, so that they needn't know whether the client
 * uses RESP2 or RESP3. A connection encodes the reply, a node without that client discards it, and
 * a test records it. An array, map or set is written as a header followed by its elements.
 */
export interface ReplySink {
  /**
   * Returns whether a value of this size is too large to add now, and should be passed to late() as
   * a StreamedReply instead.
   */
  defers(bytes: number): boolean;
  /**
   * True if even small values should be streamed. A client's output buffer sets this when the
   * client has no memory for more replies. So does a sink that holds back a read's reply to measure
   * it, once that reply is large.
   */
  readonly isFull?: boolean;
  /**
   * How many more small values may be streamed while `isFull`. The number is limited, and further
   * values are copied into the buffer as usual.
   */
  readonly streamableCount?: number;
  /** Returns how many bytes this sink should currently hold at most. See pieceBytesOf(). */
  allowedBytes?(): number;
  /** Adds a streamed reply. Only call this if defers() has returned true, or while `isFull`. */
  late(reply: StreamedReply): void;
  /** Writes +OK. */
  ok(): void;
  simple(text: string): void;
  /** `text` begins with the error code and contains no line end, as in "ERR syntax error". */
  error(text: string): void;
  integer(value: number | bigint): void;
  /** Writes the bytes from `start` to `end` as a bulk string. They are copied immediately. */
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
   * Writes a double, or a bulk string in RESP2. Pass `text` if the number has more digits than a
   * double can hold.
   */
  double(value: number, text?: string): void;
  /** Writes a big number, or a bulk string in RESP2. */
  bigNumber(digits: string): void;
  /** Writes a boolean, or 0 or 1 in RESP2. */
  boolean(value: boolean): void;
  /** Writes latin1 text, as a bulk string in RESP2. `format` is "txt" or "mkd". */
  verbatim(format: string, text: string): void;
  /**
   * Writes a reply whose shape depends on the protocol. `write` may be called later, and for both
   * protocols, so it must not read the keyspace.
   */
  byProtocol(write: (reply: ReplySink, protocol: 2 | 3) => void): void;
  /**
   * Charges a command's work to the Lua script that called it. Work is counted in abstract steps,
   * of which a script may only use a limited number. Only a script's sink provides this.
   */
  worked?(steps: number): void;
  /** Writes a reply that is already encoded for this connection, and copies it immediately. */
  raw(bytes: Uint8Array): void;
  /**
   * Like raw(), but without a copy, for bytes that stay valid until the keyspace changes. Only
   * sinks that are consumed before the next change provide this.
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
  /**
   * A streamed reply reads its value from the keyspace, so the value has to be copied if its key is
   * written first. This sets the watcher that is told the size of such a copy.
   */
  watchCopy?(watcher: CopyWatcher | null): void;
  /**
   * Writes the next piece, unless that needs more work first. Returns true when the reply is
   * complete.
   */
  next(reply: ReplySink): boolean;
  /** Releases the reply's resources, even if it's incomplete. It is safe to call twice. */
  close(): void;
}

export interface CopyWatcher {
  copied(bytes: number): void;
}

/** Returns the size for the next piece of a streamed reply, which is less if memory is short. */
export function pieceBytesOf(reply: ReplySink, usual: number): number {
  return Math.min(usual, reply.allowedBytes?.() ?? usual);
}

/** Pads or cuts a format to the three characters that RESP3 requires. Scripts can pass any. */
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
