/** Asserts the invariants of slot ownership after every rule, so that a bug can't go unnoticed. */
import { assert } from '../../../errors.js';
import { openTakings, ownSlots, type ShardState, shardOf } from './shard-state.js';
import { countSlots, subtract, unite } from './slot-ranges.js';

export function assertOwnership(state: ShardState, slotCount: number): void {
  const { owners, giving, leftovers, contested = [] } = state;
  let next = 0;
  for (const [first, last, , owner] of owners) {
    assert(first === next && last >= first, 'a slot has no owner, or two');
    assert(shardOf(state, owner) !== null, 'the owner of a slot is no known shard');
    next = last + 1;
  }
  assert(next === slotCount, 'the last slots have no owner');
  const [owned, arriving] = [ownSlots(state), openTakings(state).flatMap(({ slots }) => slots)];
  const withKeys = [...owned, ...leftovers, ...arriving];
  assert(
    countSlots(unite(withKeys)) === countSlots(withKeys),
    'a slot is in more than one of the states owned, arriving and being deleted',
  );
  assert(
    subtract(unite(giving?.slots ?? [], contested), owned).length === 0,
    'a shard gives away or contests a slot that it does not own',
  );
  assert(
    !state.isRestored || (giving === null && arriving.length === 0),
    'a restored shard has an open step',
  );
}
