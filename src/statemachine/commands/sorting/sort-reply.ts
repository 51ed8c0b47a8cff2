/** Builds SORT's result in steps, applies LIMIT and GET to it, and streams the reply. */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import type { ReadContext } from '../../specs/command-spec.js';
import type { Members } from '../../values/value-type.js';
import { KeyPattern } from './key-pattern.js';
import type { SortOptions } from './sort-options.js';
import { SortedElements, tooLarge } from './sorted-elements.js';

/** Returns the part of the result that LIMIT chooses. */
export function limited(
  { start, count }: SortOptions,
  length: number,
): { readonly from: number; readonly count: number } {
  const from = Math.min(Math.max(start, 0), length);
  return { from, count: count < 0 ? length - from : Math.min(count, length - from) };
}

/**
 * Returns true if SORT needs a copy of all members, to sort them or to leave out the expired ones.
 * Otherwise, it only copies those that LIMIT selects.
 */
export function readsAll({ isSorted }: SortOptions, { strings }: Members): boolean {
  return isSorted || Boolean(strings.isExpired);
}

/** Approximate memory of a string in a reply in addition to its bytes. */
const elementBytes = 16;
/** Memory of a value that GET has found, until it is sent. */
const foundBytes = 64;

/** The result of a SORT, which is created step by step. */
export class Sorting {
  readonly sorted: SortedElements;
  /** True if patterns read other keys. Those could change, so the sort must not be paused. */
  readonly readsKeys: boolean;
  private readonly held: HeldTree;
  private readonly gets: readonly KeyPattern[];
  /** The position of the first element that LIMIT selects in `sorted`, and how many it selects. */
  private readonly first: number;
  private readonly chosen: number;
  private readonly element = new ByteRange();
  /** What findValues() found. */
  private found: readonly (Readonly<ByteRange> | null)[] | null = null;

  constructor(
    private readonly context: ReadContext,
    args: Args,
    options: SortOptions,
    members: Members,
  ) {
    const { collection, strings, isOrdered } = members;
    const { tree, count, liveCount, membersFrom } = collection;
    const { from, count: chosen } = limited(options, liveCount);
    const read = readsAll(options, members) ? { from: 0, count } : { from, count: chosen };
    const isReversed = !options.isSorted && isOrdered && options.isDescending;
    if (read.count > 0) {
      tree.seekAt(membersFrom + (isReversed ? count - 1 - read.from : read.from));
    }
    this.held = context.keyspace.streamedReads.holdTree(tree, read.count, isReversed);
    this.sorted = new SortedElements(this.held, read.count, strings, context, args, options);
    this.first = from - read.from;
    this.chosen = chosen;
    // A streamed reply outlives the bytes of its command.
    this.gets = options.gets.map((at) => new KeyPattern(new Uint8Array(args.view(at))));
    this.readsKeys = options.patternAt > 0;
  }

  /** Number of strings in the result. */
  get length(): number {
    return this.chosen * Math.max(1, this.gets.length);
  }

  get heldBytes(): number {
    return this.held.heldBytes + this.sorted.byteLength;
  }

  /** Sorts without pausing, and releases the source value. Returns an error text or null. */
  finish(): string | null {
    const steps = this.sorted.sort();
    let step = steps.next();
    while (!step.done) step = steps.next();
    this.close();
    return step.value;
  }

  /**
   * Returns string number `nth` of the result, or null if GET found nothing. The range is valid
   * until the next call, and its bytes until the next change of the keyspace.
   */
  stringAt(nth: number): Readonly<ByteRange> | null {
    if (this.found !== null) return this.found[nth]!;
    const { gets, sorted, first, element } = this;
    const { elements, order } = sorted;
    const index = order[first + (gets.length === 0 ? nth : Math.floor(nth / gets.length))]!;
    element.set(elements.bytes, elements.start(index), elements.end(index));
    return gets.length === 0 ? element : gets[nth % gets.length]!.lookUp(this.context, element);
  }

  /**
   * Finds the values of GET, which must be sent before the keyspace changes. Returns an error text
   * if they take too much memory.
   */
  findValues(): string | null {
    if (!this.readsKeys || this.gets.length === 0) return null;
    const values: (ByteRange | null)[] = [];
    const { budget } = this.context.keyspace;
    let bytes = 0;
    for (let nth = 0; nth < this.length; nth++) {
      const found = this.stringAt(nth);
      values.push(found && new ByteRange(found.bytes, found.start, found.end));
      bytes += elementBytes + (found === null ? 0 : found.length);
      if (bytes > agreedLimits.sortedBytesMax) return budget.noteLimit(tooLarge);
      // A reply's bytes count twice, because its buffer grows by copying.
      if (!this.sorted.allowance.fits(2 * bytes + nth * foundBytes)) return budget.refuseMemory();
    }
    budget.replied(2 * bytes);
    this.found = values;
    return null;
  }

  close(): void {
    this.held.close();
  }
}

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 1000;

export class SortReply implements StreamedReply {
  readonly length = 0;
  readonly mayFail = true;
  private readonly steps: Generator<void, string | null>;
  private isSorted = false;
  private sent = 0;

  constructor(private readonly sorting: Sorting) {
    this.steps = sorting.sorted.sort();
  }

  get mayWait(): boolean {
    return !this.sorting.readsKeys;
  }

  get heldBytes(): number {
    return overheadBytes + this.sorting.heldBytes;
  }

  next(reply: ReplySink): boolean {
    const { sorting } = this;
    if (!this.isSorted) {
      const step = this.steps.next();
      if (!step.done) return false;
      const error = step.value ?? sorting.findValues();
      if (error !== null) {
        reply.error(error);
        return true;
      }
      this.isSorted = true;
      reply.array(sorting.length);
    }
    let left: number = agreedLimits.streamedPieceBytes;
    for (const { length } = sorting; this.sent < length; this.sent++) {
      if (left <= 0) return false;
      const found = sorting.stringAt(this.sent);
      if (found === null) reply.nil();
      else {
        left -= found.length;
        reply.bulk(found.bytes, found.start, found.end);
      }
    }
    return true;
  }

  close(): void {
    this.sorting.close();
  }
}
