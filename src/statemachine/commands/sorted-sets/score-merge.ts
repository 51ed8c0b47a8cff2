/**
 * Intersections, unions and differences of sorted sets, and of sets, whose members have the score
 * 1. All sources are read side by side in the order of the hashes of their members. This can be
 * done in steps: each yield is a point at which others can be served.
 */
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { compare } from '../../keyspace/trees/nodes.js';
import { SetItems } from '../../keyspace/trees/set-items.js';
import { readScore, SCORE_BYTES, SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import type { Operation } from '../sets/set-algebra.js';
import { stepsPerResult } from '../sets/set-algebra.js';
import {
  FewMembers,
  memberStart,
  type OpenMembers,
  type SortedMembers,
} from '../sets/set-merge.js';
import type { Aggregate } from './merge-options.js';
import { sortedSetCode } from './sorted-set-values.js';

/** Number of members that are read in one step. */
const stepMembers = 4096;

/** One of the sets. Each member is read as `hash, length, member`, as in the items of a set. */
export class Source {
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  private score = 1;
  /** True if bytes, start and end are those of the current member. */
  private isRead = false;
  private isPresent = false;

  private readonly hasScores: boolean;

  constructor(
    readonly set: SetItems | SortedSetItems,
    private readonly members: SortedMembers,
    readonly weight: number,
    /** True if each member counts as if it had the score 1. */
    readonly isCounted: boolean,
  ) {
    this.hasScores = set instanceof SortedSetItems;
  }

  /** Number of members. */
  get count(): number {
    return this.set.count;
  }

  get heldBytes(): number {
    return this.members.heldBytes;
  }

  /** Never -0, which sorted sets do not distinguish from 0. */
  get weighted(): number {
    return (this.isCounted ? 1 : this.score) * this.weight + 0;
  }

  /** Returns false after the last member. */
  read(): boolean {
    if (!this.isRead) this.isPresent = this.readMember();
    this.isRead = true;
    return this.isPresent;
  }

  /** Call when the keyspace may have changed since read(). */
  forget(): void {
    this.isRead = false;
  }

  private readMember(): boolean {
    const { members } = this;
    if (!members.exists()) return false;
    members.read();
    this.bytes = members.bytes;
    this.start = members.start;
    this.end = members.end;
    if (!this.hasScores) return true;
    // After the items for finding members, a sorted set has those in the order of their scores.
    if (this.bytes[this.start] !== 0) return false;
    this.start++;
    this.end -= SCORE_BYTES;
    this.score = readScore(this.bytes, this.end);
    return true;
  }

  next(): void {
    this.members.next();
    this.isRead = false;
  }

  /**
   * Continues with this member, or the next one after it. `key` has a zero byte before the member.
   */
  skipTo(key: Uint8Array, end: number): void {
    if (!this.read() || this.compareTo(key, 1, end) >= 0) return;
    this.members.skipTo(key, this.hasScores ? 0 : 1, end);
    this.isRead = false;
  }

  /** Returns a negative number if the current member is before the key, and 0 if they are equal. */
  compareTo(key: Uint8Array, start: number, end: number): number {
    return compare(this.bytes, this.start, this.end, key, start, end);
  }

  close(): void {
    this.members.close();
  }
}

/** Opens the value of a slot, which is a set or a sorted set. */
export function openOperand(keyspace: StreamedView, slot: number): Source['set'] {
  const { nodes } = keyspace.collection(SetItems).tree;
  const isScored = keyspace.typeOf(slot) === sortedSetCode;
  const set = isScored ? new SortedSetItems(nodes) : new SetItems(nodes);
  keyspace.openTree(slot, set);
  return set;
}

export function openSource(
  set: Source['set'],
  weight: number,
  isCounted: boolean,
  open: OpenMembers,
): Source {
  const members = set.isSorted ? open(set) : new FewMembers(set.sortedFields());
  return new Source(set, members, weight, isCounted);
}

export type VisitScored = (bytes: Uint8Array, start: number, end: number, score: number) => boolean;

export class ScoreMerge {
  private readonly sources: readonly (Source | null)[];
  /** A zero byte, then the current member. */
  private key = new Uint8Array(256);
  private keyEnd = 1;

  /** A source is null if its key does not exist. */
  constructor(
    private readonly operation: Operation,
    sources: readonly (Source | null)[],
    private readonly aggregate: Aggregate,
  ) {
    // Redis adds the scores in this order, too, which can change the last digit.
    this.sources =
      operation === 'diff'
        ? sources
        : [...sources].sort((one, other) => (one?.count ?? 0) - (other?.count ?? 0));
  }

  get heldBytes(): number {
    return this.sources.reduce((sum, source) => sum + (source?.heldBytes ?? 0), 0);
  }

  get resultSteps(): number {
    return stepsPerResult(this.operation, this.sources);
  }

  /** Visits the members of the result, until `visit` returns false. */
  *visit(visit: VisitScored): Generator<void, void> {
    const held = this.sources.filter((source) => source !== null);
    const [first] = this.sources;
    if (this.operation === 'union') yield* this.visitUnion(held, visit);
    else if (first && (this.operation === 'diff' || held.length === this.sources.length)) {
      yield* this.visitFirst(first, held.slice(1), visit);
    }
  }

  private *visitFirst(
    first: Source,
    others: readonly Source[],
    visit: VisitScored,
  ): Generator<void, void> {
    for (let left = stepMembers; first.read(); first.next()) {
      this.setKey(first);
      const score =
        this.operation === 'diff'
          ? this.scoreInNone(first, others)
          : this.scoreInAll(first, others);
      if (score !== null && !this.give(visit, score)) return;
      if (--left > 0) continue;
      left = stepMembers;
      yield;
      this.forget();
    }
  }

  /** Call after a yield, during which the keyspace may have changed. */
  private forget(): void {
    for (const source of this.sources) source?.forget();
  }

  private scoreInNone(first: Source, others: readonly Source[]): number | null {
    return others.some((other) => this.isIn(other)) ? null : first.weighted;
  }

  private scoreInAll(first: Source, others: readonly Source[]): number | null {
    let score = first.weighted || 0;
    for (const other of others) {
      if (!this.isIn(other)) return null;
      score = this.aggregate(score, other.weighted);
    }
    return score;
  }

  private isIn(source: Source): boolean {
    source.skipTo(this.key, this.keyEnd);
    return source.read() && source.compareTo(this.key, 1, this.keyEnd) === 0;
  }

  private *visitUnion(sources: readonly Source[], visit: VisitScored): Generator<void, void> {
    for (let left = stepMembers; ; left--) {
      let least: Source | null = null;
      for (const source of sources) {
        if (!source.read()) continue;
        const { bytes, start, end } = source;
        if (least === null || least.compareTo(bytes, start, end) > 0) least = source;
      }
      if (least === null) return;
      this.setKey(least);
      let score: number | null = null;
      for (const source of sources) {
        if (!source.read() || source.compareTo(this.key, 1, this.keyEnd) !== 0) continue;
        const more = source.weighted || 0;
        score = score === null ? more : this.aggregate(score, more);
        source.next();
      }
      if (!this.give(visit, score!)) return;
      if (left > 0) continue;
      left = stepMembers;
      yield;
      this.forget();
    }
  }

  private setKey({ bytes, start, end }: Source): void {
    this.keyEnd = 1 + end - start;
    if (this.keyEnd > this.key.length) this.key = new Uint8Array(2 * this.keyEnd);
    this.key.set(bytes.subarray(start, end), 1);
  }

  private give(visit: VisitScored, score: number): boolean {
    return visit(this.key, memberStart(this.key, 1), this.keyEnd, score);
  }

  close(): void {
    for (const source of this.sources) source?.close();
  }
}
