/** Finds out whether another shard can take keys of this one as they are. */
import type { Server } from '../../../server/server.js';
import { shardLimits } from '../limits.js';
import type { PeerConnection } from '../peers/peer-connections.js';
import type { TargetFacts } from '../peers/questions.js';
import { ShardError } from '../shard-log.js';

/** A failure after which the move is not tried again. */
export class MoveFailure extends ShardError {}

type FactsParts = Pick<Server, 'group' | 'sharedSettings' | 'live'>;

/** Maximum length of the words before a batch in its command. */
const batchHeadBytesMax = 1024;
const equalSettings = ['databases', 'keep-prefixes', 'maxmemory-policy'];

export function factsAsTarget({ group, sharedSettings, live }: FactsParts): TargetFacts {
  const { maxmemory, usedBytes, maxkeys, size, wallAheadMs, level } = group.keyspace();
  return {
    freeBytes: maxmemory === 0 ? null : Math.max(0, maxmemory - usedBytes),
    freeKeys: maxkeys === 0 ? null : Math.max(0, maxkeys - size),
    batchBytesMax: Math.min(live.bulkBytesMax, live.queryBytesMax - batchHeadBytesMax),
    ...{ level, wallAheadMs, unixMs: group.clockMs + wallAheadMs },
    settings: equalSettings.map((name) => [name, sharedSettings.clusterSetting(name) ?? '']),
  };
}

/** `behindMs` is at least how far the clock of the target is behind this one. */
export type CheckedTarget = TargetFacts & { readonly behindMs: number };

/** Throws a MoveFailure if the keys would not arrive unchanged. */
export async function checkTarget(
  parts: FactsParts,
  target: PeerConnection,
): Promise<CheckedTarget> {
  const beforeMs = factsAsTarget(parts).unixMs;
  const facts = await target.ask('target', null);
  const own = factsAsTarget(parts);
  if (facts.level < own.level) {
    throw new MoveFailure('ERR the target works at a lower level: upgrade all its nodes first');
  }
  const apartMs = Math.round(Math.max(beforeMs - facts.unixMs, facts.unixMs - own.unixMs));
  if (apartMs > shardLimits.clockDifferenceMsMax) {
    throw new MoveFailure(
      `ERR the clocks of the two shards differ by ${apartMs} ms, which would change TTLs: ` +
        'synchronize them',
    );
  }
  for (const [name, value] of own.settings) {
    const other = new Map(facts.settings).get(name);
    if (other === value) continue;
    throw new MoveFailure(
      `ERR ${name} is '${value}' in the source and '${other}' in the target: make them equal`,
    );
  }
  return { ...facts, behindMs: own.unixMs - facts.unixMs };
}
