/**
 * Finds the members of a sorted set within an area, and replies with them. A large search pauses
 * regularly, so that other clients are served.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import { Allowance } from '../../bytes/budget.js';
import { CapacityError, capacityText, collectStep } from '../../bytes/capacity-error.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import { MemberItem, type SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { type Compare, sortInSteps } from '../../values/stepwise-sort.js';
import { distanceWithin } from './distances.js';
import { coordinateText, distanceText } from './geo-arguments.js';
import { positionOf } from './geo-hash.js';
import { scoresWithin } from './search-cells.js';
import type { SearchOptions } from './search-options.js';

/** The number of members whose distances are computed between two pauses. */
const stepMembers = 4096;
/** The budget steps charged for computing one distance. */
const distanceSteps = 20;
/** The budget steps charged for sorting and storing one matching member. */
const foundSteps = 30;
/** Testing this many polygon edges costs about as much as computing one distance. */
const verticesPerDistance = 100;
/** The approximate memory of a pending streamed reply, excluding the data that it holds. */
const overheadBytes = 1000;
/** The memory per match for its distance, score and sort index. */
const foundBytes = 24;
/** Approximate length of the distance, the score and the position in a reply. */
const detailBytes = 60;

export class GeoSearch {
  readonly members: PackedStrings;
  /** The distance from the centre in metres, and the score, of each member. */
  readonly distances: number[] = [];
  readonly scores: number[] = [];
  /** The members' indexes, in reply order. */
  order: Uint32Array = new Uint32Array(0);
  /** Number of members that may have to be read. */
  readonly candidates: number;
  /** The members of each geohash cell that overlaps the area. A cell is a range of scores. */
  private readonly cells: readonly HeldTree[];
  readonly allowance: Allowance;

  constructor(
    keyspace: StreamedView,
    set: SortedSetItems,
    private readonly options: SearchOptions,
  ) {
    this.allowance = new Allowance(keyspace.budget, foundSteps, 3 * foundBytes);
    this.members = new PackedStrings(this.allowance);
    const cells: HeldTree[] = [];
    let candidates = 0;
    for (const { from, end } of scoresWithin(options.area!)) {
      const first = set.countBelow(from, false);
      const count = set.countBelow(end, false) - first;
      if (count <= 0) continue;
      set.at(first);
      cells.push(keyspace.streamedReads.holdTree(set.tree, count));
      candidates += count;
    }
    this.cells = cells;
    this.candidates = candidates;
  }

  get heldBytes(): number {
    const held = this.cells.reduce((sum, cell) => sum + cell.heldBytes, 0);
    return held + this.members.byteLength + foundBytes * this.members.count;
  }

  /** Runs the search and sorts the matches, yielding at each pause. */
  *run(): Generator<void, void> {
    const { count, order } = this.options;
    try {
      yield* this.find();
    } finally {
      this.close();
    }
    const all = this.members.count;
    if (order === 'none') this.order = Uint32Array.from({ length: all }, (_, index) => index);
    else this.order = yield* sortInSteps(all, this.compare());
    if (count > 0) this.order = this.order.subarray(0, count);
  }

  private *find(): Generator<void, void> {
    const { count, takesAny, area } = this.options;
    const matchesMax = takesAny ? count : Number.POSITIVE_INFINITY;
    const item = new MemberItem();
    const vertices = area!.polygon?.vertices.length ?? 0;
    const inStep = Math.ceil(stepMembers / (1 + vertices / verticesPerDistance));
    let left = inStep;
    for (const cell of this.cells) {
      for (; cell.exists() && this.members.count < matchesMax; cell.next()) {
        this.allowance.work(distanceSteps * (1 + vertices / verticesPerDistance));
        cell.read();
        item.read(cell.bytes, cell.start, cell.end);
        const distance = distanceWithin(area!, positionOf(item.score));
        if (distance !== null) this.add(cell.bytes, item, distance);
        if (--left > 0) continue;
        left = inStep;
        yield;
      }
    }
  }

  private add(bytes: Uint8Array, { start, end, score }: MemberItem, distance: number): void {
    const positionsMax = agreedLimits.foundPositionsMax;
    if (this.members.count === positionsMax) {
      const refusal = capacityText(`a search finds at most ${positionsMax} positions`);
      throw new CapacityError(this.allowance.budget.noteLimit(refusal));
    }
    this.members.add(bytes, start, end);
    this.distances.push(distance);
    this.scores.push(score);
  }

  private compare(): Compare {
    const { distances } = this;
    const sign = this.options.order === 'descending' ? -1 : 1;
    return (one, other) => sign * (distances[one]! - distances[other]!) || one - other;
  }

  close(): void {
    for (const cell of this.cells) cell.close();
  }
}

/** The reply of a search that stores nothing. */
export class FoundMembers implements StreamedReply {
  readonly length = 0;
  readonly mayFail = true;
  private readonly steps: Generator<void, void>;
  private isDone = false;
  private sent = 0;

  constructor(
    private readonly search: GeoSearch,
    private readonly options: SearchOptions,
  ) {
    this.steps = search.run();
  }

  get heldBytes(): number {
    return overheadBytes + this.search.heldBytes;
  }

  next(reply: ReplySink): boolean {
    const { order, members } = this.search;
    if (!this.isDone) {
      const outcome = collectStep(this.steps, reply);
      if (outcome !== 'done') return outcome === 'refused';
      this.isDone = true;
      reply.array(this.search.order.length);
      return this.search.order.length === 0;
    }
    for (
      let left: number = agreedLimits.streamedPieceBytes;
      this.sent < order.length;
      this.sent++
    ) {
      if (left <= 0) return false;
      const index = order[this.sent]!;
      this.replyMember(index, reply);
      left -= detailBytes + members.end(index) - members.start(index);
    }
    return true;
  }

  private replyMember(index: number, reply: ReplySink): void {
    const { members, distances, scores } = this.search;
    const { hasDistance, hasHash, hasPosition, unit } = this.options;
    const details = Number(hasDistance) + Number(hasHash) + Number(hasPosition);
    if (details > 0) reply.array(1 + details);
    reply.bulk(members.bytes, members.start(index), members.end(index));
    if (hasDistance) reply.text(distanceText(distances[index]! / unit));
    if (hasHash) reply.integer(wholeScore(scores[index]!));
    if (hasPosition) replyPosition(scores[index]!, reply);
  }

  close(): void {
    this.search.close();
  }
}

/** Truncates a score to an integer. A score that isn't a geohash may need a BigInt. */
function wholeScore(score: number): number | bigint {
  const whole = Math.trunc(score) + 0;
  return Number.isSafeInteger(whole) ? whole : BigInt.asIntN(64, BigInt(whole));
}

/** Replies with the longitude and latitude that a score stands for. */
export function replyPosition(score: number, reply: ReplySink): void {
  const { longitude, latitude } = positionOf(score);
  reply.array(2);
  for (const value of [longitude, latitude]) reply.double(value, coordinateText(value));
}
