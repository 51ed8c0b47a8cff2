/** For sharding: who owns each hash slot, the rules for changing that, and migrating keys. */
export { HASH_SLOTS, slotOf, slotOfPrefix } from '../bytes/hash-slot.js';
export { SlotUse } from '../keyspace/state/served-slots.js';
export { TreeChanges, type TreeCopy } from '../keyspace/trees/tree-changes.js';
export { slotOfElements } from '../parts/handed-out/hand-out-commands.js';
export { movedDeadlines } from '../parts/relays/deadline-rules.js';
export {
  type Census,
  knownShards,
  lastOwners,
  missingShards,
  ownershipOf,
  stepEndings,
  verdicts,
  wasReplaced,
} from '../parts/shards/census.js';
export type { MoveRequest as Order } from '../parts/shards/giving.js';
export { type Beginning, disableError, firstState, withShard } from '../parts/shards/membership.js';
export { MovedKeys } from '../parts/shards/moved-keys.js';
export { highestEpoch, runOf, slotsOf } from '../parts/shards/owners.js';
export { type DetailsOf, type RuleName, rules } from '../parts/shards/rules.js';
export {
  type BatchHead,
  beginError,
  noShardError,
  shardBeginSpec,
  shardEndSpec,
  shardRuleSpec,
  shardStoreSpec,
  shardSweepSpec,
} from '../parts/shards/shard-commands.js';
export {
  Answer,
  answeringShards,
  type Giving,
  heldSlots,
  type Move,
  newsOf,
  openTakings,
  otherShards,
  ownShard,
  ownSlots,
  restoredError,
  type Shard,
  type ShardFacts,
  type ShardNews,
  type ShardNode,
  type ShardState,
  shardOf,
  sharesUsers,
  silentShards,
  tokenEpoch,
} from '../parts/shards/shard-state.js';
export { allSlots, isAlone, mapRefusalOf, slotTable } from '../parts/shards/shards.js';
export {
  activeOrderer,
  appointed,
  blocked,
  blockedUsers,
  changedSince,
  hasChange,
  isCurrent,
  isMember,
  isNewerStamp,
  isSameEpoch,
  markOf,
  mergeSharing,
  missedBlocks,
  noSharing,
  ordered,
  ordererAfter,
  type Sharing,
  type Stamp,
  type Standing,
  unblocked,
  unconfirmed,
} from '../parts/shards/sharing.js';
export {
  countSlots,
  hasSlot,
  intersect,
  rangesText,
  type SlotRange,
  type SlotRanges,
  subtract,
  unite,
} from '../parts/shards/slot-ranges.js';
export {
  commonSlot,
  NO_SLOT,
  refusalOfSlot,
  slotOfKeys,
  slotRefusal,
} from '../specs/slot-guard.js';
