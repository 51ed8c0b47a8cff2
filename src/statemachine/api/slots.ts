/** Hash slots and their ranges, for tools that need nothing else from the state machine. */
export { HASH_SLOTS, slotOf, tagOfSlot } from '../bytes/hash-slot.js';
export {
  countSlots,
  intersect,
  overlaps,
  type SlotRange,
  type SlotRanges,
  subtract,
  unite,
} from '../parts/shards/slot-ranges.js';
