/**
 * Produces long replies piece by piece. Each event loop iteration makes a few pieces, for one
 * client after the other, so that other clients and nodes do not have to wait.
 */
import type { Clock } from '../../ports.js';
import { ReplyMemory } from '../../resp/reply-memory.js';
import { freeBuffers } from '../../runtime/free-buffers.js';

/** One iteration makes pieces for all clients until this time has passed. */
const streamedMsPerIterationMax = 1;
/** Maximum number of pieces that one iteration makes. */
const streamedPiecesPerIterationMax = 64;

/** A link that accepts streamed replies. */
export interface StreamedReplyLink {
  readonly client: { fail(what: string, error: unknown): void };
  /**
   * Writes the next piece. Returns false if there is none, or if the previous one must be sent
   * first.
   */
  writePiece(): boolean;
}

export class StreamedReplies {
  /** Memory for the pieces and for other long replies. */
  readonly memory = new ReplyMemory((buffer) => freeBuffers([buffer]));
  private readonly waiting = new Set<StreamedReplyLink>();
  private scheduled = false;
  private readonly resume = () => this.run();

  constructor(
    private readonly clock: Pick<Clock, 'endOfIteration' | 'nextIteration' | 'monotonicMs'>,
  ) {}

  /** The first piece may still be made in this event loop iteration. */
  add(link: StreamedReplyLink): void {
    this.waiting.add(link);
    if (this.scheduled) return;
    this.scheduled = true;
    this.clock.endOfIteration(this.resume, 'clients');
  }

  private run(): void {
    const { clock, waiting } = this;
    const endMs = clock.monotonicMs() + streamedMsPerIterationMax;
    let left: number = streamedPiecesPerIterationMax;
    for (const next of waiting) {
      waiting.delete(next);
      try {
        if (next.writePiece()) waiting.add(next);
      } catch (error) {
        next.client.fail('a streamed reply', error);
      }
      if (--left === 0 || clock.monotonicMs() >= endMs) break;
    }
    this.scheduled = waiting.size > 0;
    if (this.scheduled) clock.nextIteration(this.resume);
  }
}
