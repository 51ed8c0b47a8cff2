/**
 * Hashes a shard's state for the summaries of entries. The state is immutable, so each object is
 * only hashed once. A batch of migrated keys replaces the state, but keeps its large fields.
 */
import { hashOfPair, mix } from '../../bytes/fingerprints.js';
import type { ShardState } from './shard-state.js';

const stateHashes = new WeakMap<ShardState, number>();
const valueHashes = new WeakMap<object, number>();

export function hashOfState(state: ShardState): number {
  let hash = stateHashes.get(state);
  if (hash !== undefined) return hash;
  hash = 0;
  for (const [name, value] of Object.entries(state)) {
    // A snapshot drops undefined fields.
    if (value !== undefined) hash ^= mix(hashOfPair(name, ''), hashOfValue(value));
  }
  stateHashes.set(state, hash);
  return hash;
}

function hashOfValue(value: unknown): number {
  const isObject = typeof value === 'object' && value !== null;
  const hash = (isObject ? valueHashes.get(value) : null) ?? hashOfPair('', JSON.stringify(value));
  if (isObject) valueHashes.set(value, hash);
  return hash;
}
