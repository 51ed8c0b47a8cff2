/**
 * Keeps shard names unique, because the command-line tool and the HTTP API select shards by name. A
 * joining cluster reserves its name in advance, and any duplicate that slips through is renamed.
 */
import { changeRefusal } from '../../group/refusals.js';
import type { Logger } from '../../log.js';
import { Args } from '../../resp/args.js';
import type { Server } from '../../server/server.js';
import { jsonText } from '../../statemachine/api/links.js';
import {
  otherShards,
  ownShard,
  type Shard,
  type ShardNews,
  shardOf,
  silentShards,
} from '../../statemachine/api/shards.js';
import type { Work } from './leader-task.js';
import { shardLimits } from './limits.js';
import type { ShardMethods } from './peers/methods.js';
import type { PeerConnections } from './peers/peer-connections.js';
import { expected, ShardError, type ShardLog } from './shard-log.js';

type Claim = ShardMethods['reserveName']['params'];

/** The shared setting that lists the names reserved by joining clusters. */
const reservedSetting = 'reserved-shard-names';

/**
 * Reserves a name until this shard learns about the joining shard, or the reservation expires.
 * Returns false if the name is taken.
 */
export async function reserveName(
  { acl, clock, group, sharedSettings }: Pick<Server, 'acl' | 'clock' | 'group' | 'sharedSettings'>,
  log: ShardLog,
  claim: Claim,
): Promise<boolean> {
  let isFree = false;
  const outcome = await acl.share(() => {
    const [state, nowMs] = [log.known(), clock.wallMs()];
    const stored: (Claim & { untilMs: number })[] = JSON.parse(
      sharedSettings.clusterSetting(reservedSetting) ?? '[]',
    );
    const open = stored.filter(
      ({ id, cluster, untilMs }) =>
        untilMs > nowMs && cluster !== claim.cluster && !shardOf(state, id),
    );
    const members = state.shards.filter(({ isRemoved }) => !isRemoved);
    isFree = [...members, ...open].every(({ name }) => name !== claim.name);
    const all = [...open, { ...claim, untilMs: nowMs + shardLimits.reservedNameMs }];
    return isFree ? [[reservedSetting, jsonText(all)]] : [];
  });
  if (outcome !== null) throw new ShardError(changeRefusal(outcome, group, new Args()));
  return isFree;
}

/**
 * Reserves the name on every reachable shard, and throws if it is taken. All clusters ask the
 * shards in the same order, so if two of them race for a name, one succeeds. `key` is the secret
 * with which shards authenticate each other.
 */
export async function claimName(
  peers: PeerConnections,
  news: ShardNews,
  key: string,
  { id, name, cluster }: Shard,
): Promise<void> {
  const asked = news.shards.filter(
    (each) => !each.isRemoved && !silentShards(news).includes(each.id),
  );
  for (const shard of asked.sort((one, other) => (one.id < other.id ? -1 : 1))) {
    const isFree = await peers
      .using(shard, (other) => other.ask('reserveName', { id, name, cluster }), key)
      .catch(expected);
    // A shard that is down doesn't block the join. `renaming` covers that case.
    if (isFree !== false) continue;
    throw new ShardError(`ERR another cluster is being added as ${name}: choose another name`);
  }
}

/** The task that resolves a duplicate name: the shard with the higher ID renames itself. */
export function renaming(log: ShardLog, logger: Pick<Logger, 'warn'>): Work {
  return {
    name: 'renaming this shard',
    isNeeded(state) {
      const { id, name, isRemoved } = ownShard(state);
      const hasName = (other: Shard) => other.name === name && other.id < id;
      return !state.isRestored && !isRemoved && otherShards(state).some(hasName);
    },
    async run(state) {
      const { id, name: from, cluster, nodes, users } = ownShard(state);
      // Cutting the old name to 55 characters keeps the new one within the limit of 64.
      const facts = { cluster, nodes, users, name: `${from.slice(0, 55)}-${id.slice(0, 8)}` };
      await log.apply('describe', { facts });
      logger.warn(
        { from, to: facts.name },
        'renamed this shard because another one has the same name: update shard-name if it ' +
          'is set',
      );
    },
  };
}
