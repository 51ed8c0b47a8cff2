/** Whether the pages that not every cluster needs have something to show. */

import type { NearCaches } from '../../src/features/inspection/shapes/near-caches.js';
import type { QueuePage } from '../../src/features/inspection/shapes/queues.js';
import type { IndexList } from '../../src/features/search/shapes/indexes.js';
import type { ShardsStatus } from '../../src/features/shards/shapes/shards.js';
import { usePolled } from './poll.js';
import { useRights } from './session.js';
import { shardNames } from './shards.js';
import { useStore } from './store.js';

const everyMs = 30_000;

/** Returns the names of pages that are empty now. */
export function useEmptyPages(): readonly string[] {
  const { may } = useRights();
  const shards = usePolled<ShardsStatus>(may('info') ? 'v1/shards' : null, everyMs).value;
  const near = usePolled<NearCaches>(may('client|list') ? 'v1/near-caches' : null, everyMs).value;
  const queues = usePolled<QueuePage>(may('type') ? 'v1/queues?count=1' : null, everyMs).value;
  const search = usePolled<IndexList>(may('ft.info') ? 'v1/indexes' : null, everyMs).value;
  // Another shard may have something to show.
  if (useStore(shardNames).reachesAll) return [];
  const hasIndexes = search !== null && search.indexes.length > 0;
  const hasQueues = queues !== null && queues.total > 0;
  const hasNearCaches = near !== null && near.applications.length > 0;
  return [
    ...(hasQueues ? [] : ['queues']),
    ...(shards?.shards.length ? [] : ['shards']),
    ...(hasIndexes ? [] : ['search']),
    ...(hasNearCaches ? [] : ['near']),
  ];
}
