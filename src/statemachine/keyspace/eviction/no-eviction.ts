/**
 * The policy `noeviction` never evicts a key. The leader refuses writes beyond the limit before
 * they are logged. Keys stay in the queues of `allkeys-tlru`, so that a later change to that policy
 * has their history.
 */

import { ABSENT } from '../records/record-table.js';
import type { EvictionPolicy } from './eviction.js';
import type { TlruPolicy } from './tlru.js';

export class NoEvictionPolicy implements EvictionPolicy {
  readonly scope = 'none';
  readonly misses = null;
  readonly countsUses = false;
  readonly ranksByUses = false;

  /** `queues` is the TLRU policy that keeps the queues up to date. */
  constructor(private readonly queues: TlruPolicy) {}

  inserted(record: number): void {
    this.queues.inserted(record);
  }

  touched(record: number): void {
    this.queues.touched(record);
  }

  dueChanged(record: number): void {
    this.queues.dueChanged(record);
  }

  markChanged(_record: number): void {}

  leaving(record: number): void {
    this.queues.leaving(record);
  }

  adopt(record: number): void {
    this.queues.adopt(record);
  }

  victim(): number {
    return ABSENT;
  }

  postpone(): void {}

  preview(): [] {
    return [];
  }

  evicting(_record: number): void {}

  canEvict(): boolean {
    return false;
  }

  mayEvict(_record: number): boolean {
    return false;
  }

  admitsWrites(): boolean {
    return true;
  }

  /** Nothing is evicted, so nodes needn't report which keys their clients read. */
  wantsTouch(_record: number): boolean {
    return false;
  }
}
