/** Tells commands that work on one cluster whether that is only one of several shards. */
import { parseInfo } from '../client/info.js';
import { askAny } from '../client/leader-client.js';
import type { NodeFinder } from '../client/nodes.js';

/**
 * Returns the name of the shard, or null for an ordinary cluster. It is also null if no node
 * answers, which the command itself then finds and explains.
 */
export async function shardNameAt(nodes: NodeFinder): Promise<string | null> {
  const info = await askAny(nodes.find(), ['INFO', 'cluster']);
  return info instanceof Error ? null : (parseInfo(String(info)).get('shard_name') ?? null);
}

export const repairNote =
  "This is one shard, which serves nothing until you run 'tgcache-node shard repair' at it. To " +
  "use it as an ordinary cluster instead, run 'tgcache-node shard disable'";
