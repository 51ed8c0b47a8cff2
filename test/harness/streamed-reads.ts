import type { Keyspace } from '../../src/statemachine/keyspace/keyspace.js';
import type { KeyspaceState } from '../../src/statemachine/keyspace/state/keyspace-state.js';

/** Returns true if a streamed reply still reads the state as it was at an earlier time. */
export function hasStreamedReads(keyspace: Keyspace): boolean {
  return (keyspace as unknown as { state: KeyspaceState }).state.streamedReads.active;
}
