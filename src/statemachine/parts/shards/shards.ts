/** Holds the state of a shard, and tells the keyspace which slots it serves. */

import { HASH_SLOTS } from '../../bytes/hash-slot.js';
import { sha1Hex } from '../../bytes/sha1.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { SlotUse } from '../../keyspace/state/served-slots.js';
import { servedSlots } from './giving.js';
import { runOf } from './owners.js';
import {
  heldSlots,
  openTakings,
  ownShard,
  type RuleFacts,
  type ShardState,
  shardOf,
  tokenEpoch,
} from './shard-state.js';
import { hasSlot, type SlotRanges, subtract } from './slot-ranges.js';

export const allSlots: SlotRanges = [[0, HASH_SLOTS - 1]];

/** Returns a byte for each slot, which is 1 for those in the set. */
export function slotTable(slots: SlotRanges): Uint8Array {
  const table = new Uint8Array(HASH_SLOTS);
  for (const [first, last] of slots) table.fill(1, first, last + 1);
  return table;
}

/** Returns true if the cluster isn't a shard, or is the only shard that it has ever known. */
export const isAlone = (state: ShardState | null) => state === null || state.shards.length === 1;

export class Shards {
  /** Null unless the cluster is a shard. */
  state: ShardState | null = null;
  /**
   * The highest epoch when the cluster last stopped being a shard. Fencing tokens must not go below
   * it.
   */
  formerEpoch = 1;
  /** Counts changes to the state, except those that only advance a batch count or the sweep. */
  version = 0;
  private served = allSlots;

  constructor(readonly keyspace: Keyspace) {}

  get facts(): RuleFacts {
    const { unixMs, wallAheadMs, level, policy, eviction, names } = this.keyspace;
    const { evicted } = this.keyspace.stats;
    const reloadable = eviction.scope === 'reloadable' ? `\n${names.reloadableText}` : '';
    return {
      unixMs: Math.floor(unixMs),
      evicted,
      wallAheadMs,
      level,
      protection: `${policy} ${names.text}${reloadable}`,
    };
  }

  /** Makes this the current state, and updates the slots that the keyspace serves. */
  use(state: ShardState | null): void {
    if (state === this.state) return;
    const { keyspace, served: before } = this;
    // When this cluster is alone again, a log position from before there were other shards would
    // look valid to a guarded fill, although the key may have changed in another shard since.
    if (isAlone(state) && !isAlone(this.state)) keyspace.history.fence();
    this.state = state;
    this.version++;
    this.served = state === null ? allSlots : servedSlots(state);
    if (state === null) keyspace.slots.use(null);
    else {
      const uses = new Uint8Array(HASH_SLOTS).fill(SlotUse.foreign);
      for (const [first, last] of heldSlots(state)) uses.fill(SlotUse.paused, first, last + 1);
      for (const [first, last] of this.served) uses.fill(SlotUse.served, first, last + 1);
      const isTaking = openTakings(state).length > 0;
      const shownId = sha1Hex(`shard ${state.id}`);
      keyspace.slots.use({
        uses,
        hasForeignKeys: isTaking || state.leftovers.length > 0,
        isMoving: isTaking || state.giving !== null || state.moves.some(({ outcome }) => !outcome),
        refusalFor: (slot) => refusalFor(state, slot),
        positionSuffix: (slot) => (isAlone(state) ? '' : `@${shownId}@${tokenEpoch(state, slot)}`),
      });
    }
    const [left, arrived] = [subtract(before, this.served), subtract(this.served, before)];
    if (left.length + arrived.length === 0) return;
    keyspace.listener?.servedSlotsChanged?.(slotTable(left), slotTable(arrived));
  }
}

const down = 'CLUSTERDOWN Hash slot not served:';
const givenUpRefusal = `${down} the other shards have given up this one`;
const restoredRefusal = `${down} this shard was restored; run 'tgcache-node shard repair'`;

/**
 * Returns the error for clients if this shard can't know who owns the slots, and otherwise null.
 */
export function mapRefusalOf(state: ShardState): string | null {
  if (state.isRestored) return restoredRefusal;
  return ownShard(state).isRemoved && heldSlots(state).length > 0 ? givenUpRefusal : null;
}

function refusalFor(state: ShardState, slot: number): string {
  if (state.isRestored) return restoredRefusal;
  const { giving, owners, contested = [] } = state;
  if (hasSlot(contested, slot)) {
    return `${down} another shard claims it too; run 'tgcache-node shard repair'`;
  }
  const isGiven = giving?.isGiven === true && hasSlot(giving.slots, slot);
  const owner = isGiven ? giving.to : runOf(owners, slot)[3];
  if (owner === state.id) return givenUpRefusal;
  const { host, port } = shardOf(state, owner)!.nodes[0]!;
  return `MOVED ${slot} ${host}:${port}`;
}
