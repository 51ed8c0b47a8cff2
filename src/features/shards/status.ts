/** Asks all shards how they are. */
import type { Group, SettingPairs } from '../../group/group.js';
import { nodeOfShard, redisNodeId } from '../../group/nodes.js';
import { formatHostPort } from '../../net/host-port.js';
import type { NodeRequests } from '../../server/other-nodes.js';
import {
  otherShards,
  ownShard,
  ownSlots,
  type Shard,
  slotsOf,
  unite,
} from '../../statemachine/api/shards.js';
import type { Mover } from './moves/mover.js';
import type { OwnFacts } from './own-facts.js';
import type { PeerConnections } from './peers/peer-connections.js';
import type { Questions } from './peers/questions.js';
import type { MoveStatus, ShardNodeStatus, ShardStatus, ShardsStatus } from './shapes/shards.js';
import { expected, ShardError, type ShardLog } from './shard-log.js';

export interface StatusParts {
  readonly group: Group;
  readonly requests: NodeRequests;
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
  readonly mover: Mover;
}

/** The request with which a follower asks its leader for the progress of moves. */
export const movesRequest = 'slot-moves';

export async function ownReport(parts: StatusParts): Promise<Questions['report']['answer']> {
  const { group, requests, log, facts, mover } = parts;
  const leader = group.leader();
  const ofLeader = leader && ((await requests.ask(leader.id, movesRequest)) as MoveStatus[] | null);
  const state = await log.current();
  const { size: keys, usedBytes, maxmemory } = group.keyspace();
  const awaited = state.giving === null ? [] : [state.giving.to];
  const report = {
    ...{ slots: ownSlots(state), keys, usedBytes, maxmemory, isRestored: state.isRestored },
    knows: [...new Set([...otherShards(state).map(({ id }) => id), ...awaited])],
    moves: ofLeader ?? mover.statuses(state),
  };
  return { report, users: facts.users() };
}

/** Works without a leader too, as it is needed most when something is down. */
export async function statusOfAll(parts: StatusParts): Promise<ShardsStatus> {
  const { log, peers, facts } = parts;
  const own = await ownReport(parts).catch(expected);
  if (log.state === null && own instanceof ShardError) throw own;
  const state = log.known();
  const asked = otherShards(state).map(async (shard) => {
    const answer = await peers.using(shard, (other) => other.ask('report', null)).catch(expected);
    return { shard, answer };
  });
  const self = { shard: { ...ownShard(state), ...facts.present() }, answer: own };
  const answers = [self, ...(await Promise.all(asked))];
  const shards = answers.map(({ shard, answer }): ShardStatus => {
    const { id, name, isRemoved } = shard;
    const [report, error] =
      answer instanceof ShardError ? [null, answer.reason] : [answer.report, null];
    const slots = report?.slots ?? slotsOf(state.owners, id);
    return { id, name, slots, nodes: nodesOf(shard), isRemoved, report, error };
  });
  const down = shards.filter(({ report }) => report === null || report.isRestored);
  return {
    self: state.id,
    shards: shards.sort((one, other) =>
      one.name.localeCompare(other.name, 'en', { numeric: true }),
    ),
    unservedSlots: unite(...down.map(({ id }) => slotsOf(state.owners, id))),
    differentUsers: differences(
      answers.flatMap(({ answer }) => ('users' in answer ? [answer.users] : [])),
    ),
  };
}

function nodesOf(shard: Shard): readonly ShardNodeStatus[] {
  return shard.nodes.map((node) => ({
    id: node.id,
    redisId: redisNodeId(nodeOfShard(shard.id, node.id)),
    address: formatHostPort(node),
    tlsAddress: node.tls && formatHostPort(node.tls),
    httpAddress: node.httpAddress,
    connected: node.connected,
  }));
}

function differences(lists: readonly SettingPairs[]): readonly string[] {
  const all = lists.map((users) => new Map(users));
  const names = new Set(lists.flat().map(([name]) => name));
  return [...names].filter((name) => all.some((users) => users.get(name) !== all[0]!.get(name)));
}
