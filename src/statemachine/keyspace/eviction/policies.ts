/** Creates the eviction policy of a keyspace by its name. */
import type { KeyspaceState } from '../state/keyspace-state.js';
import type { PolicyName } from '../state/policy-numbers.js';
import type { EvictionPolicy } from './eviction.js';
import { LruPolicy } from './lru.js';
import { NoEvictionPolicy } from './no-eviction.js';
import type { ProtectedNames } from './protected-names.js';
import { ReloadableTlruPolicy } from './reloadable-tlru.js';
import { TlruPolicy } from './tlru.js';
import { DuePolicy } from './tlru-due.js';
import { VolatileTtlPolicy } from './volatile-ttl.js';

export function createPolicy(
  name: PolicyName,
  state: KeyspaceState,
  names: ProtectedNames,
): EvictionPolicy {
  switch (name) {
    case 'reloadable-tlru':
      return new ReloadableTlruPolicy(state, names);
    case 'allkeys-tlru':
      return new TlruPolicy(state, 'all');
    case 'volatile-tlru':
      return new TlruPolicy(state, 'volatile');
    case 'allkeys-lru':
      return new LruPolicy(state, 'all');
    case 'volatile-lru':
      return new LruPolicy(state, 'volatile');
    case 'tlru-due':
      return new DuePolicy(state);
    case 'volatile-ttl':
      return new VolatileTtlPolicy(state);
    case 'noeviction':
      return new NoEvictionPolicy(new TlruPolicy(state, 'all'));
  }
}
