/**
 * Builds the reply to `TGCACHE SHARD STATUS`: asks every shard for a report, and compares the
 * reports to find unserved or contested slots and differences in users, functions and settings.
 */

import { nodeOfShard, redisNodeId } from '../../group/nodes.js';
import type { SettingPairs } from '../../group/shared-settings.js';
import { formatHostPort } from '../../net/host-port.js';
import type { ClusterRpc } from '../../server/cluster-rpc.js';
import type { Server } from '../../server/server.js';
import {
  allSlots,
  blockedUsers,
  intersect,
  otherShards,
  ownShard,
  ownSlots,
  type Shard,
  type SlotRanges,
  shardOf,
  sharesUsers,
  slotsOf,
  subtract,
  unite,
} from '../../statemachine/api/shards.js';
import { shardLimits } from './limits.js';
import type { Mover } from './moves/mover.js';
import { freeSpace } from './moves/target-check.js';
import type { OwnFacts } from './own-facts.js';
import type { ShardMethods } from './peers/methods.js';
import type { PeerConnections } from './peers/peer-connections.js';
import { ownSetup } from './setup/own-setup.js';
import type { ShardNodeStatus, ShardStatus, ShardsStatus, SlotList } from './shapes/shards.js';
import { expected, ShardError, type ShardLog } from './shard-log.js';
import type { ShardName } from './shard-name.js';
import type { SharedStore } from './sharing/shared-store.js';

export interface StatusParts
  extends Pick<Server, 'group' | 'sharedSettings' | 'extensions' | 'settings' | 'report'> {
  readonly shardName: ShardName;
  readonly clusterRpc: ClusterRpc;
  readonly log: ShardLog;
  readonly peers: PeerConnections;
  readonly facts: OwnFacts;
  readonly mover: Mover;
  readonly store: SharedStore;
}

/** Returns the `shard-name` that each running node was started with, by node ID. */
export async function startupNames({ clusterRpc }: StatusParts): Promise<Record<string, string>> {
  // Use a short timeout, so that a hung node can't make the shard that asked us time out.
  const names = await clusterRpc.callAll('shard-name', null, shardLimits.shardAnswerMs / 5);
  return Object.fromEntries(
    [...names].flatMap(([id, name]) => (typeof name === 'string' ? [[id, name]] : [])),
  );
}

export async function ownReport(parts: StatusParts): Promise<ShardMethods['report']['result']> {
  const { group, clusterRpc, log, facts, mover } = parts;
  const leader = group.leader();
  const ofLeader = leader && (await clusterRpc.call(leader.id, 'slot-moves', null));
  const names = await startupNames(parts);
  const state = await log.current();
  const {
    size: keys,
    usedBytes,
    maxmemory,
    maxkeys,
    stats: { evicted },
    policy,
  } = group.state.shards.keyspace;
  const isHalfFull =
    (maxmemory > 0 && 2 * usedBytes >= maxmemory) || (maxkeys > 0 && 2 * keys >= maxkeys);
  const awaited = state.giving === null ? [] : [state.giving.to];
  const report = {
    slots: ownSlots(state),
    keys,
    usedBytes,
    maxmemory,
    isRestored: state.isRestored,
    freeBytes: freeSpace(parts).freeBytes,
    indexBytes: Number(parts.sharedSettings.clusterSetting('maxmemory')) - maxmemory,
    isEvicting: policy !== 'noeviction' && evicted > 0 && isHalfFull,
    contestedSlots: state.contested ?? [],
    unnamedNodes: Object.keys(names).filter((id) => names[id] !== ownShard(state).name),
    knows: [...new Set([...otherShards(state).map(({ id }) => id), ...awaited])],
    awaitsUsers: parts.store.isShared && parts.store.sharing.isJoining,
    moves: ofLeader ?? mover.statuses(state),
  };
  return { report, users: facts.users(), setup: ownSetup(parts) };
}

/**
 * Returns the status of all shards. This works without a leader, since outages are when it's
 * needed.
 */
export async function statusOfAll(parts: StatusParts): Promise<ShardsStatus> {
  const status = await askAll(parts);
  const first = coverageOf(status.shards);
  if (first.twice.length + first.never.length === 0) return status;
  // A slot that has just migrated can look wrong once, so only report it if it does so twice.
  const again = await askAll(parts);
  const { twice, never } = coverageOf(again.shards);
  return {
    ...again,
    contestedSlots: unite(again.contestedSlots, intersect(first.twice, twice)),
    unservedSlots: unite(again.unservedSlots, intersect(first.never, never)),
  };
}

/** Returns the slots that more than one serving shard owns, and the slots that no shard owns. */
function coverageOf(shards: readonly ShardStatus[]) {
  const members = shards.filter(({ isRemoved }) => !isRemoved);
  const reports = members.flatMap(({ report }) => (report?.isRestored === false ? [report] : []));
  // Ignore migrating slots, which the source still owns until it learns that the target took them.
  const claims = reports.map(({ slots, moves }) => {
    const leaving = moves.flatMap(({ state, left }) => (state === 'running' ? left : []));
    return subtract(slots as SlotRanges, unite(leaving as SlotList as SlotRanges));
  });
  const owned = unite(...reports.map(({ slots }) => slots as SlotRanges));
  return {
    twice: unite(...claims.map((slots, nth) => intersect(slots, unite(...claims.slice(0, nth))))),
    never: reports.length === shards.length ? subtract(allSlots, owned) : [],
  };
}

async function askAll(parts: StatusParts) {
  const { log, peers, facts, shardName } = parts;
  const own = await ownReport(parts).catch(expected);
  if (log.state === null && own instanceof ShardError) {
    const hasAdvice = own.code === 'ERR' && shardName.isUnassigned;
    throw hasAdvice ? shardName.unassignedError() : own;
  }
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
  const setups = answers.flatMap(({ answer }) => ('setup' in answer ? [answer.setup] : []));
  const down = shards.filter(({ report }) => report === null || report.isRestored);
  return {
    self: state.id,
    sharesUsers: sharesUsers(state),
    orderingShard: shardOf(state, parts.store.sharing.orderer)?.name ?? null,
    blockedUsers: blockedUsers(parts.store.sharing),
    shards: shards.sort((one, other) =>
      one.name.localeCompare(other.name, 'en', { numeric: true }),
    ),
    unservedSlots: unite(...down.map(({ id }) => slotsOf(state.owners, id))),
    contestedSlots: unite(
      ...shards.map(({ report }) => (report?.contestedSlots ?? []) as SlotRanges),
    ),
    differentUsers: differences(
      answers.flatMap(({ answer }) => ('users' in answer ? [answer.users] : [])),
    ),
    differentLibraries: differences(setups.map(({ libraries }) => libraries)),
    differentSettings: [
      ...differences(setups.map(({ settings }) => settings)),
      ...differences(setups.map(({ limits }) => limits)),
    ],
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
  return [...names].filter((name) => new Set(all.map((each) => each.get(name))).size > 1);
}
