/** Detects whether a cluster is a shard, for commands that only work on one cluster at a time. */
import { parseInfo } from '../client/info.js';
import { askAny } from '../client/leader-client.js';
import type { NodeFinder } from '../client/nodes.js';

/**
 * Returns the shard's name, or null for an unsharded cluster. It also returns null if no node
 * responds, and leaves it to the calling command to report that.
 */
export async function shardNameAt(nodes: NodeFinder): Promise<string | null> {
  const info = await askAny(nodes.find(), ['INFO', 'cluster']);
  return info instanceof Error ? null : (parseInfo(String(info)).get('shard_name') ?? null);
}

/** The advice that `restore` and `recover` print if the data that they bring back is a shard's. */
export const repairNote =
  "This is one shard, which serves nothing until you run 'tgcache-node shard repair' at it. To " +
  "use it as an ordinary cluster instead, run 'tgcache-node shard disable'";
