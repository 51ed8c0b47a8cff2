/** The base class for streamed replies that a generator writes piece by piece from a held tree. */
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 1000;

export abstract class SteppedReply implements StreamedReply {
  readonly length = 0;
  /** The sink for the current piece, which next() sets before it resumes the generator. */
  protected reply: ReplySink | null = null;
  private readonly steps = this.write();

  constructor(
    protected readonly held: HeldTree,
    /**
     * A second view of the items, for counting them first, because an array starts with its length.
     */
    protected readonly counted: HeldTree | null = null,
  ) {}

  get heldBytes(): number {
    return overheadBytes + this.held.heldBytes + (this.counted?.heldBytes ?? 0);
  }

  next(reply: ReplySink): boolean {
    this.reply = reply;
    return this.steps.next().done === true;
  }

  close(): void {
    this.held.close();
    this.counted?.close();
  }

  /** Yields after each piece. */
  protected abstract write(): Generator<undefined>;
}
