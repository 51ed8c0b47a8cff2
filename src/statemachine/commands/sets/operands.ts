/**
 * Describes the input sets of a union, intersection or difference. There may be very many, so each
 * is only opened while it is being read.
 */
import { ABSENT, type StreamedView } from '../../keyspace/keyspace-view.js';
import { SetItems } from '../../keyspace/trees/set-items.js';
import {
  MemberItem,
  SortedSetItems,
  type UseMember,
} from '../../keyspace/trees/sorted-set-items.js';

export type Operation = 'inter' | 'union' | 'diff';

/** A reference to an unopened set or sorted set. It is valid until the keyspace changes. */
export interface Operand {
  readonly record: number;
  readonly hasScores: boolean;
  /** The factor for its scores. The members of a set have the score 1. */
  readonly weight: number;
  readonly count: number;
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
  const { count, tree, isSorted } = openOperand(keyspace, { record, hasScores });
  return { record, hasScores, weight, count, charge: tree.charge, isSorted };
}

/** Visits the members of an operand in the order of its tree, until `use` returns false. */
export function forEachMember(
  keyspace: StreamedView,
  operand: Operand,
  use: (...member: Parameters<UseMember>) => unknown,
): void {
  const set = openOperand(keyspace, operand);
  const { tree } = set;
  const { nodes } = tree;
  const item = new MemberItem();
  tree.seekAt(0);
  tree.exists();
  for (let left = operand.count; left > 0; left--, tree.next()) {
    if (set instanceof SetItems) {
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
