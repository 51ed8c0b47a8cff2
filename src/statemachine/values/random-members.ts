/**
 * Chooses random members of a hash, set or sorted set, for HRANDFIELD and similar commands. If the
 * command is logged, as in a transaction, the random numbers are seeded from its entry, so that all
 * nodes choose the same members.
 */
import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { parseInt64 } from '../bytes/numbers.js';
import { Prng } from '../bytes/prng.js';
import type { Collection } from '../keyspace/trees/collection.js';
import type { ExpiredTest } from '../keyspace/trees/member-items.js';
import type { ReadContext } from '../specs/command-spec.js';
import { notAnInteger, syntaxError } from '../specs/spec-helpers.js';
import { type Choice, type ItemStrings, replyItem, replyItems } from './item-replies.js';

const longMax = 2n ** 63n - 1n;
const outOfLong = `ERR value is out of range, value must between ${-longMax} and ${longMax}`;
const { randomRepeatsMax } = agreedLimits;
const tooManyRepeats = `ERR value is out of range, must be at least -${randomRepeatsMax}`;
/** Up to this many picks are looked up by index. For more, one pass visits all members in order. */
const picksMax = 1000;
/**
 * If there are at most this many picks, and they are at most `listedShare` of the members, their
 * indexes are chosen before that pass. Otherwise, it draws a random number for each member.
 */
const listedMax = 20_000;
const listedShare = 1 / 16;
/** After this many random tries in a row hit expired members, all live members are listed. */
const triesMax = 2000;

export interface RandomWanted {
  /** Negative if a member may be returned several times. */
  readonly count: number;
  /** True with WITHVALUES or WITHSCORES. */
  readonly hasValues: boolean;
}

/** Parses `count [word]`, from argument 2 on. Returns an error text if they are invalid. */
export function randomWanted(
  { keyspace }: ReadContext,
  args: Args,
  word = '',
): RandomWanted | string {
  const parsed = parseInt64(args.bytes, args.start(2), args.end(2));
  if (parsed === null) return notAnInteger;
  const count = BigInt(parsed);
  if (count < -longMax) return outOfLong;
  const hasValues = args.count > 3;
  if (args.count > 4 || (hasValues && !args.is(3, word))) return syntaxError;
  // With values, the reply has twice as many elements, and that number must fit in an int64.
  const isTooLong = count < -longMax / 2n || count > longMax / 2n;
  if (hasValues && isTooLong) return 'ERR value is out of range';
  if (count < -randomRepeatsMax) return keyspace.budget.noteLimit(tooManyRepeats);
  return { count: Number(count), hasValues };
}

/** Replies with random members of an open collection. */
export function replyRandom(
  context: ReadContext,
  collection: Collection,
  wanted: RandomWanted,
  strings: ItemStrings,
  reply: ReplySink,
): void {
  const { keyspace } = context;
  const { tree, membersFrom } = collection;
  const positions = new LivePositions(context, collection, strings.isExpired ?? null);
  const { count } = positions;
  const pickCount = wanted.count < 0 ? -wanted.count : Math.min(count, wanted.count);
  const replied = count === 0 ? 0 : pickCount;
  if (wanted.count < 0 && !admitsPicks(keyspace, collection, replied, reply)) return;
  if (wanted.hasValues) reply.pairs(replied);
  else reply.array(replied);
  if (replied === 0) return;
  if (wanted.count > 0 && (replied > picksMax || replied === count || positions.areFew(replied))) {
    const isListed =
      !choosesByVisit(context) && replied <= Math.min(listedMax, count * listedShare);
    const choose = isListed
      ? listed(distinct(context, replied, count))
      : sample(context.random(), replied, count);
    keyspace.budget.visited(collection.count);
    const range = { from: membersFrom, count: collection.count };
    return replyItems(keyspace, tree, strings, reply, range, choose);
  }
  const chosen = wanted.count < 0 ? positions.repeated(replied) : positions.distinct(replied);
  for (const position of chosen) {
    tree.seekAt(position);
    replyItem(keyspace, tree, strings, reply);
  }
}

/** The steps for finding one member by its index, and its overhead in a reply, in bytes. */
const pickSteps = 10;
const pickBytes = 16;
/** A reply's bytes count this many times, because its buffer grows by copying. */
const replyCopies = 2;

/** Checks that `picks` average members fit in an unstreamed reply. If not, sends an error. */
export function admitsPicks(
  { budget }: ReadContext['keyspace'],
  { tree }: Collection,
  picks: number,
  reply: ReplySink,
): boolean {
  const bytes = picks * replyCopies * (pickBytes + Math.ceil(tree.charge / tree.size));
  if (!budget.admits(picks * pickSteps, bytes, reply)) return false;
  budget.replied(bytes);
  return true;
}

/** Returns true if a logged command must pick as older releases do, by visiting the members. */
function choosesByVisit({ isApplied, level }: ReadContext): boolean {
  return isApplied && level < Level.directRandomMembers;
}

/** Picks random positions among the members of an open collection that haven't expired. */
export class LivePositions {
  readonly count: number;
  /** Every live position, or null if listing them hasn't been necessary. */
  private all: readonly number[] | null = null;

  constructor(
    private readonly context: ReadContext,
    private readonly collection: Collection,
    private readonly isExpired: ExpiredTest | null,
  ) {
    if (choosesByVisit(context)) this.all = collection.liveIndexes();
    this.count = collection.liveCount;
  }

  /** Returns true if live members are so few that random tries would keep hitting the same ones. */
  areFew(wanted: number): boolean {
    return this.isExpired !== null && this.all === null && 2 * wanted > this.count;
  }

  /** Returns the position of a random live member. There must be at least one. */
  random(): number {
    const { context, collection, isExpired } = this;
    const { tree, membersFrom, count } = collection;
    const { nodes } = tree;
    for (let tries = 0; isExpired !== null && this.all === null; tries++) {
      const position = membersFrom + (context.random() % count);
      tree.seekAt(position);
      tree.read();
      if (!isExpired(nodes.bytes, nodes.start)) return position;
      if (tries === triesMax) this.all = collection.liveIndexes();
    }
    return this.at(context.random() % this.count);
  }

  private at(index: number): number {
    return this.all?.[index] ?? this.collection.membersFrom + index;
  }

  *repeated(wanted: number): Generator<number> {
    for (let left = wanted; left > 0; left--) yield this.random();
  }

  distinct(wanted: number): readonly number[] {
    if (this.isExpired === null || this.all !== null) {
      return [...distinct(this.context, wanted, this.count)].map((index) => this.at(index));
    }
    const found = new Set<number>();
    while (found.size < wanted) found.add(this.random());
    return [...found];
  }
}

/** Picks `wanted` distinct numbers below `count` uniformly, with Floyd's sampling algorithm. */
function distinct(context: ReadContext, wanted: number, count: number): ReadonlySet<number> {
  const found = new Set<number>();
  for (let last = count - wanted; last < count; last++) {
    const index = context.random() % (last + 1);
    found.add(found.has(index) ? last : index);
  }
  return found;
}

/** Selects the members at these indexes. */
function listed(numbers: Iterable<number>): Choice {
  const sorted = Float64Array.from(numbers).sort();
  let [at, visited] = [0, 0];
  return (limit) => {
    const passed = Math.min(limit, (sorted[at] ?? Number.POSITIVE_INFINITY) - visited);
    visited += passed;
    if (passed === limit) return limit;
    at++;
    visited++;
    return passed;
  };
}

/** Selects `wanted` of `count` members in one pass (selection sampling, Knuth's Algorithm S). */
function sample(seed: number, wanted: number, count: number): Choice {
  const prng = new Prng();
  prng.seed(seed);
  let [needed, left] = [wanted, count];
  return (limit) => {
    for (let passed = 0; passed < limit; passed++) {
      const isChosen = prng.next() % left < needed;
      left--;
      if (!isChosen) continue;
      needed--;
      return passed;
    }
    return limit;
  };
}
