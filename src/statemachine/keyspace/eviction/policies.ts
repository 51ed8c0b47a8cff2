/** Creates the eviction policy of a keyspace by its name. */
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { PolicyName } from '../state/policy-numbers.js';
import type { EvictionPolicy } from './eviction.js';
import { LruPolicy } from './lru.js';
import { NoEvictionPolicy } from './no-eviction.js';
import { TlruPolicy } from './tlru.js';
import { DuePolicy } from './tlru-due.js';
import { VolatileTtlPolicy } from './volatile-ttl.js';

/** The boolean that the policies take is true if they may only evict keys with a TTL. */
export function createPolicy(name: PolicyName, state: KeyspaceState): EvictionPolicy {
  switch (name) {
    case 'allkeys-tlru':
      return new TlruPolicy(state, false);
    case 'volatile-tlru':
      return new TlruPolicy(state, true);
    case 'allkeys-lru':
      return new LruPolicy(state, false);
    case 'volatile-lru':
      return new LruPolicy(state, true);
    case 'tlru-due':
      return new DuePolicy(state);
    case 'volatile-ttl':
      return new VolatileTtlPolicy(state);
    case 'noeviction':
      // The inner policy only maintains the queues, so that a later switch to it has their history.
      return new NoEvictionPolicy(new TlruPolicy(state, false));
  }
}
