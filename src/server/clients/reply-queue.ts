/**
 * The replies and push messages of one client, in their order, until its link takes them. A push
 * message that arrives while a reply is being written is held back until the reply is complete.
 */

import type { Push } from '../../resp/push.js';
import { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { ReplyMemory } from '../../resp/reply-memory.js';
import { nullSink, type ReplySink } from '../../resp/reply-sink.js';
import type { ClientsBudget } from './memory/budget.js';
import { budgetLimits } from './memory/limits.js';
import { WaitingPushes } from './memory/waiting-pushes.js';

/** The part of a client's link that takes replies from the queue. */
export interface ReplyTaker {
  /** Whether `output` may contain streamed replies, which the link produces piece by piece. */
  readonly takesLate: boolean;
  /** Memory for long replies, if the link calls `output.recycle()`. */
  readonly replyMemory?: ReplyMemory;
  /** Size, in bytes, of the replies that the link has taken and not sent yet. */
  readonly unsentBytes: number;
}

export class ReplyQueue {
  /** What the link has not taken yet. */
  readonly output: ReplyBuffer;
  /**
   * A scratch buffer for a reply that can't go to `output` yet, because earlier commands are still
   * pending. The group takes it from here, and delivers it after their replies.
   */
  readonly later: ReplyBuffer;
  /** Where replies are normally written. It is `output`, or discards them if replies are off. */
  private sink: ReplySink;
  /** True from the access to `next` until the reply is complete. */
  private isReplying = false;
  /** Push messages that arrived while a reply was being written; null if there are none. */
  private heldPushes: WaitingPushes | null = null;
  /** The size of the queued push messages that are shared with other clients instead of copied. */
  pushBytes = 0;
  /** State of CLIENT REPLY SKIP: whether the next command gets no reply, or the current one. */
  skips: 'next' | 'this' | null = null;
  private isClosed = false;

  constructor(
    noteError: (text: string) => void,
    private readonly link: ReplyTaker,
    private readonly budget: Pick<ClientsBudget, 'pushes' | 'unreadBytesMax'>,
  ) {
    this.output = new ReplyBuffer(noteError, link.takesLate, link.replyMemory);
    this.output.allowedBytes = budget.unreadBytesMax;
    this.later = new ReplyBuffer(noteError);
    this.sink = this.output;
  }

  get protocol(): 2 | 3 {
    return this.output.protocol;
  }

  set protocol(version: 2 | 3) {
    this.output.protocol = version;
    this.later.protocol = version;
  }

  /** The sink for the next reply. Call end() when the reply is complete. */
  get next(): ReplySink {
    this.isReplying = true;
    return this.sink;
  }

  /**
   * Holds push messages back until end(), before the reply itself is written. For example, when an
   * element is popped for a blocked BLPOP, the invalidations that this causes must follow its
   * reply.
   */
  holdPushes(): void {
    this.isReplying = true;
  }

  dropHeldPushes(): void {
    this.heldPushes?.close();
    this.heldPushes = null;
  }

  /** Ends the reply and appends the push messages that arrived while it was written. */
  end(): void {
    this.isReplying = false;
    this.output.replyBytes = 0;
    const held = this.heldPushes;
    if (held === null) return;
    const isCopied = this.mayCopy(held.bytes);
    this.heldPushes = null;
    if (!isCopied) return this.output.late(held);
    while (!held.next(this.output));
    held.close();
  }

  push(push: Push): void {
    const { output } = this;
    if (this.isReplying) this.heldPushes ??= new WaitingPushes(this.budget.pushes, this);
    const last = this.heldPushes ?? output.lastLate;
    if (last instanceof WaitingPushes) return last.add(push);
    if (this.mayCopy(push.length)) return push.write(output);
    const waiting = new WaitingPushes(this.budget.pushes, this);
    waiting.add(push);
    output.late(waiting);
  }

  /** A client with little unread output gets its own copy of messages, which is faster. */
  private mayCopy(bytes: number): boolean {
    return this.unreadLength + bytes <= budgetLimits.copiedPushBytesMax || !this.link.takesLate;
  }

  /** Runs `write` and returns the bytes that it wrote, encoded for the protocol of this client. */
  capture(write: (reply: ReplySink) => void): Uint8Array {
    write(this.later);
    return this.later.take() ?? new Uint8Array(0);
  }

  /** Implements CLIENT REPLY ON. */
  turnOn(): void {
    this.sink = this.isClosed ? nullSink : this.output;
    this.skips = null;
  }

  /** Implements CLIENT REPLY OFF. Push messages are still sent. */
  turnOff(): void {
    this.sink = nullSink;
    this.skips = null;
  }

  /** Implements CLIENT REPLY SKIP. */
  skipNext(): void {
    const isOff = this.isSilent && this.skips === null;
    if (isOff) return;
    this.sink = nullSink;
    this.skips = 'next';
  }

  /** Whether replies are discarded, either all of them or only the one to the current command. */
  get isSilent(): boolean {
    return this.sink === nullSink;
  }

  /** Size in bytes, with the expected length of streamed replies. */
  get length(): number {
    return this.output.length + this.pushBytes;
  }

  /** Number of bytes that are available to the client but that it hasn't read yet. */
  get unreadLength(): number {
    return this.link.unsentBytes + this.length - (this.heldPushes?.bytes ?? 0);
  }

  /** Memory that the replies and messages use, in bytes. */
  get heldBytes(): number {
    return this.output.heldBytes + this.pushBytes;
  }

  /** Discards everything, and later replies too. */
  close(): void {
    this.isClosed = true;
    this.sink = nullSink;
    this.dropHeldPushes();
    this.output.clear();
  }
}
