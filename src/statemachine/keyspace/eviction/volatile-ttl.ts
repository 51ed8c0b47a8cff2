/**
 * The policy `volatile-ttl` evicts the key that expires first, like `tlru-due`, but never a key
 * without a TTL.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { Int } from '../memory/header.js';
import { ABSENT, Queue } from '../records/record-table.js';
import type { Previewed } from './eviction.js';
import { DuePolicy } from './tlru-due.js';

export class VolatileTtlPolicy extends DuePolicy {
  override readonly scope = 'volatile';

  override inserted(record: number): void {
    if (this.state.records.hasDue(record)) super.inserted(record);
    else this.state.setAside(record);
  }

  override adopt(record: number): void {
    if (this.state.records.hasDue(record)) super.adopt(record);
    else this.state.setAside(record);
  }

  override victim(protectedRecord: number): number {
    const { state } = this;
    for (let step = 0; step < agreedLimits.evictionStepsMax; step++) {
      const record = super.victim(protectedRecord);
      if (record === ABSENT) return record;
      // After a change of policy, the old queues hold keys that the sweep hasn't reached yet.
      const isSweeping = state.header.ints[Int.sweepAt]! >= 0;
      if (isSweeping && state.records.queue(record) !== Queue.heap) return ABSENT;
      if (state.records.hasDue(record)) return record;
      state.setAside(record);
    }
    return ABSENT;
  }

  override *preview(): Generator<Previewed> {
    for (const key of super.preview()) {
      if (key.why !== 'ends-first' || !this.state.records.hasDue(key.record)) return;
      yield key;
    }
  }

  override canEvict(): boolean {
    return this.state.header.ints[Int.keysWithTtl]! > 0;
  }

  override mayEvict(record: number): boolean {
    return this.state.records.hasDue(record);
  }

  /** Reads don't affect which key expires first, so they needn't be logged. */
  override wantsTouch(): boolean {
    return false;
  }
}
