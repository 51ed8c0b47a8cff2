/** Replies of SINTER, SUNION, SDIFF and SINTERCARD for large sets, which are created in steps. */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { Allowance } from '../../bytes/budget.js';
import { collectStep } from '../../bytes/capacity-error.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import type { SetItems } from '../../keyspace/trees/set-items.js';
import type { Operation } from './set-algebra.js';
import { stepsPerResult } from './set-algebra.js';
import { heldMembers, memberStart, SetMerge } from './set-merge.js';

/** Approximate memory of a waiting reply in addition to the data that it holds. */
const overheadBytes = 1000;

/** Collects all members before it replies, because the reply begins with their number. */
export class MergedMembers implements StreamedReply {
  readonly length = 0;
  private readonly merge: SetMerge;
  private readonly steps: Generator<void, void>;
  private readonly members: PackedStrings;
  private isMerged = false;
  private sent = 0;

  constructor(keyspace: StreamedView, operation: Operation, sets: readonly (SetItems | null)[]) {
    this.members = new PackedStrings(
      new Allowance(keyspace.budget, stepsPerResult(operation, sets)),
    );
    this.merge = new SetMerge(operation, sets, heldMembers(keyspace));
    this.steps = this.merge.visit((item, start, end) => {
      this.members.add(item, memberStart(item, start), end);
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

/** Counts members up to a limit; 0 means none. */
export class MergedCount implements StreamedReply {
  readonly length = 0;
  private readonly merge: SetMerge;
  private readonly steps: Generator<void, void>;
  private count = 0;

  constructor(keyspace: StreamedView, sets: readonly (SetItems | null)[], limit: number) {
    this.merge = new SetMerge('inter', sets, heldMembers(keyspace));
    this.steps = this.merge.visit(() => ++this.count !== limit);
  }

  get heldBytes(): number {
    return overheadBytes + this.merge.heldBytes;
  }

  next(reply: ReplySink): boolean {
    if (!this.steps.next().done) return false;
    reply.integer(this.count);
    return true;
  }

  close(): void {
    this.merge.close();
  }
}
