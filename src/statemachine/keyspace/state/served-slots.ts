/**
 * Tracks which hash slots this shard serves, as derived from its state (parts/shards/). During a
 * slot migration, a shard also holds foreign keys: those that are still arriving, and those that
 * have left but aren't deleted yet. They are hidden from readers and listeners.
 */
import { slotOf } from '../../bytes/hash-slot.js';

/** The keys of a paused slot still belong here, but commands on them are refused. */
export const SlotUse = { served: 0, paused: 1, foreign: 2 } as const;

export interface SlotUses {
  /** One SlotUse per hash slot. */
  readonly uses: Uint8Array;
  readonly hasForeignKeys: boolean;
  /** True while slots are being moved from or to this shard. */
  readonly isMoving: boolean;
  /** Returns the error for a slot that is not served, which is usually MOVED. */
  refusalFor(slot: number): string;
  /**
   * Clients get log positions with their reads, for use in guarded fills. With several shards, a
   * position has the form `INDEX@SHARD@EPOCH`, where the slot's epoch grows whenever its owner
   * changes. This returns the `@SHARD@EPOCH` part, or an empty string if there is only one shard.
   */
  positionSuffix(slot: number): string;
}

export class ServedSlots {
  /** Null unless the cluster is a shard. Each change replaces the object. */
  shard: SlotUses | null = null;
  /** False if no key is hidden. */
  mayHide = false;

  use(shard: SlotUses | null): void {
    this.shard = shard;
    this.mayHide = shard?.hasForeignKeys === true;
  }

  serves(bytes: Uint8Array, start: number, end: number): boolean {
    return this.shard === null || this.shard.uses[slotOf(bytes, start, end)] === SlotUse.served;
  }

  isForeign(bytes: Uint8Array, start: number, end: number): boolean {
    return this.shard?.uses[slotOf(bytes, start, end)] === SlotUse.foreign;
  }

  hides(bytes: Uint8Array, start: number, end: number): boolean {
    return this.mayHide && this.isForeign(bytes, start, end);
  }
}
