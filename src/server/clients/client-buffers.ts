/** Adds up the memory that a client's commands and replies take, and reports it to the budget. */
import { serverLimits } from '../limits.js';
import type { ClientLink } from './client-link.js';
import type { ClientMemory } from './memory/client-memory.js';
import { budgetLimits } from './memory/limits.js';
import type { ReplyQueue } from './reply-queue.js';

interface Holder {
  readonly replies: ReplyQueue;
  readonly memory: ClientMemory;
  readonly session: {
    readonly queuedBytes: number;
    readonly fieldsets: { readonly bytes: number };
  };
  readonly pending: number;
  readonly closed: boolean;
}

export class ClientBuffers {
  constructor(
    private readonly client: Holder,
    private readonly link: ClientLink,
    private readonly budget: { unreadBytesMax(): number },
  ) {}

  /** Whether the client reads so slowly that commands with more replies should wait. */
  get isBehind(): boolean {
    const { unreadLength: unread, output } = this.client.replies;
    const isLong =
      unread > budgetLimits.unreadBytesMin &&
      unread > Math.min(serverLimits.connectionOutputSoftMax, this.budget.unreadBytesMax());
    return (isLong || output.isUnmeasured) && this.link.hasInputRoom;
  }

  get queryBytes(): number {
    return this.link.inputBytes;
  }

  get queryBufferBytes(): number {
    return this.link.inputBufferBytes;
  }

  /** Size, in bytes, of the replies that the link has not taken yet. */
  get waitingBytes(): number {
    return this.client.replies.heldBytes;
  }

  get unreadBytes(): number {
    return this.link.unsentBytes;
  }

  get outputBytes(): number {
    return this.waitingBytes + this.unreadBytes;
  }

  /** The size of all its commands, replies and messages, including shared ones. */
  get totalBytes(): number {
    const { session, memory } = this.client;
    const held = session.queuedBytes + session.fieldsets.bytes;
    const input = this.link.inputBufferBytes + held + memory.pendingBytes;
    return input + Math.ceil(this.outputBytes);
  }

  get isWaitingForMemory(): boolean {
    return this.client.memory.isWaiting || this.link.isWaitingForMemory === true;
  }

  /** Tells the budget what the client holds now. */
  measure(): void {
    const { link, client } = this;
    const { output } = client.replies;
    const bytes = client.closed ? 0 : output.byteLength + link.unsentBytes;
    const allocated = bytes === 0 ? 0 : output.allocatedBytes + (link.pieceBytes ?? 0);
    client.memory.measure(client.pending, Math.max(bytes, allocated));
  }

  /** Called periodically. Also measures the streamed replies, which takes longer. */
  check(): void {
    const { replies, memory } = this.client;
    memory.unreadChecks = this.unreadBytes > 0 ? memory.unreadChecks + 1 : 0;
    memory.streamedBytes = Math.ceil(replies.output.heldBytes - replies.output.byteLength);
    this.measure();
  }

  /** Call it when a piece of a streamed reply was sent, which shows that the client is reading. */
  pieceSent(): void {
    this.client.memory.unreadChecks = 0;
    this.measure();
  }
}
