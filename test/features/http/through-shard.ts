/** Lets the scenarios of HTTP run a second time, with a node of another shard in between. */

import { type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { startShards } from '../../harness/scenario/shards.js';
import { byTier } from '../../harness/tiers/by-tier.js';

/** Returns the owner of all slots. Its http() asks a shard without slots. */
async function startBehindShard(): Promise<ScenarioNode> {
  const [owner, front] = await startShards(2, { nodes: 1, isShared: true });
  owner.leader.http = (method, path, options) => {
    const coversOneShard =
      /^\/v1\/(keys|export)(\?|$)/.test(path) ||
      (path === '/' && /^\["(DBSIZE|KEYS)"/.test(String(options?.body)));
    const shard = coversOneShard ? `${path.includes('?') ? '&' : '?'}shard=a` : '';
    return front.leader.http(method, path + shard, options);
  };
  return owner.leader;
}

export const waysToNode = byTier({ quick: 1 }, [
  { way: 'directly', isDirect: true, start: () => startNode() },
  { way: 'through another shard', isDirect: false, start: startBehindShard },
]);
