/**
 * The policy `noeviction` never evicts a key. The leader refuses writes beyond the limit before
 * they are logged. Keys stay in the queues of `allkeys-tlru`, so that a later change to that policy
 * has their history.
 */

import { ABSENT } from '../records/record-table.js';
import type { EvictionPolicy } from './eviction.js';
import type { TlruPolicy } from './tlru.js';

export class NoEvictionPolicy implements EvictionPolicy {
  readonly misses = null;

  constructor(private readonly places: TlruPolicy) {}

  inserted(slot: number): void {
    this.places.inserted(slot);
  }

  touched(slot: number): void {
    this.places.touched(slot);
  }

  dueChanged(slot: number, had: boolean): void {
    this.places.dueChanged(slot, had);
  }

  leaving(slot: number): void {
    this.places.leaving(slot);
  }

  adopt(slot: number): void {
    this.places.adopt(slot);
  }

  victim(): number {
    return ABSENT;
  }

  postpone(): void {}

  preview(): [] {
    return [];
  }

  evicting(_slot: number): void {}

  canEvict(): boolean {
    return false;
  }

  wantsTouch(_slot: number): boolean {
    return false;
  }
}
