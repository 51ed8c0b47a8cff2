/** Streamed replies that compute SINTER, SUNION, SDIFF and their counts in steps. */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { collectStep } from '../../bytes/capacity-error.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import type { SetMerge } from './set-merge.js';

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 1000;

/** Collects all members before it replies, because the reply begins with their number. */
export class MergedMembers implements StreamedReply {
  readonly length = 0;
  readonly mayFail = true;
  private readonly steps: Generator<void, void>;
  private readonly members: PackedStrings;
  private isMerged = false;
  private sent = 0;

  constructor(private readonly merge: SetMerge) {
    this.members = new PackedStrings(merge.allowance);
    this.steps = merge.visit(({ bytes, start, end }) => {
      this.members.add(bytes, start, end);
      return true;
    });
  }

  get heldBytes(): number {
    return overheadBytes + this.merge.heldBytes + this.members.byteLength;
  }

  next(reply: ReplySink): boolean {
    const { members } = this;
    if (!this.isMerged) {
      const outcome = collectStep(this.steps, reply);
      if (outcome !== 'done') return outcome === 'refused';
      this.isMerged = true;
      this.merge.close();
      reply.set(members.count);
    }
    this.sent = members.reply(this.sent, agreedLimits.streamedPieceBytes, reply);
    return this.sent === members.count;
  }

  close(): void {
    this.merge.close();
  }
}

/** Counts the result's members, stopping at `limit` unless that is 0. */
export class MergedCount implements StreamedReply {
  readonly length = 0;
  readonly mayFail = true;
  private readonly steps: Generator<void, void>;
  private count = 0;

  constructor(
    private readonly merge: SetMerge,
    limit: number,
  ) {
    this.steps = merge.visit(() => ++this.count !== limit);
  }

  get heldBytes(): number {
    return overheadBytes + this.merge.heldBytes;
  }

  next(reply: ReplySink): boolean {
    const outcome = collectStep(this.steps, reply);
    if (outcome === 'done') reply.integer(this.count);
    return outcome !== 'more';
  }

  close(): void {
    this.merge.close();
  }
}
