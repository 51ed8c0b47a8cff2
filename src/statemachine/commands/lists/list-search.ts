/**
 * Implements LPOS, which searches a list from either end. A long search runs in pieces, so that
 * other clients are served in between.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { Allowance } from '../../bytes/budget.js';
import { capacityErrorText } from '../../bytes/capacity-error.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import type { ReadContext } from '../../specs/command-spec.js';
import { integerAt, notAnInteger, syntaxError } from '../../specs/spec-helpers.js';
import { sendStreamed } from '../../values/streamed-replies.js';
import { isElement, openList, stepsOfSearch } from './list-values.js';

const longMax = 2n ** 63n - 1n;
const outOfLong = `ERR value is out of range, value must between ${-longMax} and ${longMax}`;
const noRank =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use " +
  'negative to start from the end of the list';

interface Wanted {
  /** 1 for the first match. A negative number counts from the end of the list. */
  rank: number;
  /** The maximum number of matches, or 0 for all. If null, the reply is one index, not an array. */
  count: number | null;
  /** Maximum number of elements to compare, where 0 means all. */
  maxLength: number;
}

function wantedIn(args: Args): Wanted | string {
  const wanted: Wanted = { rank: 1, count: null, maxLength: 0 };
  for (let at = 3; at < args.count; at += 2) {
    if (at + 1 >= args.count) return syntaxError;
    if (args.is(at, 'RANK')) {
      const rank = parseInt64(args.bytes, args.start(at + 1), args.end(at + 1));
      if (rank === null) return notAnInteger;
      if (BigInt(rank) < -longMax) return outOfLong;
      if (rank === 0) return noRank;
      wanted.rank = Number(rank);
      continue;
    }
    const value = integerAt(args, at + 1) ?? -1;
    if (args.is(at, 'COUNT')) {
      if (value < 0) return "ERR COUNT can't be negative";
      wanted.count = value;
    } else if (args.is(at, 'MAXLEN')) {
      if (value < 0) return "ERR MAXLEN can't be negative";
      wanted.maxLength = value;
    } else return syntaxError;
  }
  return wanted;
}

export function lpos(context: ReadContext, args: Args, reply: ReplySink): void {
  const wanted = wantedIn(args);
  if (typeof wanted === 'string') return reply.error(wanted);
  const list = openList(context, args, reply);
  if (list === undefined) return;
  if (list === null) {
    if (wanted.count === null) reply.nil();
    else reply.array(0);
    return;
  }
  const { tree, count } = list;
  const isReversed = wanted.rank < 0;
  const compared = wanted.maxLength === 0 ? count : Math.min(count, wanted.maxLength);
  tree.seekAt(isReversed ? count - 1 : 0);
  const held = context.keyspace.streamedReads.holdTree(tree, compared, isReversed);
  const element = new Uint8Array(args.view(2));
  const { budget } = context.keyspace;
  const search = new ElementSearch(
    held,
    element,
    wanted,
    new Allowance(budget),
    isReversed ? count - 1 : 0,
  );
  sendStreamed(search, tree.charge > agreedLimits.streamedPieceBytes, reply);
  budget.visitedForReply(stepsOfSearch(budget, list, element, search.compared));
}

/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 500;
/**
 * A piece's work is measured in bytes. Each element that is visited or sent counts as this many.
 */
const stepBytes = 16;
const indexBytes = 8;

class ElementSearch implements StreamedReply {
  readonly length = 0;
  readonly mayFail = true;
  private readonly found: number[] = [];
  /** Number of matches to skip before the first one that is returned. */
  private skipped: number;
  private readonly most: number;
  private isSearched = false;
  private sent = 0;
  compared = 0;

  constructor(
    private readonly held: HeldTree,
    private readonly element: Uint8Array,
    private readonly wanted: Wanted,
    private readonly allowance: Allowance,
    /** The index of the current element in the list. */
    private index: number,
  ) {
    this.skipped = Math.abs(wanted.rank) - 1;
    this.most = wanted.count === null ? 1 : wanted.count || Number.POSITIVE_INFINITY;
  }

  get heldBytes(): number {
    return overheadBytes + this.held.heldBytes + indexBytes * this.found.length;
  }

  next(reply: ReplySink): boolean {
    const { found, wanted } = this;
    if (!this.isSearched) {
      try {
        if (!this.search()) return false;
      } catch (error) {
        reply.error(capacityErrorText(error));
        return true;
      }
      this.isSearched = true;
      if (wanted.count !== null) reply.array(found.length);
      else if (found.length === 0) reply.nil();
    }
    const end = Math.min(found.length, this.sent + agreedLimits.streamedPieceBytes / stepBytes);
    while (this.sent < end) reply.integer(found[this.sent++]!);
    return end === found.length;
  }

  /** Compares some elements. Returns true when no more are needed. */
  private search(): boolean {
    const { held, found } = this;
    const step = this.wanted.rank < 0 ? -1 : 1;
    for (let left: number = agreedLimits.streamedPieceBytes; left > 0; ) {
      if (found.length === this.most || !held.exists()) return true;
      held.read();
      left -= stepBytes;
      if (isElement(this.element, held.bytes, held.start, held.end)) {
        left -= this.element.length;
        if (this.skipped > 0) this.skipped--;
        else {
          // Charge extra for the old copies that the array leaves behind as it grows.
          this.allowance.take(4 * indexBytes);
          found.push(this.index);
        }
      }
      this.index += step;
      this.compared++;
      held.next();
    }
    return false;
  }

  close(): void {
    this.held.close();
  }
}
