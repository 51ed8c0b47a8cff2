/**
 * The policy `reloadable-tlru` is TLRU over the keys whose values can be loaded again. It sets all
 * other keys aside, so eviction never visits them, however many there are.
 */
import { Int } from '../memory/header.js';
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { ProtectedNames } from './protected-names.js';
import { TlruPolicy } from './tlru.js';
import { staysFull } from './unevictable.js';

/** Returns true if the key is marked as reloadable, or a setting says that its name is. */
function isReloadableKey(state: KeyspaceState, names: ProtectedNames, record: number): boolean {
  if (state.records.isMarkedReloadable(record)) return true;
  if (!names.hasReloadableNames) return false;
  // A key's name is stored just before its value.
  const { bytes, start } = state.valueAt(record);
  const database = state.databases.external(state.records.database(record));
  return names.isReloadable(bytes, start - state.records.keyLength(record), start, database);
}

export class ReloadableTlruPolicy extends TlruPolicy {
  constructor(
    state: KeyspaceState,
    private readonly names: ProtectedNames,
  ) {
    super(state, 'reloadable');
  }

  override markChanged(record: number): void {
    this.requeue(record);
  }

  /** Finished jobs and released locks leave no ghosts, which would displace those that matter. */
  override leaving(record: number): void {
    if (!this.state.records.isPersistent(record)) super.leaving(record);
  }

  override canEvict(): boolean {
    const { header, probation, main } = this.state;
    // A running sweep may still find reloadable keys.
    return probation.count + main.count > 0 || header.ints[Int.sweepAt]! >= 0;
  }

  /**
   * Fills can keep a few reloadable keys in a cache that the other keys have already filled. If
   * that were enough to admit writes, those other keys could grow without limit.
   */
  override admitsWrites(): boolean {
    return !staysFull(this.state);
  }

  protected override isPersistent(record: number): boolean {
    return !isReloadableKey(this.state, this.names, record);
  }
}
