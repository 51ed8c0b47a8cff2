/**
 * Collects the result of a merge, which is a union, intersection or difference of sorted sets. The
 * members arrive ordered by the hashes of their names, are sorted by score, and are then sent or
 * stored.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { collectStep } from '../../bytes/capacity-error.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import type { SortedSetItems, UseMember } from '../../keyspace/trees/sorted-set-items.js';
import type { SetMerge } from '../sets/set-merge.js';
import { sortByScore } from './score-order.js';
import { addMember, Encoding } from './sorted-set-values.js';

/** The initial capacity of the array of scores. */
const firstCount = 64;
/** Results with more members than this are bulk-loaded, instead of inserted one by one. */
const manyMembers = 1000;
/** Approximate length of an encoded member in addition to its bytes. */
const memberBytes = 16;
/** The memory per member for its score and index during the sort. */
const sortingBytes = 40;
/** The steps that sorting costs per member, toward the command's budget. */
const sortingSteps = 20;
export const sorting = { steps: sortingSteps, bytes: sortingBytes } as const;

export class ScoredMembers {
  readonly members: PackedStrings;
  private scores = new Float64Array(firstCount);
  /** The members' indexes in sorted order, once sort() has finished. */
  private order: Uint32Array = new Uint32Array(0);

  constructor({ allowance }: SetMerge) {
    this.members = new PackedStrings(allowance);
  }

  get count(): number {
    return this.members.count;
  }

  get byteLength(): number {
    return this.members.byteLength + this.scores.byteLength + this.order.byteLength;
  }

  add(bytes: Uint8Array, start: number, end: number, score: number): void {
    const { count } = this.members;
    if (count === this.scores.length) {
      const more = new Float64Array(2 * count);
      more.set(this.scores);
      this.scores = more;
    }
    this.scores[count] = score;
    this.members.add(bytes, start, end);
  }

  /** Sorts by score, then member. It yields regularly, so that other clients can be served. */
  *sort(): Generator<void, void> {
    const { members, scores } = this;
    const compare = (one: number, other: number) => members.compare(one, other);
    this.order = yield* sortByScore(scores, members.count, compare);
  }

  /** Visits member number `nth` in the order of sort(). */
  visit(nth: number, use: UseMember): void {
    this.use(this.order[nth]!, use);
  }

  private use(index: number, use: UseMember): void {
    const { members } = this;
    use(members.bytes, members.start(index), members.end(index), this.scores[index]!);
  }

  /** Replaces the open set by a new one with these members. */
  storeIn(set: SortedSetItems): void {
    const { count } = this;
    const sorted = (use: UseMember) => {
      for (let nth = 0; nth < count; nth++) this.visit(nth, use);
    };
    if (count > manyMembers) {
      const members = (use: UseMember) => {
        for (let index = 0; index < count; index++) this.use(index, use);
      };
      set.fill(members, sorted);
      set.encoding = Encoding.skiplist;
    } else {
      set.create();
      sorted((bytes, start, end, score) => addMember(set, score, bytes, start, end));
    }
  }
}

/** Reads and sorts the result of a merge. It yields regularly, like sort(). */
export function* mergeAndSort(merge: SetMerge, result: ScoredMembers): Generator<void, void> {
  yield* merge.visit(({ bytes, start, end }, score) => {
    result.add(bytes, start, end, score);
    return true;
  });
  merge.close();
  yield* result.sort();
}

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 1000;

/** The reply of ZUNION, ZINTER and ZDIFF. */
export class MergedScores implements StreamedReply {
  readonly length = 0;
  readonly mayFail = true;
  private readonly result: ScoredMembers;
  private readonly steps: Generator<void, void>;
  private isSorted = false;
  private sent = 0;

  constructor(
    private readonly merge: SetMerge,
    private readonly hasScores: boolean,
  ) {
    this.result = new ScoredMembers(merge);
    this.steps = mergeAndSort(merge, this.result);
  }

  get heldBytes(): number {
    return overheadBytes + this.merge.heldBytes + this.result.byteLength;
  }

  next(reply: ReplySink): boolean {
    const { result, hasScores } = this;
    if (!this.isSorted) {
      const outcome = collectStep(this.steps, reply);
      if (outcome !== 'done') return outcome === 'refused';
      this.isSorted = true;
      if (hasScores) reply.pairs(result.count);
      else reply.array(result.count);
    }
    for (
      let left: number = agreedLimits.streamedPieceBytes;
      this.sent < result.count;
      this.sent++
    ) {
      if (left <= 0) return false;
      result.visit(this.sent, (bytes, start, end, score) => {
        left -= memberBytes + end - start;
        if (hasScores) reply.pair();
        reply.bulk(bytes, start, end);
        if (hasScores) reply.double(score);
      });
    }
    return true;
  }

  close(): void {
    this.merge.close();
  }
}
