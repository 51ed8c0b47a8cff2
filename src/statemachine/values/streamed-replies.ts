/**
 * Streams replies that are large or slow to create, so that they don't block other clients. If the
 * sink doesn't support streaming, they are sent in one go.
 */

import { agreedLimits } from '../../agreed-limits.js';
import {
  type CopyWatcher,
  pieceBytesOf,
  type ReplySink,
  type StreamedReply,
} from '../../resp/reply-sink.js';
import type { Budget } from '../bytes/budget.js';
import { copyBytes } from '../bytes/byte-ranges.js';
import { latin1Bytes } from '../bytes/latin1.js';
import type { StreamedView } from '../keyspace/keyspace-view.js';
import type { HeldValue, KeyWalk } from '../keyspace/state/streamed-reads.js';
import { machineLimits } from '../limits.js';

export type KeyTest = (bytes: Uint8Array, start: number, end: number) => boolean;

export const lineEnd = latin1Bytes('\r\n');
export const bulkHeader = (length: number) => latin1Bytes(`$${length}\r\n`);

/**
 * Sends the reply in pieces if `isLong` is true and the sink supports it. A reply whose `mayWait`
 * is false is always sent in one go.
 */
export function sendStreamed(
  late: StreamedReply & { readonly mayWait?: boolean },
  isLong: boolean,
  reply: ReplySink,
): void {
  // Call defers() even if this reply can't wait, because `mayWait` can differ between nodes and the
  // call can have an effect. For example, it makes the sink that stores replies for TGCACHE ONCE
  // give up on this reply as too long, and all nodes must store the same replies.
  const isWanted = isLong && reply.defers(Number.POSITIVE_INFINITY);
  if (isWanted && late.mayWait !== false) return reply.late(late);
  while (!late.next(reply));
  late.close();
}

/** Like sendStreamed(), for a reply that is known to be long. */
export function sendLong(late: StreamedReply, reply: ReplySink): void {
  sendStreamed(late, true, reply);
}

/** Replies with bytes from..to of a value as a bulk string. */
export function replyRange(
  keyspace: StreamedView,
  record: number,
  from: number,
  to: number,
  reply: ReplySink,
): void {
  const length = to - from;
  const isLong = length >= agreedLimits.streamedValueBytesMin;
  // A short value is only worth streaming if its copy would take clearly more memory than a pending
  // streamed reply.
  if (isLong ? reply.defers(length) : length > 2 * overheadBytes && reply.isFull === true) {
    return reply.late(new ValueReply(keyspace.streamedReads.holdValue(record), from, to));
  }
  const start = keyspace.valueStart(record);
  reply.bulk(keyspace.valueBuffer(record), start + from, start + to);
}

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 300;

/** The base class for streamed replies that read one held string value. */
export abstract class ReplyOfValue implements StreamedReply {
  private open = true;

  constructor(
    protected readonly value: HeldValue,
    readonly length: number,
  ) {}

  get heldBytes(): number {
    return overheadBytes + this.value.heldBytes;
  }

  watchCopy(watcher: CopyWatcher | null): void {
    this.value.watcher = watcher;
  }

  abstract next(reply: ReplySink): boolean;

  close(): void {
    if (this.open) this.value.release();
    this.open = false;
  }
}

class ValueReply extends ReplyOfValue {
  private begun = false;

  constructor(
    value: HeldValue,
    private at: number,
    private readonly end: number,
  ) {
    super(value, end - at);
  }

  next(reply: ReplySink): boolean {
    const end = Math.min(
      this.end,
      this.at + pieceBytesOf(reply, machineLimits.streamedValuePieceBytes),
    );
    const bytes = this.value.view(this.at, end);
    if (!this.begun) reply.raw(bulkHeader(this.length));
    this.begun = true;
    if (reply.rawView === undefined) reply.raw(bytes);
    else reply.rawView(bytes);
    this.at = end;
    if (end < this.end) return false;
    reply.raw(lineEnd);
    return true;
  }
}

/**
 * Replies with the number that `look` finds in bytes from..to of a value. `look` gets one part
 * after the other, with its position in the value, until it returns a number. If it never does, the
 * reply is the result of `otherwise`.
 */
export class LookedUp extends ReplyOfValue {
  constructor(
    value: HeldValue,
    private at: number,
    private readonly end: number,
    private readonly look: (part: Uint8Array, at: number) => number | null,
    private readonly otherwise: () => number,
  ) {
    super(value, 0);
  }

  next(reply: ReplySink): boolean {
    const end = Math.min(this.end, this.at + agreedLimits.streamedPieceBytes);
    const found = this.look(this.value.view(this.at, end), this.at);
    this.at = end;
    if (found === null && end < this.end) return false;
    reply.integer(found ?? this.otherwise());
    return true;
  }
}

/**
 * Replies with an array of up to `limit` of a database's keys that pass the test `wants`. `refusal`
 * is called after the last test, and may return an error to send instead.
 */
export function replyKeys(
  keyspace: StreamedView,
  database: number,
  wants: KeyTest,
  reply: ReplySink,
  limit = Number.POSITIVE_INFINITY,
  refusal: () => string | null = () => null,
): void {
  giveKeys(new KeysReply(keyspace, database, wants, limit, refusal), keyspace, reply);
}

/** Replies with the number of keys that pass the test. */
export function countKeys(
  keyspace: StreamedView,
  database: number,
  wants: KeyTest,
  reply: ReplySink,
): void {
  giveKeys(new KeyCount(keyspace, database, wants), keyspace, reply);
}

function giveKeys(late: OfKeys, keyspace: StreamedView, reply: ReplySink): void {
  sendStreamed(late, keyspace.recordLimit > agreedLimits.streamedPieceKeys, reply);
}

/** The base class for streamed replies that walk over the keys of a database. */
abstract class OfKeys implements StreamedReply {
  readonly length = 0;
  heldBytes = overheadBytes;
  protected count = 0;
  protected readonly walk: KeyWalk;

  constructor(keyspace: StreamedView, database: number, wants: KeyTest) {
    this.walk = keyspace.walkKeys(database, (bytes, start, end) => {
      if (wants(bytes, start, end)) this.found(bytes, start, end);
    });
  }

  /**
   * False if the reply must be finished before the keyspace changes. That happens if so many walks
   * are open that this one isn't notified of changes.
   */
  get mayWait(): boolean {
    return this.walk.isNotified;
  }

  abstract next(reply: ReplySink): boolean;
  protected abstract found(bytes: Uint8Array, start: number, end: number): void;

  close(): void {
    this.walk.close();
  }
}

class KeyCount extends OfKeys {
  next(reply: ReplySink): boolean {
    if (!this.walk.step(agreedLimits.streamedPieceKeys)) return false;
    reply.integer(this.count);
    return true;
  }

  protected found(): void {
    this.count++;
  }
}

/** Collects all keys before it replies, because an array begins with its length. */
class KeysReply extends OfKeys {
  readonly mayFail = true;
  private allFound = false;
  /** The keys found so far, encoded as bulk strings. `part` is the buffer being filled. */
  private readonly parts: Uint8Array[] = [];
  private part = new Uint8Array(1024);
  private used = 0;
  private readonly budget: Budget;
  private readonly fits: (bytes: number) => boolean;

  constructor(
    keyspace: StreamedView,
    database: number,
    wants: KeyTest,
    private readonly most: number,
    private readonly refusal: () => string | null,
  ) {
    super(keyspace, database, wants);
    this.budget = keyspace.budget;
    this.fits = keyspace.budget.fitsLater();
  }

  next(reply: ReplySink): boolean {
    if (!this.allFound) {
      this.allFound = this.walk.step(agreedLimits.streamedPieceKeys) || this.count >= this.most;
      if (!this.allFound) return false;
      this.walk.close();
      const error = this.fits(this.heldBytes) ? this.refusal() : this.budget.refuseMemory();
      if (error !== null) {
        reply.error(error);
        return true;
      }
      this.parts.push(this.part.subarray(0, this.used));
      reply.array(this.count);
    }
    const part = this.parts.shift()!;
    this.heldBytes -= part.length;
    reply.raw(part);
    return this.parts.length === 0;
  }

  protected found(bytes: Uint8Array, start: number, end: number): void {
    if (this.count >= this.most || !this.fits(this.heldBytes)) return;
    const header = `$${end - start}\r\n`;
    const needed = header.length + end - start + lineEnd.length;
    if (this.used + needed > this.part.length) this.nextPart(needed);
    const { part } = this;
    let at = this.used;
    for (let char = 0; char < header.length; char++) part[at++] = header.charCodeAt(char);
    copyBytes(part, at, bytes, start, end);
    part.set(lineEnd, at + end - start);
    this.used += needed;
    this.heldBytes += needed;
    this.count++;
  }

  private nextPart(needed: number): void {
    this.parts.push(this.part.subarray(0, this.used));
    const doubled = Math.min(this.part.length * 2, agreedLimits.streamedPieceBytes);
    this.part = new Uint8Array(Math.max(doubled, needed));
    this.used = 0;
  }
}
