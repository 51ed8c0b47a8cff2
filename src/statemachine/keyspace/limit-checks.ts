/**
 * Tells how full the keyspace is, and what eviction could do about it. It changes nothing, so the
 * leader can also use it before it logs a write. The evictions happen in space-reclaimer.ts.
 */
import { Level } from '../../levels.js';
import type { EvictionPolicy } from './eviction/eviction.js';
import { EvictionPreview } from './eviction/eviction-preview.js';
import { countedBytes, countedKeys, Num } from './memory/header.js';
import { isLimited } from './state/capacity.js';
import type { KeyspaceState } from './state/keyspace-state.js';

export class LimitChecks {
  constructor(
    private readonly state: KeyspaceState,
    private readonly eviction: EvictionPolicy,
  ) {}

  /** Returns true once three quarters of a limit are in use. Only then are touches collected. */
  isNear(): boolean {
    const { header, capacity } = this.state;
    const maxmemory = header.nums[Num.maxmemory]!;
    const maxkeys = header.nums[Num.maxkeys]!;
    if (maxmemory > 0 && countedBytes(header) * 4 >= maxmemory * 3) return true;
    if (maxkeys > 0 && countedKeys(header) * 4 >= maxkeys * 3) return true;
    return isLimited(header) && capacity.isNear;
  }

  /**
   * Returns false at the limit if nothing may be evicted. The leader checks this before it logs a
   * write.
   */
  canMakeRoom(): boolean {
    const { header, capacity } = this.state;
    const maxmemory = header.nums[Num.maxmemory]!;
    const maxkeys = header.nums[Num.maxkeys]!;
    const full =
      (maxmemory > 0 && countedBytes(header) >= maxmemory) ||
      (maxkeys > 0 && countedKeys(header) >= maxkeys);
    if (!full && (this.state.level < Level.nodeCapacities || !capacity.isExceeded(1))) return true;
    return this.canEvict();
  }

  /** Returns true if a limit is set, and the policy can make space by evicting keys. */
  canEvict(): boolean {
    const { eviction } = this;
    return isLimited(this.state.header) && eviction.canEvict() && eviction.admitsWrites();
  }

  /** The preview is only valid until the next change. */
  get evictionPreview(): EvictionPreview {
    return new EvictionPreview(this.state, this.eviction);
  }
}
