/** Keeps the names of shards apart, because tools and HTTP choose shards by them. */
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

/** The shared setting with the claims of the clusters that are joining. */
const reservedSetting = 'reserved-shard-names';

/** Reserves a name in this shard, until it knows the new one. Returns false if it is taken. */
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

/** Throws if another cluster is joining with this name. All ask in one order, so one succeeds. */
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
    // A shard that is down or older does not prevent the join. `renaming` covers that case.
    if (isFree !== false) continue;
    throw new ShardError(`ERR another cluster is being added as ${name}: choose another name`);
  }
}

/** If two shards have got one name all the same, that with the higher id takes another. */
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
