/** The members of the shard that a page shows, which may be another than that of the top line. */
import type { ClusterShape } from '../../src/features/http/shapes/cluster.js';
import { chosenShard } from './chosen-shard.js';
import { cluster } from './cluster.js';
import { usePolled } from './poll.js';
import { shardNames } from './shards.js';
import { useStore } from './store.js';

const everyMs = 2000;

/** Null before the first response, or if the user has no permission. */
export function useVisitedCluster(isNeeded = true): ClusterShape | null {
  const { view } = useStore(cluster);
  const { own } = useStore(shardNames);
  const isOther = (useStore(chosenShard) ?? own) !== own;
  const { value } = usePolled<ClusterShape>(isOther && isNeeded ? 'v1/cluster' : null, everyMs);
  return isOther ? value : view;
}
