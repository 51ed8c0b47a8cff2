/**
 * Reads a collection's members and sorts them for SORT. The work yields regularly, so that other
 * clients can be served.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import { Allowance } from '../../bytes/budget.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { capacityErrorText } from '../../bytes/capacity-error.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import type { ReadContext } from '../../specs/command-spec.js';
import type { ItemStrings } from '../../values/item-replies.js';
import { type Compare, sortInSteps } from '../../values/stepwise-sort.js';
import { KeyPattern } from './key-pattern.js';
import type { SortOptions } from './sort-options.js';
import { NumberWeights, TextWeights, type Weights } from './sort-weights.js';

const notNumbers = "ERR One or more scores can't be converted into double";
export const tooLarge =
  `ERR the elements to sort, or the values that GET names, take more than ` +
  `${agreedLimits.sortedBytesMax / 2 ** 20} MB: use LIMIT, with BY and a pattern without * ` +
  'for the elements as they are';
/** The memory per element for the merge sort's two index arrays. */
const orderBytes = 8;
/** The memory per element, including its weight. */
export const sortingBytes = orderBytes + 8;
/** Bytes that take as long to read as finding the next element does. */
const stepBytes = 16;

export class SortedElements {
  readonly allowance: Allowance;
  readonly elements: PackedStrings;
  /** The elements' indexes in sorted order. */
  order: Uint32Array = new Uint32Array(0);
  private readonly weights: Weights | null;
  private readonly by: KeyPattern | null;

  constructor(
    private readonly held: HeldTree,
    /** Number of items to read. */
    private readonly count: number,
    private readonly strings: ItemStrings,
    private readonly context: ReadContext,
    args: Args,
    private readonly options: Pick<SortOptions, 'by' | 'isSorted' | 'isAlpha' | 'isDescending'>,
  ) {
    this.allowance = new Allowance(context.keyspace.budget, 0, sortingBytes);
    this.elements = new PackedStrings(this.allowance);
    const { by, isSorted, isAlpha } = options;
    this.by = isSorted && by > 0 ? new KeyPattern(args.view(by)) : null;
    if (!isSorted || (isAlpha && this.by === null)) this.weights = null;
    else if (isAlpha) this.weights = new TextWeights(count, this.allowance);
    else this.weights = new NumberWeights(count, context.level);
  }

  get byteLength(): number {
    return this.elements.byteLength + (this.weights?.byteLength ?? 0) + orderBytes * this.count;
  }

  /** Returns null, or an error text if an element can't be compared or a limit is exceeded. */
  *sort(): Generator<void, string | null> {
    try {
      const error = yield* this.read();
      if (error !== null) return error;
    } catch (error) {
      return capacityErrorText(error);
    }
    const { count } = this.elements;
    if (this.options.isSorted) this.order = yield* sortInSteps(count, this.compare());
    else this.order = Uint32Array.from({ length: count }, (_, index) => index);
    return null;
  }

  /** Returns an error text if a weight is invalid, or if the data takes too much memory. */
  private *read(): Generator<void, string | null> {
    for (;;) {
      const error = this.readPiece();
      if (error !== null || !this.held.exists()) return error;
      yield;
    }
  }

  /** This is not a generator itself, because V8 optimizes loops in generators less well. */
  private readPiece(): string | null {
    const { held, strings, elements } = this;
    for (
      let left: number = agreedLimits.streamedPieceBytes;
      left > 0 && held.exists();
      held.next()
    ) {
      held.read();
      left -= stepBytes;
      if (strings.isExpired?.(held.bytes, held.start)) continue;
      strings.locate(0, held.bytes, held.start, held.end);
      elements.add(held.bytes, strings.start, strings.end);
      if (!this.weigh(elements.count - 1)) return notNumbers;
      if (this.byteLength > agreedLimits.sortedBytesMax)
        return this.allowance.budget.noteLimit(tooLarge);
      left -= strings.end - strings.start;
    }
    return null;
  }

  /** Adds an element's sort weight. Returns false if that should be a number, but isn't. */
  private weigh(index: number): boolean {
    const { weights, by, elements } = this;
    if (weights === null) return true;
    const element = new ByteRange(elements.bytes, elements.start(index), elements.end(index));
    return weights.add(by === null ? element : by.lookUp(this.context, element));
  }

  /** Ties between numeric weights are broken by comparing the elements. Other ties are stable. */
  private compare(): Compare {
    const { elements, weights, options } = this;
    const comparesElements = weights === null || weights instanceof NumberWeights;
    const sign = options.isDescending ? -1 : 1;
    return (one, other) => {
      const byWeight = weights?.compare(one, other) ?? 0;
      const difference = byWeight || (comparesElements ? elements.compare(one, other) : 0);
      return sign * difference || one - other;
    };
  }
}
