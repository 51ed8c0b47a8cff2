/** TGCACHE IDENTITY, which lets a client detect that an address now leads to another cluster. */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import { redisShardId } from '../../group/nodes.js';
import { noAuth } from '../../group/refusals.js';
import type { Clock } from '../../ports.js';
import { writeValue } from '../../resp/reply-fields.js';
import { otherShards } from '../../statemachine/api/shards.js';
import type { ClusterMap } from '../cluster-map.js';
import { type LocalSpec, local } from '../local-spec.js';

interface IdentityParts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly clock: Clock;
  readonly clusterMap: Pick<ClusterMap, 'refusal'>;
}

export function identityCommand(parts: IdentityParts): LocalSpec {
  const startedAtMs = parts.clock.monotonicMs();
  return local(
    'identity',
    2,
    {
      group: 'server',
      acl: ['connection', 'fast'],
      // Like HELLO, it needs a login but no permission, so it works for all existing users.
      // `no_auth` skips both checks, so the command checks the login itself.
      flags: ['fast', 'loading', 'stale', 'noscript', 'no_multi', 'no_auth'],
      since: '7.2.4',
      summary: 'Returns the cluster ID, the uptime of the node, the shard IDs and the level.',
    },
    (client, _args, reply) => {
      if (!client.isAuthenticated) return reply.error(noAuth);
      const uptimeMs = Math.floor(parts.clock.monotonicMs() - startedAtMs);
      reply.array(4);
      for (const value of [parts.report.clusterId, uptimeMs, shardIds(parts), parts.group.level]) {
        if (value === null) reply.nil();
        else writeValue(reply, value);
      }
    },
  );
}

/**
 * Returns the shard IDs, this shard's first, or an empty list without shards. Returns null while
 * the node is loading, or if the shard can't know who owns the slots, such as after a restore.
 */
function shardIds({ group, report, clusterMap }: IdentityParts): string[] | null {
  const isKnown = report.clusterId !== null && report.loadingInfo() === null;
  if (!isKnown || clusterMap.refusal !== null) return null;
  const { state } = group.state.shards;
  return state === null ? [] : [state, ...otherShards(state)].map(({ id }) => redisShardId(id));
}
