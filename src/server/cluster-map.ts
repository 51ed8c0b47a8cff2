/**
 * Describes the cluster as Redis Cluster clients see it: the leader is the master of all slots, and
 * the other nodes are its replicas. With shards, each shard's leader is the master of that shard's
 * slots. While no leader is known, the last one remains the master, as in Redis, because some
 * clients don't refresh their map if they find no master.
 *
 * Some clients only keep track of masters, so they lose the whole cluster when its only master
 * fails. For them, `cluster-masters all` presents each node as the master of a share of the slots.
 * This requires followers to forward commands, so that every node can serve every key.
 */

import type { ClusterNode } from '../group/cluster-node.js';
import type { Group } from '../group/group.js';
import { canServe, type GroupView, nodeOfShard, redisShardId, withTls } from '../group/nodes.js';
import {
  HASH_SLOTS,
  highestEpoch,
  type Shard as KnownShard,
  mapRefusalOf,
  otherShards,
  ownShard,
  ownSlots,
  type ShardState,
  type SlotRanges,
  silentShards,
  slotsOf,
} from '../statemachine/api/shards.js';
import type { LiveSettings } from './live-settings.js';
import { MapReaders } from './map-readers.js';

export interface Shard {
  readonly master: ClusterNode;
  readonly slots: SlotRanges;
  /**
   * The highest epoch of its slots. A slot's epoch grows whenever it moves to another shard. Absent
   * unless the cluster is a shard.
   */
  readonly epoch?: number;
  /** The shard's ID, as in CLUSTER MYSHARDID. Absent unless the cluster is a shard. */
  readonly id?: string;
  readonly replicas: readonly ClusterNode[];
  /** True for another shard that does not answer, has no leader, or needs a repair. */
  readonly isDown?: boolean;
}

export class ClusterMap {
  readonly readers = new MapReaders();
  /** The id of the current or last leader; null if none was known since this node started. */
  private lastLeader: string | null = null;

  constructor(
    private readonly group: Group,
    private readonly live: Pick<LiveSettings, 'spreadsMasters'>,
    private readonly extensions: { readonly router: { readonly mapRefusal: string | null } | null },
  ) {
    group.onChange(() => this.check());
  }

  /**
   * The router's `mapRefusal`. While it is set, the map has no slots or other shards. For example,
   * this cluster may be waiting to become a shard, or may need a repair after being restored from a
   * backup.
   */
  get refusal(): string | null {
    return this.extensions.router?.mapRefusal ?? null;
  }

  /**
   * Returns the masters with their slots and replicas. Until the first leader is known, all members
   * are masters without slots, like new nodes in Redis Cluster. `group` supplies the addresses that
   * the requesting client should use.
   */
  shards(group: GroupView = this.group): readonly Shard[] {
    this.check();
    const members = group.nodes();
    const leader = members.find(({ id }) => id === this.lastLeader);
    const { state } = this.group.state.shards;
    if (state !== null) return allShards(state, group, members, leader);
    if (leader === undefined) return members.map((node) => masterOf(node, []));
    const hasSlots = this.refusal === null;
    if (hasSlots && this.live.spreadsMasters) return spread(members, leader);
    const replicas = members.filter((node) => node !== leader);
    return [{ master: leader, slots: hasSlots ? allSlots : [], replicas }];
  }

  /** Returns the id that a member has in the result of shards(). */
  idOf(member: string): string {
    const { state } = this.group.state.shards;
    return state === null ? member : nodeOfShard(state.id, member);
  }

  /** Returns whether the shard is down, or the node was the last leader and none is known now. */
  hasFailed(node: ClusterNode, { isDown }: Shard): boolean {
    if (isDown) return true;
    if (node.self || this.lastLeader === null) return false;
    return node.id === this.idOf(this.lastLeader) && this.group.leader() === null;
  }

  private check(): void {
    this.lastLeader = this.group.leader()?.id ?? this.lastLeader;
  }
}

const allSlots: SlotRanges = [[0, HASH_SLOTS - 1]];

/**
 * Returns this shard's current state, followed by the other shards' last known state. `state` lists
 * each shard's nodes with the leader first.
 */
function allShards(
  state: ShardState,
  { isEncrypted }: GroupView,
  members: readonly ClusterNode[],
  leader = members.find(({ id }) => id === ownShard(state).nodes[0]!.id) ?? members[0]!,
): readonly Shard[] {
  const silent = silentShards(state);
  const described = (id: string, slots: SlotRanges, nodes: readonly ClusterNode[]): Shard => {
    const [master, ...replicas] = nodes.map((node) => ({ ...node, id: nodeOfShard(id, node.id) }));
    const epoch = highestEpoch(state.owners.filter((run) => run[3] === id));
    return {
      master: master!,
      replicas,
      slots,
      epoch,
      id: redisShardId(id),
      isDown: silent.includes(id),
    };
  };
  const nodesOf = ({ id, nodes }: KnownShard) =>
    nodes.map(
      (node, nth): ClusterNode => ({
        ...(isEncrypted ? withTls(node) : node),
        role: nth === 0 ? 'leader' : 'follower',
        self: false,
        // These details are unknown for other shards' nodes.
        location: null,
        lostAt: null,
        level: null,
        // Their log index is unknown too, so this is a placeholder.
        offset: 1,
        connected: node.connected && !silent.includes(id),
      }),
    );
  const ownNodes = [leader, ...members.filter((node) => node !== leader)];
  // A shard that was restored from a backup may just be a test copy, so its clients must not be
  // sent to the live shards.
  if (mapRefusalOf(state) !== null) return [described(state.id, [], ownNodes)];
  return [
    described(state.id, ownSlots(state), ownNodes),
    ...otherShards(state).map((shard) =>
      described(shard.id, slotsOf(state.owners, shard.id), nodesOf(shard)),
    ),
  ];
}

function masterOf(master: ClusterNode, ranges: Shard['slots']): Shard {
  return { master, slots: ranges, replicas: [] };
}

/**
 * Gives each voting member a share of the slots. Members that this node cannot reach get none if it
 * reaches a majority. Otherwise this node is probably the one that is disconnected, so all members
 * keep their share.
 */
function spread(members: readonly ClusterNode[], leader: ClusterNode): readonly Shard[] {
  const voters = members.filter(({ role }) => role !== 'learner');
  const learners = members.filter(({ role }) => role === 'learner');
  const reached = voters.filter(canServe);
  const serving = 2 * reached.length > voters.length ? reached : voters;
  const first = (at: number) => Math.floor((at * HASH_SLOTS) / serving.length);
  return voters.map((node) => {
    const at = serving.indexOf(node);
    const shard = masterOf(node, at < 0 ? [] : [[first(at), first(at + 1) - 1]]);
    return node === leader ? { ...shard, replicas: learners } : shard;
  });
}
