/** CLUSTER, which returns the map of the cluster (cluster-map.ts) in several formats. */

import type { ClusterNode } from '../../group/cluster-node.js';
import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import {
  canServe,
  type GroupView,
  leaderNode,
  redisNodeId,
  redisShardId,
  seenBy,
} from '../../group/nodes.js';
import { noLeader } from '../../group/refusals.js';
import type { Args } from '../../resp/args.js';
import { type FieldValue, fieldsOf, writeValue } from '../../resp/reply-fields.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { countSlots, HASH_SLOTS, slotOf } from '../../statemachine/api/shards.js';
import type { ClusterMap, Shard } from '../cluster-map.js';
import type { Extensions } from '../extensions.js';
import type { LiveSettings } from '../live-settings.js';
import { container, type LocalSpec, local } from '../local-spec.js';
import { isLoading } from './info.js';
import { countKeysInSlot, getKeysInSlot, type SlotKeysParts } from './slot-keys.js';

export interface ClusterCommandParts extends SlotKeysParts {
  readonly nodeId: string;
  readonly group: Group;
  readonly report: GroupReport;
  readonly extensions: Extensions;
  readonly clusterMap: ClusterMap;
  readonly live: Pick<LiveSettings, 'isStandalone'>;
}

type MapParts = Pick<ClusterCommandParts, 'group' | 'clusterMap'>;

const shared = {
  group: 'cluster',
  acl: ['slow'],
  flags: ['stale', 'loading'],
  since: '3.0.0',
} as const;
const forAdmins = {
  ...shared,
  acl: ['admin', 'slow', 'dangerous'],
  flags: ['admin', ...shared.flags],
} as const;

const disabled = 'ERR This instance has cluster support disabled';

/**
 * With `cluster-enabled no`, refuses CLUSTER as a standalone Redis does. It still works for
 * connections that are known to be cluster-aware: those from the client library's connect(), HTTP
 * requests, and clients that have sent READONLY.
 */
function unlessStandalone({ live }: ClusterCommandParts, spec: LocalSpec): LocalSpec {
  const run: LocalSpec['run'] = (client, args, reply) => {
    const isHidden = live.isStandalone && !client.goesToLeader && !client.session.readOnly;
    return isHidden ? reply.error(disabled) : spec.run(client, args, reply);
  };
  return { ...spec, run };
}

/** TGCACHE SLOTS, which lets the client library find the nodes over an application's connection. */
export function slotsForTools(parts: MapParts): LocalSpec {
  const summary = 'Like CLUSTER SLOTS, but works regardless of cluster-enabled.';
  const described = { ...shared, group: 'server', since: '7.2.4', summary } as const;
  return local('slots', 2, { ...described, ruledAs: 'cluster|slots' }, (client, _args, reply) =>
    slotMap(parts, seenBy(client, parts.group), reply),
  );
}

export function clusterCommands(parts: ClusterCommandParts): LocalSpec[] {
  const described = { ...shared, summary: 'Describes the cluster to Redis Cluster clients.' };
  const added = parts.extensions.all.flatMap(({ clusterSubcommands = [] }) => clusterSubcommands);
  const guarded = [...subcommands(parts), ...added].map((spec) => unlessStandalone(parts, spec));
  return [container('cluster', described, guarded)];
}

function subcommands(parts: ClusterCommandParts): LocalSpec[] {
  const plain = (name: string, summary: string, run: (reply: ReplySink) => void) =>
    local(name, 2, { ...shared, summary }, (_client, _args, reply) => run(reply));
  const map = (name: string, summary: string, write: typeof shards) =>
    local(name, 2, { ...shared, summary }, (client, _args, reply) => {
      parts.clusterMap.readers.add(client);
      write(parts, seenBy(client, parts.group), reply);
    });
  const replicasOf = (name: string) =>
    local(
      name,
      3,
      { ...forAdmins, summary: "Lists a master's replicas, given its node ID.", syntax: 'node-id' },
      (client, args, reply) => listReplicas(parts, seenBy(client, parts.group), args, reply),
    );
  return [
    plain('info', 'Returns the state of the cluster.', (reply) => info(parts, reply)),
    plain('myid', "Returns this node's ID.", (reply) =>
      reply.text(redisNodeId(parts.clusterMap.idOf(parts.nodeId))),
    ),
    plain('myshardid', "Returns this shard's ID.", (reply) =>
      reply.text(redisShardId(parts.group.state.shards.state?.id ?? '0')),
    ),
    local(
      'nodes',
      2,
      { ...shared, summary: "Describes each node's address, role and slots, one line per node." },
      (client, _args, reply) => {
        parts.clusterMap.readers.addUnlessTool(client);
        nodes(parts, seenBy(client, parts.group), reply);
      },
    ),
    map('shards', 'Lists each shard with its slots and nodes.', shards),
    map('slots', 'Lists each range of slots with the nodes that serve it.', slotMap),
    plain('links', "Returns an empty list, because tgcache doesn't have a cluster bus.", (reply) =>
      reply.array(0),
    ),
    local(
      'saveconfig',
      2,
      {
        ...forAdmins,
        flags: [...forAdmins.flags, 'no_async_loading'],
        summary: 'Does nothing, because the membership is always saved on disk.',
      },
      (_client, _args, reply) => reply.ok(),
    ),
    replicasOf('replicas'),
    replicasOf('slaves'),
    local(
      'keyslot',
      3,
      { ...shared, summary: "Computes a key's hash slot.", syntax: 'key' },
      (_client, args, reply) => reply.integer(slotOf(args.bytes, args.start(2), args.end(2))),
    ),
    countKeysInSlot(parts),
    getKeysInSlot(parts),
  ];
}

/** Returns the highest epoch of the shard's slots, or the Raft term if there are no shards. */
function epoch(parts: ClusterCommandParts, shard: Shard | undefined): number {
  return shard?.epoch ?? parts.report.raftNumbers().term;
}

const nodesOf = ({ master, replicas }: Shard) => [master, ...replicas];

function info(parts: ClusterCommandParts, reply: ReplySink): void {
  const { state } = parts.group.state.shards;
  const hasMap = parts.clusterMap.refusal === null;
  // `cluster_state` stays `ok` while other shards are down, as it does in Redis with
  // `cluster-require-full-coverage no`.
  const serves = leaderNode(parts.group) !== null && hasMap;
  const all = parts.clusterMap.shards();
  const assigned = hasMap ? HASH_SLOTS : 0;
  // With shards, this node's own shard comes first in the list.
  const ownSlotCount = state === null ? assigned : countSlots(all[0]!.slots);
  const elsewhere = countSlots(all.flatMap(({ isDown, slots }) => (isDown ? slots : [])));
  const failed = elsewhere + (serves ? countSlots(state?.contested ?? []) : ownSlotCount);
  const fields: [string, string | number][] = [
    ['cluster_enabled', 1],
    ['cluster_state', serves ? 'ok' : 'fail'],
    ['cluster_slots_assigned', assigned],
    ['cluster_slots_ok', assigned - failed],
    ['cluster_slots_pfail', 0],
    ['cluster_slots_fail', failed],
    ['cluster_known_nodes', all.flatMap(nodesOf).length],
    ['cluster_size', all.filter(({ slots }) => slots.length > 0).length],
    ['cluster_current_epoch', Math.max(0, ...all.map((shard) => epoch(parts, shard)))],
    ['cluster_my_epoch', epoch(parts, all[0])],
    ['cluster_stats_messages_sent', 0],
    ['cluster_stats_messages_received', 0],
  ];
  reply.verbatim('txt', fields.map(([name, value]) => `${name}:${value}\r\n`).join(''));
}

/** Returns one line of CLUSTER NODES. */
function nodeLine(parts: ClusterCommandParts, node: ClusterNode, shard: Shard): string {
  const { master, slots } = shard;
  const leads = node === master;
  const flags = [node.self ? 'myself' : '', leads ? 'master' : 'slave'];
  if (parts.clusterMap.hasFailed(node, shard)) flags.push('fail');
  else if (!canServe(node)) flags.push('fail?');
  const fields = [
    redisNodeId(node.id),
    `${node.host}:${node.port}@${node.peerPort}`,
    flags.filter((flag) => flag !== '').join(','),
    leads ? '-' : redisNodeId(master.id),
    0,
    0,
    epoch(parts, shard),
    canServe(node) ? 'connected' : 'disconnected',
  ];
  const ranges = slots.map(([first, last]) => (first === last ? first : `${first}-${last}`));
  return [...fields, ...(leads ? ranges : [])].join(' ');
}

function nodes(parts: ClusterCommandParts, seen: GroupView, reply: ReplySink): void {
  const lines = new Map(parts.group.nodes().map(({ id }) => [parts.clusterMap.idOf(id), '']));
  for (const shard of parts.clusterMap.shards(seen)) {
    for (const node of nodesOf(shard)) {
      lines.set(node.id, `${nodeLine(parts, node, shard)}\n`);
    }
  }
  reply.verbatim('txt', [...lines.values()].join(''));
}

function listReplicas(
  parts: ClusterCommandParts,
  seen: GroupView,
  args: Args,
  reply: ReplySink,
): void {
  const asked = args.text(2).toLowerCase();
  const isAsked = (node: ClusterNode) => redisNodeId(node.id) === asked;
  if (!parts.clusterMap.shards().flatMap(nodesOf).some(isAsked)) {
    return reply.error(`ERR Unknown node ${args.text(2)}`);
  }
  const shard = parts.clusterMap.shards(seen).find(({ master }) => isAsked(master));
  if (shard === undefined) return reply.error('ERR The specified node is not a master');
  writeValue(
    reply,
    shard.replicas.map((node) => nodeLine(parts, node, shard)),
  );
}

function shards(parts: ClusterCommandParts, seen: GroupView, reply: ReplySink): void {
  const all = parts.clusterMap.shards(seen).map((shard) =>
    fieldsOf({
      slots: shard.slots.flat(),
      nodes: nodesOf(shard).map((node) => shardNode(parts, node, shard)),
      id: shard.id,
    }),
  );
  writeValue(reply, all);
}

/** Returns online, loading or fail, as in Redis. */
function health(parts: ClusterCommandParts, node: ClusterNode, shard: Shard): string {
  if (node.self && isLoading(parts)) return 'loading';
  return canServe(node) && !parts.clusterMap.hasFailed(node, shard) ? 'online' : 'fail';
}

function shardNode(parts: ClusterCommandParts, node: ClusterNode, shard: Shard): FieldValue {
  return fieldsOf({
    id: redisNodeId(node.id),
    ip: node.host,
    endpoint: node.host,
    role: node === shard.master ? 'master' : 'replica',
    health: health(parts, node, shard),
    'availability-zone': node.zone ?? undefined,
    location: node.location ?? undefined,
    port: node.port,
    'tls-port': node.tls?.port,
    'replication-offset': node.offset,
  });
}

/**
 * Clients request this map to find the leader. If no leader has been known yet, the reply is an
 * error, so that they ask another node. An empty map would be accepted as an answer (redis-py fails
 * then).
 */
function slotMap(parts: MapParts, seen: GroupView, reply: ReplySink): void {
  const served = parts.clusterMap
    .shards(seen)
    .flatMap((shard) => shard.slots.map((range) => ({ ...shard, range })))
    .sort((one, other) => one.range[0] - other.range[0]);
  if (served.length === 0) return reply.error(parts.clusterMap.refusal ?? noLeader(parts.group));
  const rows = served.map(({ master, range, replicas }) => [
    ...range,
    ...[master, ...replicas.filter(canServe)].map(({ host, port, id, zone }) => [
      host,
      port,
      redisNodeId(id),
      // As in Valkey 9.1, clients use this to choose nearby nodes.
      fieldsOf({ 'availability-zone': zone ?? undefined }),
    ]),
  ]);
  writeValue(reply, rows);
}
