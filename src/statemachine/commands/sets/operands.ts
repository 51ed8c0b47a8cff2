/**
 * Describes the input sets of a union, intersection or difference. There may be very many, so each
 * is only opened while it is being read.
 */
import { ABSENT, type StreamedView } from '../../keyspace/keyspace-view.js';
import { deadlineIn } from '../../keyspace/trees/hash-items.js';
import type { Moment } from '../../keyspace/trees/member-deadlines.js';
import { SetItems } from '../../keyspace/trees/set-items.js';
import {
  MemberItem,
  SortedSetItems,
  type UseMember,
} from '../../keyspace/trees/sorted-set-items.js';
import { HashStrings } from '../hashes/hash-values.js';

export type Operation = 'inter' | 'union' | 'diff';

/** A reference to an unopened set or sorted set. It is valid until the keyspace changes. */
export interface Operand {
  readonly record: number;
  readonly hasScores: boolean;
  /** The factor for its scores. The members of a set have the score 1. */
  readonly weight: number;
  /** Includes expired members that haven't been removed yet, because skipping them is work too. */
  readonly count: number;
  /** If true, a member's score is its deadline (deadline.ts), or 0 if it has none. */
  readonly hasDeadlines: boolean;
  readonly charge: number;
  /** True if its tree begins with the members in the order of their hashes. */
  readonly isSorted: boolean;
}

/** Null stands for a key that does not exist. */
export type Operands = readonly (Operand | null)[];

/**
 * The keyspace caches one object per class. These subclasses keep an operand from sharing its
 * object with the result, or with another operand.
 */
class ReadSet extends SetItems {}
class ReadSortedSet extends SortedSetItems {}
class SearchedSet extends SetItems {}

/** Opens an operand. The returned object is only valid until the next one is opened. */
export function openOperand(
  keyspace: StreamedView,
  { record, hasScores }: Pick<Operand, 'record' | 'hasScores'>,
): SetItems | SortedSetItems {
  const set = hasScores ? keyspace.collection(ReadSortedSet) : keyspace.collection(ReadSet);
  keyspace.openTree(record, set);
  return set;
}

export function operandAt(
  keyspace: StreamedView,
  record: number,
  hasScores = false,
  weight = 1,
): Operand | null {
  if (record === ABSENT) return null;
  const { count, hasDeadlines, tree, isSorted } = openOperand(keyspace, { record, hasScores });
  return { record, hasScores, weight, count, hasDeadlines, charge: tree.charge, isSorted };
}

export const haveDeadlines = (sets: Operands) => sets.some((set) => set?.hasDeadlines);

/** Gives the score 0 to the sets without deadlines, so that all scores are deadlines. */
export function scoredByDeadline(sets: Operands): Operands {
  return sets.map((set) => (set === null || set.hasDeadlines ? set : { ...set, weight: 0 }));
}

/** Decodes the items of a set that has deadlines, as of the moment at which it was opened. */
export class TimedMember extends HashStrings {
  deadline = 0;
  private readonly markAt: number;
  private readonly now: Moment;

  constructor(set: SetItems) {
    super(set, 'fields');
    this.markAt = set.skipped;
    this.now = set.now;
  }

  /** Sets `start`, `end` and `deadline` from an item. Returns false if its member has expired. */
  read(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.isExpired?.(bytes, start)) return false;
    this.locate(0, bytes, start, end);
    this.deadline = deadlineIn(bytes, start + this.markAt, this.now);
    return true;
  }
}

/** Visits the live members of an operand in the order of its tree, until `use` returns false. */
export function forEachMember(
  keyspace: StreamedView,
  operand: Operand,
  use: (...member: Parameters<UseMember>) => unknown,
): void {
  const set = openOperand(keyspace, operand);
  const { tree } = set;
  const { nodes } = tree;
  const item = new MemberItem();
  const timed = operand.hasDeadlines && set instanceof SetItems ? new TimedMember(set) : null;
  tree.seekAt(0);
  tree.exists();
  for (let left = operand.count; left > 0; left--, tree.next()) {
    if (timed !== null) {
      tree.read();
      const { bytes, start, end } = nodes;
      if (
        timed.read(bytes, start, end) &&
        use(bytes, timed.start, timed.end, timed.deadline) === false
      )
        return;
    } else if (set instanceof SetItems) {
      set.readField();
      if (use(nodes.bytes, nodes.start, nodes.end, 1) === false) return;
    } else {
      tree.read();
      item.read(nodes.bytes, nodes.start, nodes.end);
      if (use(nodes.bytes, item.start, item.end, item.score) === false) return;
    }
  }
}

/** Tests membership in a plain set. It is safe to call this during forEachMember(). */
export function hasMember(
  keyspace: StreamedView,
  { record }: Operand,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  const set = keyspace.collection(SearchedSet);
  keyspace.openTree(record, set);
  return set.find(bytes, start, end);
}
