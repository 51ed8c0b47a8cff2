/**
 * Queues the push messages that clients haven't received yet. Each message is stored once, and each
 * client has a list of references. A message is only copied when its client is ready to receive it.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Push } from '../../../resp/push.js';
import type { ReplyBuffer } from '../../../resp/reply-buffer.js';
import { pieceBytesOf, type StreamedReply } from '../../../resp/reply-sink.js';

/** The approximate overhead of a queued message, of a reference to it, and of a client's list. */
const messageOverheadBytes = 64;
const referenceBytes = 12;
const listBytes = 400;

/** Counts the memory of the waiting messages of all clients. */
export class PushMemory {
  bytes = 0;
  /** The largest message queued since the previous largest one was released. */
  private longest: Push | null = null;

  constructor(private readonly onGrowth: () => void) {}

  /** Like `bytes`, but excludes the largest message, so that one of any size is always admitted. */
  get limitedBytes(): number {
    return this.bytes - (this.longest?.length ?? 0);
  }

  hold(push: Push): void {
    this.bytes += referenceBytes;
    if (push.holders++ > 0) return;
    this.bytes += push.length + messageOverheadBytes;
    if (push.length >= (this.longest?.length ?? 0)) this.longest = push;
    push.compact();
    this.onGrowth();
  }

  release(push: Push): void {
    this.bytes -= referenceBytes;
    if (--push.holders > 0) return;
    this.bytes -= push.length + messageOverheadBytes;
    if (push === this.longest) this.longest = null;
  }
}

/** Consecutive messages for one client. More can be added until it is closed. */
export class WaitingPushes implements StreamedReply {
  /**
   * A reply buffer adds a streamed reply's `length` to its unread bytes, and subtracts it when the
   * reply ends, so it must not change in between. This list can grow, so it reports 1, and its real
   * size is counted in `total`. It can't report 0, which means "unknown": the client would count as
   * a slow reader, and its next commands would have to wait.
   */
  readonly length = 1;
  /** Always 0, because PushMemory counts the messages' memory. */
  readonly heldBytes = 0;
  /** The number of bytes that remain to be sent. */
  bytes = 0;
  private readonly pushes: (Push | null)[] = [];
  /** The next message, and how much of it was sent. */
  private at = 0;
  private sent = 0;
  private isClosed = false;

  /** `total` tracks the unsent bytes across all of the client's lists. */
  constructor(
    private readonly memory: PushMemory,
    private readonly total: { pushBytes: number },
  ) {
    memory.bytes += listBytes;
  }

  add(push: Push): void {
    this.pushes.push(push);
    this.count(push.length);
    this.memory.hold(push);
  }

  next(reply: ReplyBuffer): boolean {
    const { pushes } = this;
    let left = pieceBytesOf(reply, agreedLimits.streamedPieceBytes);
    while (left > 0 && this.at < pushes.length) {
      const push = pushes[this.at]!;
      const length = Math.min(push.length - this.sent, left);
      push.write(reply, this.sent, this.sent + length);
      this.count(-length);
      left -= length;
      this.sent += length;
      if (this.sent < push.length) break;
      this.memory.release(push);
      pushes[this.at++] = null;
      this.sent = 0;
    }
    if (2 * this.at >= pushes.length) {
      pushes.splice(0, this.at);
      this.at = 0;
    }
    return pushes.length === 0;
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    for (const push of this.pushes.splice(0)) if (push !== null) this.memory.release(push);
    this.count(-this.bytes);
    this.memory.bytes -= listBytes;
  }

  private count(bytes: number): void {
    this.bytes += bytes;
    this.total.pushBytes += bytes;
  }
}
